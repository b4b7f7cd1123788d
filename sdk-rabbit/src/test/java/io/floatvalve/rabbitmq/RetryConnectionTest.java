package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Health;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.io.IOException;
import java.time.Duration;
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

  @Test
  void changedPassword_letsRetriesWaitInTheProcess() throws Exception {
    failEachMessageOnce();
    node.callErlang(USERS, "change_password", user, "second-secret", "test");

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
  void changedPassword_isNamedUntilDeadLettersAreStored() throws Exception {
    String dead = queue + ".dead";
    fixture.messaging.consumer(queue).deadLetter(dead).start(each -> each.deadLetter("planned"));
    awaitConsumer();
    node.callErlang(USERS, "change_password", user, "second-secret", "test");

    fixture.publish(queue, 0, 3);

    awaitFinding("failed-messages-stuck", dead, "user '" + user + "'", "ACCESS_REFUSED");
    password = "second-secret";
    eventually().until(() -> fixture.ready(dead) == 3);
    eventually()
        .until(() -> !Readings.findings(fixture.messaging).contains("failed-messages-stuck"));
  }
}
