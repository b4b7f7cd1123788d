package io.floatvalve.pulsar;

import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.internal.publish.AbstractPublisherBuilder;
import io.floatvalve.internal.publish.Publishers;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.pulsar.internal.message.SchemaCodec;
import io.floatvalve.pulsar.internal.publish.ProducerSettings;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.jspecify.annotations.Nullable;

/** Settings of a publisher to one topic. */
final class TopicPublisherBuilder<T> extends AbstractPublisherBuilder<T, PulsarPublisherBuilder<T>>
    implements PulsarPublisherBuilder<T> {
  // No message reaches this limit: the broker's own limit is smaller, and Pulsar's client checks
  // it.
  private static final int MAX_MESSAGE_BYTES = 1 << 30;

  private final Codec<T> codec;
  private Consumer<ProducerBuilder<?>> settings = ProducerSettings.UNCHANGED;

  TopicPublisherBuilder(
      Publishers side, Address topic, Codec<T> codec, @Nullable Interceptor interceptor) {
    super(side, topic, codec, interceptor);
    this.codec = codec;
  }

  @Override
  public PulsarPublisherBuilder<T> configureProducer(Consumer<ProducerBuilder<?>> settings) {
    this.settings = this.settings.andThen(settings);
    return this;
  }

  @Override
  protected Object nativeSettings() {
    return new ProducerSettings(
        codec instanceof SchemaCodec<T> c ? c.schema() : null, currentTimeout(), settings);
  }

  @Override
  protected int maxMessageBytes() {
    return MAX_MESSAGE_BYTES;
  }
}
