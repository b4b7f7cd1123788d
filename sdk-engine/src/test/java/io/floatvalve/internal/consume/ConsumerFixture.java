package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Metric;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;

/** A simulated broker, and what an application can see of its consumers. */
@Timeout(120)
abstract class ConsumerFixture {
  static final Duration LIMIT = Duration.ofSeconds(30);
  private static final String MARKER = "marker";

  private final Queue<Event> events = new ConcurrentLinkedQueue<>();
  private final Semaphore markers = new Semaphore(0);
  FakeConsumeBroker broker = new FakeConsumeBroker();
  SimulatedMessaging messaging = connect(broker, MessagingSettings.DEFAULTS);

  @AfterEach
  final void closeMessaging() {
    broker.resumeTimers();
    messaging.close(Duration.ZERO);
    assertThat(broker.protocolErrors()).isEmpty();
  }

  private SimulatedMessaging connect(FakeConsumeBroker to, MessagingSettings settings) {
    return new SimulatedMessaging(to, settings.plusListener(this::onEvent));
  }

  private void onEvent(Event event) {
    if (event.source().equals(MARKER)) {
      markers.release();
    } else {
      events.add(event);
    }
  }

  /** Starts again with an empty broker and other settings. */
  final void restartWith(MessagingSettings settings) {
    closeMessaging();
    broker = new FakeConsumeBroker();
    messaging = connect(broker, settings);
  }

  final void restartWith(Timeouts timeouts) {
    restartWith(MessagingSettings.DEFAULTS.withTimeouts(timeouts));
  }

  /** Returns the builder of a consumer that retries without a delay. */
  final ConsumerBuilder<byte[]> consumer() {
    return messaging.consumer("orders").retryDelays(Duration.ZERO);
  }

  static int id(Delivery<?> delivery) {
    return delivery.unwrap(Integer.class);
  }

  static List<Integer> upTo(int count) {
    return IntStream.range(0, count).boxed().toList();
  }

  static <T> Delivery<T> next(PullConsumer<T> consumer) throws InterruptedException {
    return Objects.requireNonNull(consumer.poll(LIMIT), "no message has arrived");
  }

  final void awaitAcked(int count) {
    await().atMost(LIMIT).untilAsserted(() -> assertThat(broker.acked()).hasSize(count));
  }

  /** Returns all events of a type that were reported before this call. */
  final List<Event> events(Event.Type type) {
    messaging.reportMarker(MARKER);
    await().atMost(LIMIT).until(markers::tryAcquire);
    return events.stream().filter(event -> event.type() == type).toList();
  }

  final List<Health.Finding> findings() {
    return messaging.health().findings();
  }

  /** Returns a metric of all consumers, by its name without {@code floatvalve.consumer.}. */
  final double metric(String name) {
    return sum(messaging.metrics(), name);
  }

  /** Returns how many attempts have ended with a result, such as {@code acknowledged}. */
  final double messages(String result) {
    return sum(messaging.metrics(), "messages", result);
  }

  /** Returns how many received messages are neither settled nor in a handler. */
  final double heldBack() {
    List<Metric> metrics = messaging.metrics();
    return sum(metrics, "unacknowledged") - sum(metrics, "handlers.busy");
  }

  private static double sum(List<Metric> metrics, String name, String... tagValues) {
    return metrics.stream()
        .filter(each -> each.name().equals("floatvalve.consumer." + name))
        .filter(each -> each.tags().values().containsAll(List.of(tagValues)))
        .mapToDouble(Metric::value)
        .reduce(Double::sum)
        .orElseThrow();
  }
}
