package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.NeedsRabbit;
import java.net.ConnectException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.listener.RabbitListenerEndpointRegistry;

/** A dead-letter queue that the application has not asked for must not get in its way. */
@NeedsRabbit
@DisruptsBroker
final class SwitchedDeadLettersTest extends SwitchFixture {
  private static final String USERS = "rabbit_auth_backend_internal";

  /** More than any prefetch, so the last ones only come after acknowledgements. */
  private static final List<String> GOOD = numbers(600);

  private void fillQueueWithoutDeadLetters(String type) throws Exception {
    queue = client.declare(queue + "." + type, Map.of("x-queue-type", type));
    client.send("", queue, PlainClient.text().contentEncoding("unknown"), List.of("bad"));
    client.send(queue, GOOD);
  }

  private void assertGoodMessagesFlow(ListenerService service) {
    service.start(queue, calls::add);

    eventually().untilAsserted(() -> assertThat(calls.size()).isEqualTo(GOOD.size()));
    assertThat(calls).isEqualTo(GOOD);
    assertThat(service.floatvalveConsumes(queue)).isTrue();
  }

  @Test
  void goodMessagesFlowBehindABadOne_inAnAlarm() throws Exception {
    fillQueueWithoutDeadLetters("classic");

    try (var unused = new MemoryAlarm(broker)) {
      assertGoodMessagesFlow(service(true));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void goodMessagesFlowBehindABadOne_ifTheUserMayNotConfigureTheDeadLetterQueue(String type)
      throws Exception {
    fillQueueWithoutDeadLetters(type);
    broker.callErlang(USERS, "add_user", queue, "secret", "test");
    broker.callErlang(USERS, "set_permissions", queue, "/", type + "$", ".*", ".*", "test");

    assertGoodMessagesFlow(
        service(true).with("spring.rabbitmq.username=" + queue, "spring.rabbitmq.password=secret"));
  }

  @Test
  void goodMessagesFlowBehindABadOne_ifAPolicyHasFilledTheDeadLetterQueue() throws Exception {
    fillQueueWithoutDeadLetters("classic");
    broker.eval(
        """
        ok = rabbit_policy:set(<<"/">>, <<"%1$s">>, <<"^%1$s.dead$">>,
          [{<<"max-length">>, 1}, {<<"overflow">>, <<"reject-publish">>}], 0, <<"queues">>, <<"test">>).
        """
            .formatted(queue));
    client.send(client.declare(queue + ".dead", Map.of()), List.of("earlier"));

    assertGoodMessagesFlow(service(true));
    assertThat(client.take(queue + ".dead", 1)).containsExactly("earlier");
  }

  /** The outage outlasts the 15 seconds of a listener's retries, and is not named in outages. */
  @Test
  @Tag("long")
  void outageOf18Seconds_makesNoDeadLetterOnAClassicQueue() throws Exception {
    queue = client.declare(queue + ".classic", Map.of());
    client.send(queue, numbers(3));
    long end = System.nanoTime() + 18_000_000_000L;

    service(true)
        .customize(container -> container.setErrorHandler(unlogged -> {}))
        .start(
            queue,
            body -> {
              if (System.nanoTime() - end < 0) {
                Thread.sleep(100); // the attempt to connect
                throw new ConnectException("planned failure of the listener");
              }
              calls.add(body);
            });

    eventually()
        .untilAsserted(() -> assertThat(calls).containsExactlyInAnyOrderElementsOf(numbers(3)));
  }

  record OfDeadLetters(List<String> calls) {
    @RabbitListener(id = "dead", queues = "${queues}.dead", autoStartup = "false")
    void handle(String body) {
      calls.add(body);
    }
  }

  /** Spring starts listeners in no certain order, so the second one is started by hand. */
  @Test
  void listenerOnANamedDeadLetterQueue_findsItBeforeTheFirstFailure() throws Exception {
    var service =
        service(true)
            .with(property("dead-letter=" + queue + ".dead"), property("max-attempts=1"))
            .withBean(OfDeadLetters.class, () -> new OfDeadLetters(calls))
            .start(
                queue,
                body -> {
                  throw new IllegalStateException("planned failure of the listener");
                });

    service
        .context
        .getBean(RabbitListenerEndpointRegistry.class)
        .getListenerContainer("dead")
        .start();

    assertThat(service.explain()).containsIgnoringCase("consumer '" + queue + ".dead'");
    client.send(queue, List.of("bad"));
    eventually().untilAsserted(() -> assertThat(calls).containsExactly("bad"));
  }
}
