package io.floatvalve.internal.publish;

import io.floatvalve.Codec;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.spi.Address;

/** Builds a publisher for the queue "q", as an adapter does. */
public final class BytesPublisherBuilder
    extends AbstractPublisherBuilder<byte[], BytesPublisherBuilder> {
  private final Publishers publishers;

  public BytesPublisherBuilder(Publishers publishers) {
    super(publishers, Address.queue("q"), Codec.bytes(), null);
    this.publishers = publishers;
  }

  public static PublisherSettings defaults() {
    return new BytesPublisherBuilder(new Publishers(new FakePublishBroker(), event -> {}))
        .settings();
  }

  /** Opens the publisher for a test that reads its internal state. */
  PublisherEngine openEngine() {
    return publishers.open(settings());
  }
}
