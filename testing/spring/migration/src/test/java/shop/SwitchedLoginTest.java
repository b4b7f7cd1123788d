package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import com.rabbitmq.client.Address;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;

/** The listener has a user of its own, which the test creates on a broker that it controls. */
@NeedsRabbit
@DisruptsBroker
final class SwitchedLoginTest extends SwitchFixture {
  private static final String USERS = "rabbit_auth_backend_internal";

  /** Creates a user whose name is that of the queue. */
  private void addUser(String password, String mayConfigure) {
    broker.callErlang(USERS, "add_user", queue, password, "test");
    broker.callErlang(USERS, "set_permissions", queue, "/", mayConfigure, ".*", ".*", "test");
  }

  @ParameterizedTest
  @CsvSource({"false,false", "true,false", "true,true"})
  void ownLogin_worksWithALateBroker_andAfterItChanges(boolean switched, boolean resolves)
      throws Exception {
    addUser("first", ".*");
    var proxy = proxy().refuse();
    var factory = new CachingConnectionFactory(proxy.host(), proxy.port());
    factory.setUsername(queue);
    factory.setPassword("first");
    if (resolves) {
      factory.setAddressResolver(() -> List.of(new Address(proxy.host(), proxy.port())));
    }
    var service =
        closeLater(new ListenerService(switched))
            .withBean(CachingConnectionFactory.class, () -> factory)
            .with(
                "spring.rabbitmq.host=" + proxy.host(),
                "spring.rabbitmq.port=" + proxy.port(),
                "spring.rabbitmq.username=nobody")
            .customize(
                container -> {
                  if (!switched) {
                    container.setRecoveryInterval(100);
                  }
                })
            .start(queue, calls::add);
    proxy.accept();
    assertWorks(service);

    broker.callErlang(USERS, "change_password", queue, "second", "test");
    factory.setPassword("second");
    proxy.cut(FaultProxy.Cut.RESET);
    assertWorks(service);
    assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
  }

  @Test
  void autoDeleteQueueThatTheUserMayNotConfigure_losesNothing_whenTheConcurrencyChanges()
      throws Exception {
    String temporary = queue + ".temporary";
    client.channel.queueDeclare(temporary, true, false, true, Map.of());
    client.send(temporary, numbers(1_000));
    addUser("secret", "^$");
    var container =
        service(true)
            .with("spring.rabbitmq.username=" + queue, "spring.rabbitmq.password=secret")
            .start(
                queue,
                body -> {
                  Thread.sleep(calls.size() < 500 ? 2 : 0);
                  calls.add(body);
                })
            .container();
    container.addQueueNames(temporary);
    awaitCalls(20);

    for (int concurrency = 2; concurrency <= 4; concurrency++) {
      container.setConcurrentConsumers(concurrency);
    }

    eventually().untilAsserted(() -> assertThat(Set.copyOf(calls).size()).isEqualTo(1_000));
  }

  @Test
  void listenerThatMayConfigureNothing_usesAnExistingDeadLetterQueue() throws Exception {
    String user = queue;
    addUser("secret", "^$");
    queue =
        client.declare(user + ".quorum", Map.of("x-queue-type", "quorum", "x-delivery-limit", 20));
    String dead = client.declare(queue + ".dead", Map.of());
    client.send(queue, List.of("a"));

    service(true)
        .with("spring.rabbitmq.username=" + user, "spring.rabbitmq.password=secret")
        .with(property("retry-delays=1ms"))
        .start(
            queue,
            body -> {
              throw new IllegalStateException("planned failure of the listener");
            });

    assertThat(client.take(dead, 1)).containsExactly("a");
  }

  @ParameterizedTest
  @CsvSource({"'[.]quorum$',.*", ".*,^$"})
  void listenerThatMayNotUseADeadLetterQueue_requeuesAsSpringDoes(String configure, String write)
      throws Exception {
    String user = queue;
    addUser("secret", configure);
    broker.callErlang(USERS, "set_permissions", user, "/", configure, write, ".*", "test");
    queue =
        client.declare(user + ".quorum", Map.of("x-queue-type", "quorum", "x-delivery-limit", 20));
    client.send(queue, List.of("a"));

    var service =
        service(true)
            .with("spring.rabbitmq.username=" + user, "spring.rabbitmq.password=secret")
            .with(property("retry-delays=1h"))
            .start(
                queue,
                body -> {
                  calls.add(body);
                  if (calls.size() < 3) {
                    throw new IllegalStateException("planned failure of the listener");
                  }
                });

    awaitCalls(3);
    assertThat(service.floatvalveConsumes(queue)).isTrue();
  }

  @Test
  void prefetchThatCannotAdapt_isThatOfSpring() throws Exception {
    queue = client.newQueue("quorum");
    client.send(queue, numbers(300));
    addUser("secret", "^$");
    var release = new CountDownLatch(1);
    service(true)
        .with("spring.rabbitmq.username=" + queue, "spring.rabbitmq.password=secret")
        .start(queue, body -> release.await());

    try {
      eventually().untilAsserted(() -> assertThat(client.count(queue)).isEqualTo(50));
    } finally {
      release.countDown();
    }
  }

  @Test
  void singleActiveConsumer_isKnownFromTheQueueBean_ifTheUserMayNotConfigure() throws Exception {
    Map<String, Object> arguments = Map.of("x-single-active-consumer", true);
    queue = client.declare(queue + ".single", arguments);
    client.send(queue, numbers(200));
    var bean = new Queue(queue, true, false, false, arguments);
    bean.setShouldDeclare(false);
    addUser("secret", "^$");
    service(true)
        .with(
            "spring.rabbitmq.username=" + queue,
            "spring.rabbitmq.password=secret",
            SIMPLE + "concurrency=4")
        .withBean(Queue.class, () -> bean)
        .start(
            queue,
            body -> {
              Thread.sleep(body.endsWith("0") ? 10 : 0);
              calls.add(body);
            });

    awaitCalls(200);
    assertThat(calls).isEqualTo(numbers(200));
  }
}
