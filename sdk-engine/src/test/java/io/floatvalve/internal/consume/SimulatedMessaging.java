package io.floatvalve.internal.consume;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.DeadLetters;
import io.floatvalve.Event;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.publish.AbstractPublisherBuilder;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;

/** The public API on a simulated broker. */
public final class SimulatedMessaging extends BrokerMessaging {
  public SimulatedMessaging(Broker broker, MessagingSettings settings) {
    super(broker, settings);
  }

  @Override
  public <T> PublisherBuilder<T> publisher(String destination, Codec<T> codec) {
    return new AbstractPublisherBuilder<T, PublisherBuilder<T>>(
        publishers(), Address.topic(destination), codec, interceptor()) {};
  }

  @Override
  public PublisherBuilder<byte[]> publisher(String destination) {
    return publisher(destination, Codec.bytes());
  }

  @Override
  public <T> ConsumerBuilder<T> consumer(String source, Codec<T> codec) {
    return new AbstractConsumerBuilder<T, ConsumerBuilder<T>>(
        consumers(), Address.topic(source), codec, interceptor()) {};
  }

  @Override
  public ConsumerBuilder<byte[]> consumer(String source) {
    return consumer(source, Codec.bytes());
  }

  @Override
  public DeadLetters deadLetters(String name) {
    throw new UnsupportedOperationException();
  }

  @Override
  public void declare(String name) {
    throw new UnsupportedOperationException("the simulated broker has only one queue");
  }

  /** Stands for the {@code managementUri} or {@code adminUrl} of an adapter. */
  void readStatisticsFrom(BrokerStatisticsReader reader) {
    useStatisticsReader(reader);
  }

  /** Reports an event, which listeners receive after all earlier events. */
  void reportMarker(String source) {
    report(Event.Type.CONNECTED, source, "", null);
  }
}
