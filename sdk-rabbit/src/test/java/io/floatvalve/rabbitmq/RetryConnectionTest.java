package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The connection for retries and dead letters cannot be opened, while that of consumers works. */
@NeedsRabbit(ownProcess = true)
class RetryConnectionTest {
  private static final String USERS = "rabbit_auth_backend_internal";

  private final RabbitNode node = RabbitNode.sharedProcess();
  private final String user = ConsumerFixture.newName("user");
  private final AtomicInteger succeeded = new AtomicInteger();
  private final FaultProxy proxy = node.openProxy();
  private final AmqpTap frames = AmqpTap.on(proxy);
  private final ConsumerFixture fixture;
  private final String queue;
  private volatile String password = "first-secret";

  RetryConnectionTest() throws Exception {
    node.callErlang(USERS, "add_user", user, password, "test");
    node.callErlang(USERS, "set_permissions", user, "/", ".*", ".*", ".*", "test");
    fixture =
        new ConsumerFixture(
            node, ConsumerFixture.through(node, proxy).credentials(user, () -> password));
    queue = fixture.queue("classic");
  }

  @AfterEach
  void disconnect() {
    fixture.close();
    proxy.close();
  }

  private void failEachMessageOnce() throws Exception {
    fixture
        .messaging
        .consumer(queue)
        .retryDelays(Duration.ofMillis(100))
        .start(
            delivery -> {
              if (delivery.attempt() == 1) {
                throw new IOException("planned failure of the handler");
              }
              succeeded.incrementAndGet();
            });
    awaitConsumer();
  }

  private void awaitConsumer() {
    eventually().until(() -> fixture.consumers(queue) > 0);
  }

  private void awaitFinding(String code, String... parts) {
    eventually()
        .untilAsserted(
            () ->
                assertThat(fixture.messaging.health().findings())
                    .filteredOn(each -> each.code().equals(code))
                    .singleElement()
                    .asString()
                    .contains(parts)
                    .doesNotContain("secret"));
  }

  private void changePassword() {
    node.callErlang(USERS, "change_password", user, "second-secret", "test");
  }

  private String startDeadLettering() {
    String dead = queue + ".dead";
    fixture
        .messaging
        .consumer(queue)
        .assumeSingleConsumer()
        .ordered()
        .deadLetter(dead)
        .start(each -> each.deadLetter("planned"));
    awaitConsumer();
    return dead;
  }

  private void awaitReady(String name, int count) {
    eventually().untilAsserted(() -> assertThat(fixture.ready(name)).isEqualTo(count));
  }

  private int connectionOfLast(String method) {
    List<AmqpTap.Event> all = frames.methods(method);
    return all.get(all.size() - 1).connection();
  }

  @Test
  void changedPassword_letsRetriesWaitInTheProcess() throws Exception {
    failEachMessageOnce();
    changePassword();

    fixture.publish(queue, 0, 20);

    eventually().until(() -> succeeded.get() == 20);
    awaitFinding("retries-in-process", queue + ".retry", "user '" + user + "'", "ACCESS_REFUSED");
    assertThat(fixture.messaging.health().status()).isEqualTo(Health.Status.DEGRADED);

    password = "second-secret";
    fixture.publish(queue, 20, 21);
    eventually().until(() -> succeeded.get() == 21);
    // The finding ends with the confirm of the retry, which can arrive after the retry itself.
    eventually()
        .untilAsserted(
            () ->
                assertThat(Readings.findings(fixture.messaging))
                    .doesNotContain("retries-in-process"));
  }

  @Test
  void refusedConnection_letsRetriesWaitInTheProcess() throws Exception {
    failEachMessageOnce();
    proxy.refuse();

    fixture.publish(queue, 0, 20);

    eventually().until(() -> succeeded.get() == 20);
    awaitFinding("retries-in-process", queue + ".retry", ":" + proxy.port());
  }

  @Test
  void refusedConnection_isNamedUntilDeadLettersAreStored() throws Exception {
    String dead = startDeadLettering();
    proxy.refuse();

    fixture.publish(queue, 0, 3);

    awaitFinding("failed-messages-stuck", dead, ":" + proxy.port());
    proxy.accept();
    awaitReady(dead, 3);
    eventually()
        .until(() -> !Readings.findings(fixture.messaging).contains("failed-messages-stuck"));
  }

  @Test
  void changedPassword_letsDeadLettersUseTheConsumingConnection_untilTheLoginWorks()
      throws Exception {
    String dead = startDeadLettering();
    changePassword();

    try (CapturedLog log = CapturedLog.start()) {
      fixture.publish(queue, 0, 300);

      awaitReady(dead, 300);
      assertThat(log.text().lines().filter(line -> line.contains("user '" + user + "'")))
          .anyMatch(line -> line.contains("ACCESS_REFUSED") && line.contains("consumers"))
          .noneMatch(line -> line.contains("secret"));
    }
    int consuming = connectionOfLast("basic.deliver");
    assertThat(connectionOfLast("basic.publish")).isEqualTo(consuming);

    password = "second-secret";
    eventually()
        .pollInterval(Duration.ofMillis(500))
        .until(
            () -> {
              fixture.publish(queue, 0, 1);
              return connectionOfLast("basic.publish") != consuming;
            });
  }

  @Test
  void connectionLimit_letsDeadLettersUseTheConsumingConnection() throws Exception {
    node.callErlang(USERS, "set_user_limits", user, "{\"max-connections\": 1}", "test");
    String dead = startDeadLettering();

    fixture.publish(queue, 0, 20);

    awaitReady(dead, 20);
  }

  @Test
  void connectionLimit_isAlsoNoticedBehindAnAddressThatIsDown() throws Exception {
    fixture.messaging.close(); // it has a connection of the same user
    node.callErlang(USERS, "set_user_limits", user, "{\"max-connections\": 1}", "test");
    try (FaultProxy down = node.openProxy().refuse();
        RabbitMessaging instance =
            RabbitMessaging.builder()
                .uri(node.uri().replace(":" + node.port(), ":" + down.port()), node.uri())
                .credentials(user, () -> password)
                .build()) {
      String dead = fixture.queue("classic");
      instance.consumer(queue).deadLetter(dead).start(each -> each.deadLetter("bad"));

      fixture.publish(queue, 0, 20);

      awaitReady(dead, 20);
    }
  }

  /** The headers that the broker adds later could otherwise close each reader's connection. */
  @Test
  void consumingConnection_takesNoLargerHeadersThanTheSeparateOne() throws Exception {
    String dead = startDeadLettering();
    changePassword();
    var large = new BasicProperties.Builder().headers(Map.of("large", "x".repeat(129_000)));

    fixture.publish(queue, large.build(), new byte[1]);

    eventually().until(() -> fixture.reported(Event.Type.STALLED, "too large to be dead-lettered"));
    assertThat(fixture.ready(dead)).isZero();
  }
}
