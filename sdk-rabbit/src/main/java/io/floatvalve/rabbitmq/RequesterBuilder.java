package io.floatvalve.rabbitmq;

import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.base.Bounds;
import io.floatvalve.internal.publish.AbstractPublisherBuilder;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.request.RequesterShutdown;
import io.floatvalve.rabbitmq.internal.request.ReplyQueues;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;

/** The settings of a requester. */
final class RequesterBuilder<T, R> implements Requester.Builder<T, R> {
  private final ReplyQueues replyQueues;
  private final Address address;
  private final PublisherBuilder<T> publisher;
  private final Codec<R> replyCodec;
  private Duration timeout = Duration.ofSeconds(30);
  private int maxOpenRequests = 1_000;
  private String prefix = "floatvalve.replies";

  RequesterBuilder(
      ReplyQueues replyQueues,
      Address address,
      PublisherBuilder<T> publisher,
      Codec<R> replyCodec) {
    this.replyQueues = replyQueues;
    this.address = address;
    this.publisher = publisher;
    this.replyCodec = Objects.requireNonNull(replyCodec, "replyCodec");
  }

  @Override
  public Requester.Builder<T, R> name(String name) {
    publisher.name(name);
    return this;
  }

  @Override
  public Requester.Builder<T, R> timeout(Duration timeout) {
    publisher.timeout(timeout);
    this.timeout = timeout;
    return this;
  }

  @Override
  public Requester.Builder<T, R> maxOpenRequests(int requests) {
    maxOpenRequests = Bounds.within("maxOpenRequests", requests, 1, 1_000_000);
    return this;
  }

  @Override
  public Requester.Builder<T, R> replyQueuePrefix(String prefix) {
    var unused = QueueDeclaration.temporary(prefix); // throws if AMQP does not allow the name
    this.prefix = prefix;
    return this;
  }

  @Override
  public Requester<T, R> open() {
    OpenRequests requests = new OpenRequests(address.toString(), maxOpenRequests, timeout);
    var builder = (AbstractPublisherBuilder<?, ?>) publisher;
    builder.useTimeoutAsDeadline();
    builder.excludeFromHandlers();
    Set<RequesterShutdown> all = builder.owner().requesters();
    Publisher<T> opened = publisher.open();
    try {
      var requester =
          new DefaultRequester<>(
              opened, replyCodec, requests, replyQueues.open(prefix, requests), all::remove);
      all.add(requester);
      return requester;
    } catch (RuntimeException e) {
      opened.close();
      throw e;
    }
  }
}
