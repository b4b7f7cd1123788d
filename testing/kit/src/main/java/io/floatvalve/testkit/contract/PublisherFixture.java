package io.floatvalve.testkit.contract;

import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.publish.AbstractPublisherBuilder;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.publish.Publishers;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.testkit.FaultProxy;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;

/** A queue or topic for one test, and publishers that connect to the broker through a proxy. */
final class PublisherFixture {
  final FaultProxy proxy;
  final Engine messaging;
  final Address destination;
  final List<Event> events = new CopyOnWriteArrayList<>();
  private final PublisherBrokerUnderTest broker;
  private final QuickCloseBroker connected;

  PublisherFixture(PublisherBrokerUnderTest broker) throws Exception {
    this.broker = broker;
    destination = broker.newDestination();
    proxy = broker.openProxy();
    connected = new QuickCloseBroker(broker.connect(proxy), proxy);
    messaging = Engine.create(connected, events::add);
  }

  PublisherEngine publisher(UnaryOperator<PublisherSettings> settings) {
    return messaging.publisher(settings.apply(PublisherSettings.to(destination)));
  }

  PublisherEngine publisher() {
    return publisher(settings -> settings);
  }

  /** Opens a publisher through the public API. */
  Publisher<byte[]> open(UnaryOperator<PublisherBuilder<byte[]>> settings) {
    return settings.apply(new Builder(messaging.publishers(), destination)).open();
  }

  private static final class Builder
      extends AbstractPublisherBuilder<byte[], PublisherBuilder<byte[]>> {
    Builder(Publishers side, Address destination) {
      super(side, destination, Codec.bytes(), null);
    }
  }

  Message invalid() {
    return broker.invalid();
  }

  List<String> stored() throws Exception {
    return broker.stored(destination);
  }

  /** Starts to close everything. The future completes when everything is closed. */
  CompletableFuture<Void> close() {
    return connected.closeInBackground(messaging);
  }
}
