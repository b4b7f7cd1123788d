package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * Publishes numbers to a topic for two consumers: one retries some messages, one keeps the order.
 */
final class SteadyTraffic implements AutoCloseable {
  private static final int KEYS = 16;
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private final String topic;
  private final Publisher<String> publisher;
  private final List<CompletableFuture<PublishOutcome>> outcomes = new CopyOnWriteArrayList<>();
  private final Queue<Integer> handled = new ConcurrentLinkedQueue<>();
  private final Queue<Integer> handledInOrder = new ConcurrentLinkedQueue<>();
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final Future<?> publishing;

  SteadyTraffic(PulsarMessaging messaging, String topic) {
    this.topic = topic;
    messaging.declareSubscription(topic, "plain");
    messaging
        .consumer(topic)
        .subscription("retrying")
        .retryDelays(Duration.ofMillis(200))
        .start(this::handleOrRetry);
    messaging
        .consumer(topic)
        .subscription("ordered")
        .orderedBy(Message::key)
        .start(delivery -> handledInOrder.add(numberOf(delivery)));
    publisher = messaging.publisher(topic, Codec.text()).timeout(LIMIT).open();
    publishing = timer.scheduleWithFixedDelay(this::publishNext, 0, 20, TimeUnit.MILLISECONDS);
  }

  private void publishNext() {
    int number = outcomes.size();
    outcomes.add(
        publisher.publishAsync(
            Integer.toString(number), message -> message.key("k" + number % KEYS)));
  }

  private void handleOrRetry(Delivery<byte[]> delivery) {
    if (numberOf(delivery) % 10 == 0 && delivery.attempt() == 1) {
      delivery.retry();
    } else {
      handled.add(numberOf(delivery));
    }
  }

  /** Waits until both consumers have handled a new message of each key, and all earlier ones. */
  void awaitProgress() {
    awaitHandled(outcomes.size() + KEYS);
  }

  private void awaitHandled(int count) {
    eventually()
        .atMost(LIMIT)
        .untilAsserted(
            () -> {
              assertThat(
                      outcomes.stream()
                          .filter(Future::isDone)
                          .map(CompletableFuture::join)
                          .filter(PublishOutcome.Unconfirmed.class::isInstance))
                  .isEmpty();
              assertThat(missing(count, Set.copyOf(handled)))
                  .as("not handled: %s", topic)
                  .isEmpty();
              assertThat(missing(count, Set.copyOf(handledInOrder)))
                  .as("not handled in order: %s", topic)
                  .isEmpty();
            });
  }

  private static List<Integer> missing(int count, Set<Integer> found) {
    return IntStream.range(0, count).boxed().filter(each -> !found.contains(each)).toList();
  }

  /** Stops publishing, and checks that each message is confirmed, handled and stored. */
  void finish(PulsarClient plain) throws Exception {
    assertThat(publishing).isNotDone();
    timer.shutdown();
    assertThat(timer.awaitTermination(LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(outcomes)
        .extracting(each -> each.join().kind())
        .containsOnly(PublishOutcome.Kind.CONFIRMED);
    awaitHandled(outcomes.size());
    handledInOrder.stream()
        .distinct()
        .collect(Collectors.groupingBy(number -> number % KEYS))
        .values()
        .forEach(ofOneKey -> assertThat(ofOneKey).isSorted());
    System.out.printf(
        "%s: %d confirmed, %d read by a plain client, %d handled, %d handled in order%n",
        topic, outcomes.size(), readAll(plain), handled.size(), handledInOrder.size());
  }

  /** Reads until it has found each number. Returns how many messages that took. */
  private int readAll(PulsarClient plain) throws Exception {
    Set<Integer> found = new HashSet<>();
    int read = 0;
    try (var consumer = plain.newConsumer().topic(topic).subscriptionName("plain").subscribe()) {
      for (; found.size() < outcomes.size(); read++) {
        var message = consumer.receive((int) LIMIT.toSeconds(), TimeUnit.SECONDS);
        assertThat(message).as("message %d of %s", read, topic).isNotNull();
        found.add(Integer.valueOf(new String(message.getData(), UTF_8)));
      }
    }
    return read;
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }
}
