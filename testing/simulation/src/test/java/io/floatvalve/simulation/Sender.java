package io.floatvalve.simulation;

import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/** A publisher of an instance, which calls {@code publishAsync} and counts the outcomes. */
final class Sender {
  final Instance instance;
  final Map<Kind, Integer> outcomes = new EnumMap<>(Kind.class);
  int sent;
  double longestCall;
  double slowestOutcome;
  final Publisher<byte[]> publisher;
  boolean copiesPayloads;
  private Message message = Message.of(new byte[100]);

  Sender(SimulatedBroker broker) {
    this(broker, settings -> settings);
  }

  Sender(SimulatedBroker broker, UnaryOperator<PublisherBuilder<byte[]>> settings) {
    this(broker.connect(), settings);
  }

  Sender(Instance instance, UnaryOperator<PublisherBuilder<byte[]>> settings) {
    this.instance = instance;
    publisher = settings.apply(instance.publisher("orders")).open();
  }

  Sender ofSize(int bytes) {
    message = Message.of(new byte[bytes]);
    return this;
  }

  private void send() {
    double start = Time.now();
    sent++;
    var unused =
        publisher
            .publishAsync(copiesPayloads ? Message.of(message.payload().clone()) : message)
            .thenAccept(
                outcome -> {
                  outcomes.merge(outcome.kind(), 1, Integer::sum);
                  slowestOutcome = Math.max(slowestOutcome, Time.now() - start);
                });
    longestCall = Math.max(longestCall, Time.now() - start);
  }

  void burst(int messages) {
    for (int i = 0; i < messages; i++) {
      send();
    }
  }

  /** Sends as fast as the publisher allows. */
  void loop(double seconds) {
    for (double end = Time.now() + seconds; Time.now() < end; ) {
      send();
    }
  }

  /** Sends on a fixed schedule, at most 100 times a second. After a wait, it catches up. */
  void steady(int perSecond, double seconds) {
    double start = Time.now();
    for (int i = 0; i < perSecond * seconds; i++) {
      long hundredths = i * 100L / perSecond;
      Time.sleep(start + hundredths / 100.0 - Time.now());
      send();
    }
  }

  /** Waits for all outcomes, and returns how many are of this kind. */
  int count(Kind kind) {
    publisher.flush(Duration.ofMinutes(1));
    return outcomes.getOrDefault(kind, 0);
  }

  List<String> findings() {
    return instance.health().findings().stream().map(Health.Finding::code).toList();
  }
}
