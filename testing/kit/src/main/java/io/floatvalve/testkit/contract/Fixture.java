package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.eventually;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FailureReport;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.Readings;
import io.floatvalve.testkit.SingleConsumer;
import io.floatvalve.testkit.contract.BrokerUnderTest.DeadLetter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What one test works with: a new queue or topic, another one for dead letters, and a {@link
 * Messaging} that connects through a proxy. Everything is closed after the test.
 */
final class Fixture {
  final BrokerUnderTest broker;
  final FaultProxy proxy;
  final String destination;
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final List<Consumer<Event>> listeners = new ArrayList<>();
  private final List<CountDownLatch> latches = new ArrayList<>();
  private Timeouts timeouts = Timeouts.DEFAULTS.withOpen(Duration.ofSeconds(30));
  private @Nullable String deadLetters;
  private @Nullable Messaging messaging;

  Fixture(BrokerUnderTest broker) throws Exception {
    this.broker = broker;
    destination = broker.createDestination();
    proxy = broker.openProxy();
    listeners.add(events::add);
    FailureReport.add("events", () -> List.copyOf(events));
  }

  /** Shortens how long {@code close} of a consumer waits. Must be called before connecting. */
  void consumerCloseTimeout(Duration timeout) {
    assertThat(messaging).as("an earlier connection").isNull();
    timeouts = timeouts.withConsumerClose(timeout);
  }

  /** Adds a listener. Must be called before connecting. */
  void onEvent(Consumer<Event> listener) {
    assertThat(messaging).as("an earlier connection").isNull();
    listeners.add(listener);
  }

  /** Connects when it is first called. */
  synchronized Messaging messaging() {
    if (messaging == null) {
      messaging = FailureReport.watch(broker.connect(proxy, timeouts, listeners));
    }
    return messaging;
  }

  /** Closes the {@link Messaging} as an application that stops. The next use connects again. */
  synchronized void restartApplication() {
    messaging().close();
    messaging = null;
  }

  PublisherBuilder<byte[]> publisher() {
    return messaging().publisher(destination);
  }

  /** Returns the builder of a consumer of texts that has dead letters. */
  ConsumerBuilder<String> consumer() throws Exception {
    return consumer(Codec.text());
  }

  <T> ConsumerBuilder<T> consumer(Codec<T> codec) throws Exception {
    return SingleConsumer.assume(messaging().consumer(destination, codec))
        .subscription(BrokerUnderTest.SUBSCRIPTION)
        .deadLetter(deadLetterDestination());
  }

  ConsumerBuilder<String> consumer(Ordering ordering) throws Exception {
    return switch (ordering) {
      case NONE -> consumer();
      case BY_KEY -> consumer().orderedBy(Message::key);
      case TOTAL -> consumer().ordered();
    };
  }

  String deadLetterDestination() throws Exception {
    if (deadLetters == null) {
      deadLetters = broker.createDestination();
    }
    return deadLetters;
  }

  /** Returns a latch that opens after the test at the latest, so that no handler stays blocked. */
  CountDownLatch latch() {
    CountDownLatch latch = new CountDownLatch(1);
    latches.add(latch);
    return latch;
  }

  /** Publishes messages in this order without the proxy, and checks that all are confirmed. */
  void publish(List<Message> messages) throws Exception {
    try (Publisher<byte[]> publisher = broker.publisher(destination)) {
      for (Future<PublishOutcome> each : messages.stream().map(publisher::publishAsync).toList()) {
        assertThat(outcome(each)).isInstanceOf(PublishOutcome.Confirmed.class);
      }
    }
  }

  /** Publishes messages with this key, numbered from 0. */
  void publish(String key, int count) throws Exception {
    publish(TestMessages.messages(key, count));
  }

  /** See {@link BrokerUnderTest#stored}. */
  List<String> stored() throws Exception {
    return broker.stored(destination);
  }

  List<DeadLetter> deadLetters() throws Exception {
    return broker.deadLetters(deadLetterDestination());
  }

  /** Consumes at least this many messages with a new consumer. Returns them in their order. */
  List<String> consumeRemaining(int count) throws Exception {
    Queue<String> received = new ConcurrentLinkedQueue<>();
    MessageConsumer consumer = consumer().ordered().start(each -> received.add(each.value()));
    eventually(() -> assertThat(received).hasSizeGreaterThanOrEqualTo(count));
    closeAndAssertAllAcknowledged(consumer);
    return List.copyOf(received);
  }

  /** Returns the events of the publishers and consumers that have their default names. */
  List<Event> events() {
    return events.stream().filter(event -> event.source().contains(destination)).toList();
  }

  List<Event> events(Event.Type type) {
    return events().stream().filter(event -> event.type() == type).toList();
  }

  /** Returns the sum of a metric of the open publishers, such as {@code in.flight}. */
  double publisherMetric(String name, String... tagValues) {
    return Readings.metric(messaging(), "publisher." + name, tagValues);
  }

  ConsumerMetrics consumerMetrics() {
    return new ConsumerMetrics(messaging().metrics());
  }

  ConsumerMetrics consumerMetrics(String name) {
    return new ConsumerMetrics(
        messaging().metrics().stream()
            .filter(each -> name.equals(each.tags().get("consumer")))
            .toList());
  }

  /** Checks that no {@code publisher}, or no {@code consumer}, reports gauges any more. */
  void assertNoneOpen(String tag) {
    assertThat(messaging().metrics())
        .noneMatch(each -> each.type() == Metric.Type.GAUGE && each.tags().containsKey(tag));
  }

  /** Waits for a condition. */
  void waitUntil(Callable<Boolean> condition) {
    Waits.polling().until(condition);
  }

  /**
   * Returns whether the only consumer, which is paused, has kept messages if its broker lets it.
   */
  boolean keepsWhatItShouldInPause() {
    return (consumerMetrics().waiting() > 0) == broker.countsConsumers();
  }

  void awaitAcknowledged(long count) {
    waitUntil(() -> consumerMetrics().acknowledged() == count);
  }

  void awaitDeadLettered(long count) {
    waitUntil(() -> consumerMetrics().deadLettered() == count);
  }

  /** Waits until the open consumers have finished all messages that they have received. */
  ConsumerMetrics awaitAllSettled() {
    ConsumerMetrics settled =
        Waits.polling()
            .until(
                this::consumerMetrics,
                now ->
                    now.unacknowledged() == 0
                        && now.waiting() == 0
                        && now.oldestUnacknowledgedSeconds() == 0);
    settled.assertCountersAgree();
    return settled;
  }

  /** Waits until the broker has this many messages left. All consumers must be closed. */
  void awaitUnacknowledged(long count) {
    eventually(
        () ->
            assertThat(broker.unacknowledged(destination))
                .as("messages unacknowledged at the broker")
                .isEqualTo(count));
  }

  /** Closes consumers when they are idle, and checks that the broker has no messages left. */
  void closeAndAssertAllAcknowledged(MessageConsumer... consumers) {
    awaitAllSettled();
    List.of(consumers).forEach(MessageConsumer::close);
    awaitUnacknowledged(0);
  }

  /** Does not wait for the threads of the client library, which may need seconds to end. */
  void close() {
    latches.forEach(CountDownLatch::countDown);
    try (proxy) {
      proxy.unstall();
      if (messaging != null) {
        messaging.close(Duration.ZERO);
      }
    }
  }
}
