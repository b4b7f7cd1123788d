package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageHandler;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiConsumer;
import java.util.function.UnaryOperator;

/**
 * A queue of numbered messages, and instances whose handlers call a service. They back off when it
 * refuses, and have the default retry delays, attempts and {@code maxOutage}.
 */
final class Shop {
  record Answer(boolean succeeds, double seconds, double retryAfter) {
    static final Answer DONE = doneAfter(0.02);
    static final Answer REFUSED = new Answer(false, 0.001, 0);
    static final Answer WITHOUT_A_CALL = doneAfter(0);

    static Answer doneAfter(double seconds) {
      return new Answer(true, seconds, 0);
    }
  }

  interface Service {
    Answer call(int instance, int message);
  }

  final Random random = new Random(1);
  final List<Instance> instances = new ArrayList<>();
  final List<Integer> handled = new ArrayList<>();
  Service service = (instance, message) -> Answer.DONE;
  int refusals;
  int accepted; // the running calls that will succeed
  double lastHandled;

  private final SimulatedBroker broker;
  private int published;

  Shop(SimulatedBroker broker) {
    this.broker = broker;
  }

  /** Starts an instance with 16 handlers. */
  Instance start() {
    return start(settings -> settings);
  }

  Instance start(UnaryOperator<ConsumerBuilder<String>> settings) {
    return start(settings, ConsumerBuilder::start);
  }

  /** Starts an instance whose handler is called in another way, such as from batches. */
  Instance start(
      UnaryOperator<ConsumerBuilder<String>> settings,
      BiConsumer<ConsumerBuilder<String>, MessageHandler<String>> starter) {
    int number = instances.size();
    Instance instance = broker.connect();
    instances.add(instance);
    starter.accept(
        settings
            .apply(instance.consumer("orders", Codec.text()).maxOutage(Duration.ofDays(1)))
            .backOffOn(RejectedExecutionException.class)
            .deadLetter("dead"),
        delivery -> call(number, delivery));
    return instance;
  }

  private void call(int instance, Delivery<String> delivery) {
    int message = Integer.parseInt(delivery.value());
    Answer answer = service.call(instance, message);
    accepted += answer.succeeds ? 1 : 0;
    Time.sleep(answer.seconds * random.nextDouble(0.9, 1.1));
    if (answer.succeeds) {
      accepted--;
      handled.add(message);
      lastHandled = Time.now();
      return;
    }
    refusals++;
    if (answer.retryAfter > 0) {
      delivery.retryAfter(Time.seconds(answer.retryAfter));
    }
    throw new RejectedExecutionException();
  }

  /** Adds a backlog. Its messages have a hundred keys. */
  void publish(int messages) {
    for (int i = 0; i < messages; i++, published++) {
      byte[] number = String.valueOf(published).getBytes(StandardCharsets.UTF_8);
      broker.store("orders", Message.builder(number).key("k" + published % 100).build());
    }
  }

  /** Publishes at a steady rate, and returns after the last message. */
  void publish(int messages, double perSecond) {
    for (int i = 0; i < messages; i++) {
      publish(1);
      Time.sleep(1 / perSecond);
    }
  }

  List<Integer> deadLetters() {
    return broker.messages("dead").stream()
        .map(each -> Integer.valueOf(new String(each.payload(), StandardCharsets.UTF_8)))
        .toList();
  }

  void awaitTheEnd() {
    Time.within(3_600, () -> handled.size() + deadLetters().size() >= published);
  }

  void assertAllHandledOnce() {
    awaitTheEnd();
    assertThat(deadLetters()).isEmpty();
    assertThat(handled.size()).isEqualTo(published);
    assertThat(handled.stream().distinct().count()).isEqualTo(published);
  }

  double refusedShare() {
    return refusals / (double) (refusals + handled.size());
  }

  /** Returns the messages that were handled in a second. */
  double rate() {
    return handled.size() / lastHandled;
  }
}
