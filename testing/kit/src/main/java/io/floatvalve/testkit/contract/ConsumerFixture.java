package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.testkit.FaultProxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/**
 * Creates consumers that connect to the broker through a proxy, and a new queue or topic for each
 * test. Publishers do not use the proxy.
 */
final class ConsumerFixture {
  final ConsumerBrokerUnderTest broker;
  final FaultProxy proxy;
  final Engine messaging;
  Address destination;
  Address deadLetters;
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final QuickCloseBroker connected;
  private final List<AutoCloseable> consumers = new ArrayList<>();

  ConsumerFixture(ConsumerBrokerUnderTest broker) throws Exception {
    this.broker = broker;
    proxy = broker.openProxy();
    connected = new QuickCloseBroker(broker.connect(proxy), proxy);
    messaging = Engine.create(connected, events::add);
    destination = broker.newDestination();
    deadLetters = broker.newDestination();
  }

  /** Closes the consumers of a test, and creates new queues or topics for the next one. */
  void prepareNextTest() throws Exception {
    closeConsumers();
    destination = broker.newDestination();
    deadLetters = broker.newDestination();
    events.clear();
  }

  private void closeConsumers() throws Exception {
    for (AutoCloseable each : consumers) {
      each.close();
    }
    consumers.clear();
  }

  ConsumerSettings settings() {
    return broker.from(destination).withDeadLetter(deadLetters);
  }

  Consumer consumer(UnaryOperator<ConsumerSettings> settings) {
    Consumer consumer = messaging.consumer(settings.apply(settings()));
    consumers.add(consumer);
    return consumer;
  }

  Consumer consumer() {
    return consumer(settings -> settings);
  }

  PullConsumer pullConsumer(UnaryOperator<ConsumerSettings> settings) {
    PullConsumer consumer = messaging.pullConsumer(settings.apply(settings()));
    consumers.add(consumer);
    return consumer;
  }

  /** Publishes messages in this order, and checks that all are confirmed. */
  void publish(List<Message> messages) throws Exception {
    List<CompletableFuture<PublishOutcome>> outcomes = new ArrayList<>();
    try (PublisherEngine publisher = broker.publisher(destination)) {
      for (Message each : messages) {
        outcomes.add(publisher.publish(each));
      }
      for (CompletableFuture<PublishOutcome> each : outcomes) {
        assertThat(each.get(60, TimeUnit.SECONDS).kind()).isEqualTo(Kind.CONFIRMED);
      }
    }
  }

  /** Publishes messages with this key, numbered from 0. */
  void publish(String key, int count) throws Exception {
    publish(TestMessages.messages(key, count));
  }

  long unacknowledged() throws Exception {
    return broker.unacknowledged(destination);
  }

  List<ConsumerBrokerUnderTest.DeadLetter> deadLetters() throws Exception {
    return broker.deadLetters(deadLetters);
  }

  /** Returns the events of this type that the consumers of this test have reported. */
  List<Event> events(Event.Type type) {
    return events.stream()
        .filter(event -> event.type() == type && event.source().contains(destination.name()))
        .toList();
  }

  /** Starts to close everything. The future completes when everything is closed. */
  CompletableFuture<Void> close() {
    return connected.closeInBackground(messaging);
  }
}
