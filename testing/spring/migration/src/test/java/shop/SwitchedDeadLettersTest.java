package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import java.net.ConnectException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.listener.RabbitListenerEndpointRegistry;
import org.springframework.amqp.support.converter.MessageConversionException;

/**
 * A dead-letter queue that the application has not asked for must not get in its way, except to
 * prevent a loss.
 */
@NeedsRabbit
@DisruptsBroker
final class SwitchedDeadLettersTest extends SwitchFixture {
  private static final String USERS = "rabbit_auth_backend_internal";

  /** More than any prefetch, so the last ones only come after acknowledgements. */
  private static final List<String> GOOD = numbers(600);

  private static final List<String> BAD = numbers(20);

  private void fillQueueWithoutDeadLetters(String type) throws Exception {
    fillQueueWithoutDeadLetters(type, List.of("bad"), GOOD);
  }

  private void fillQueueWithoutDeadLetters(
      String type, List<String> unconvertible, List<String> good) throws Exception {
    queue = client.declare(queue + "." + type, Map.of("x-queue-type", type));
    client.send("", queue, PlainClient.text().contentEncoding("unknown"), unconvertible);
    client.send(queue, good);
  }

  private void assertGoodMessagesFlow(ListenerService service) {
    service.start(queue, calls::add);

    eventually().untilAsserted(() -> assertThat(calls.size()).isEqualTo(GOOD.size()));
    assertThat(calls).isEqualTo(GOOD);
    assertThat(service.floatvalveConsumes(queue)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void goodMessagesFlowBehindABadOne_inAnAlarm_whichARestartDoesNotLose(String type)
      throws Exception {
    fillQueueWithoutDeadLetters(type);
    var service = service(true);

    try (var unused = new MemoryAlarm(broker)) {
      assertGoodMessagesFlow(service.customize(container -> container.setShutdownTimeout(500)));
      service.container().stop();

      eventually().until(() -> client.count(queue) >= 1);
    }
  }

  /** Returns a listener whose prefetch is full after a few of the {@link #BAD} messages. */
  private static ListenerService withSmallPrefetch(ListenerService service) {
    return service
        .with(SIMPLE + "prefetch=5")
        .customize(container -> container.setShutdownTimeout(200));
  }

  private static void awaitStuckCopies(ListenerService service) {
    eventually().untilAsserted(() -> assertThat(service.health()).contains("their copies"));
  }

  private void assertStopLeavesInTheQueue(ListenerService service, int count) {
    service.container().stop();
    eventually().untilAsserted(() -> assertThat(client.count(queue)).isEqualTo(count));
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void backlogThatCannotBeConverted_staysInItsQueue_ifTheListenerStopsInAnAlarm(String type)
      throws Exception {
    fillQueueWithoutDeadLetters(type, BAD, List.of());
    var service = withSmallPrefetch(service(true));

    try (var unused = new MemoryAlarm(broker)) {
      awaitStuckCopies(service.start(queue, calls::add));

      assertStopLeavesInTheQueue(service, BAD.size());
    }
  }

  @Test
  void copiesThatFillThePrefetch_waitForTheEndOfAnAlarm_alsoIfTheirConnectionKeepsBreaking()
      throws Exception {
    fillQueueWithoutDeadLetters("classic", BAD, List.of("good"));
    FaultProxy proxy = proxy();
    var service = withSmallPrefetch(closeLater(new ListenerService(proxy.port(), true)));

    try (var unused = new MemoryAlarm(broker)) {
      awaitStuckCopies(service.start(queue, calls::add));
      breakNewestConnectionForOverASecond(proxy);

      assertThat(calls).isEmpty();
      assertThat(service.health()).contains("failed-messages-stuck", "discard-failed");
    }
    eventually().untilAsserted(() -> assertThat(calls).containsExactly("good"));
    client.takeEach(queue + ".dead", BAD);
    eventually().untilAsserted(() -> assertThat(service.health()).doesNotContain("their copies"));
  }

  /** If the broker refused the copies for so long, the listener would give them up. */
  private static void breakNewestConnectionForOverASecond(FaultProxy proxy) {
    long end = System.nanoTime() + 1_200_000_000L;
    boolean last;
    do {
      last = System.nanoTime() - end > 0;
      int newest = proxy.accepted();
      proxy.reset(newest);
      eventually().until(() -> proxy.accepted() > newest);
    } while (!last);
  }

  @Test
  void discardFailed_letsGoodMessagesPassManyBadOnes_inAnAlarm() throws Exception {
    fillQueueWithoutDeadLetters("classic", BAD, GOOD);

    try (var unused = new MemoryAlarm(broker)) {
      assertGoodMessagesFlow(
          withSmallPrefetch(service(true)).with(property("discard-failed=true")));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void goodMessagesFlowBehindMoreBadOnesThanThePrefetch_ifTheBrokerRefusesTheCopies(boolean full)
      throws Exception {
    fillQueueWithoutDeadLetters("classic", BAD, GOOD);
    var service = withSmallPrefetch(service(true));
    if (full) {
      fillDeadLetterQueue();
    } else {
      mayConfigureOnly("classic$", service);
    }

    assertGoodMessagesFlow(service);
  }

  private ListenerService mayConfigureOnly(String pattern, ListenerService service) {
    broker.callErlang(USERS, "add_user", queue, "secret", "test");
    broker.callErlang(USERS, "set_permissions", queue, "/", pattern, ".*", ".*", "test");
    return service.with("spring.rabbitmq.username=" + queue, "spring.rabbitmq.password=secret");
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void goodMessagesFlowBehindABadOne_ifTheUserMayNotConfigureTheDeadLetterQueue(String type)
      throws Exception {
    fillQueueWithoutDeadLetters(type);

    assertGoodMessagesFlow(mayConfigureOnly(type + "$", service(true)));
  }

  /** A copy on the connection of the consumers would let the alarm block them. */
  @Test
  void goodMessagesFlowBehindABadOne_inAnAlarm_ifNoFurtherConnectionIsAllowed() throws Exception {
    fillQueueWithoutDeadLetters("classic");
    var service = mayConfigureOnly(".*", service(true));
    broker.callErlang(USERS, "set_user_limits", queue, "{\"max-connections\":2}", "test");

    try (var unused = new MemoryAlarm(broker)) {
      assertGoodMessagesFlow(service);

      eventually()
          .untilAsserted(() -> assertThat(service.health()).contains("dead-letters-refused"));
    }
  }

  private void fillDeadLetterQueue() throws Exception {
    broker.eval(
        """
        ok = rabbit_policy:set(<<"/">>, <<"%1$s">>, <<"^%1$s.dead$">>,
          [{<<"max-length">>, 1}, {<<"overflow">>, <<"reject-publish">>}], 0, <<"queues">>, <<"test">>).
        """
            .formatted(queue));
    client.send(client.declare(queue + ".dead", Map.of()), List.of("earlier"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void goodMessagesFlowBehindABadOne_ifAPolicyHasFilledTheDeadLetterQueue(String type)
      throws Exception {
    fillQueueWithoutDeadLetters(type);
    fillDeadLetterQueue();
    var service = service(true);

    assertGoodMessagesFlow(service);

    eventually().untilAsserted(() -> assertThat(service.health()).contains("dead-letters-refused"));
    service.container().stop();
    assertThat(client.count(queue)).isZero();
    assertThat(client.take(queue + ".dead", 1)).containsExactly("earlier");
  }

  /** The limit stands for that of an unknown policy, under which Spring would lose nothing. */
  @Test
  void messageWhoseCopyIsRefusedAfterItsRetries_isRequeuedAsInSpring() throws Exception {
    queue =
        client.declare(
            queue + ".quorum", Map.of("x-queue-type", "quorum", "x-delivery-limit", 100));
    fillDeadLetterQueue();
    client.send(queue, List.of("a"));
    var failures = new AtomicInteger();

    service(true)
        .with(property("retry-delays=1ms"))
        .customize(container -> container.setErrorHandler(unlogged -> {}))
        .start(
            queue,
            body -> {
              if (failures.incrementAndGet() <= 50) {
                throw new IllegalStateException("planned failure of the listener");
              }
              calls.add(body);
            });

    eventually().untilAsserted(() -> assertThat(calls).containsExactly("a"));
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

  /** Spring starts listeners in no certain order, so both are started by hand. */
  @ParameterizedTest
  @CsvSource({
    "true, listener, dead",
    "true, dead, listener",
    "false, listener, dead",
    "false, dead, listener"
  })
  void listenerOnADeadLetterQueue_findsItBeforeTheFirstFailure(
      boolean named, String first, String second) throws Exception {
    queue = client.declare(queue + ".classic", Map.of());
    var service =
        service(true)
            .with(SIMPLE + "auto-startup=false")
            .with(named ? new String[] {property("dead-letter=" + queue + ".dead")} : new String[0])
            .withBean(OfDeadLetters.class, () -> new OfDeadLetters(calls))
            .start(
                queue,
                body -> {
                  throw new MessageConversionException("planned failure of the listener");
                });
    var registry = service.context.getBean(RabbitListenerEndpointRegistry.class);

    registry.getListenerContainer(first).start();
    registry.getListenerContainer(second).start();

    assertThat(service.explain()).containsIgnoringCase("consumer '" + queue + ".dead'");
    client.send(queue, List.of("bad"));
    eventually().untilAsserted(() -> assertThat(calls).containsExactly("bad"));
  }
}
