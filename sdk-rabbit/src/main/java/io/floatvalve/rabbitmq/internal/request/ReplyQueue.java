package io.floatvalve.rabbitmq.internal.request;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Delivery;
import io.floatvalve.Message;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.start.StartupWait;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.ConnectionGroup;
import io.floatvalve.rabbitmq.internal.connection.ConnectionGroup.OpenChannel;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.message.MessageMapper;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import io.floatvalve.rabbitmq.internal.topology.TimedRequests;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps an exclusive queue for the replies of one requester.
 *
 * <p>This is no consumer of the engine: {@code Messaging.pause} and {@code close} stop those and
 * then wait for running handlers, which may themselves wait for a reply. Each new queue has a new
 * name, because the old one stays locked until the broker notices that its connection was lost.
 */
public final class ReplyQueue implements AmqpConnection.ConnectionListener {
  private static final Logger LOG = LoggerFactory.getLogger(ReplyQueue.class);

  /** The requests that wait for replies. No method may block, except for {@link #close}. */
  public interface Requests {
    void queueReady(String name);

    void queueLost(String detail);

    /** Returns the future of an open request, or null. */
    @Nullable CompletableFuture<Message> replyOf(@Nullable String correlationId);

    void close();
  }

  private final Supplier<ConnectionGroup> connections;
  private final BooleanSupplier messagingClosed;
  private final String prefix;
  private final Requests requests;
  private final CompletableFuture<Void> started = new CompletableFuture<>();
  private volatile CompletableFuture<String> currentEnd = new CompletableFuture<>();
  private volatile boolean closed;

  public ReplyQueue(
      Supplier<ConnectionGroup> connections,
      BooleanSupplier messagingClosed,
      String prefix,
      Requests requests) {
    this.connections = connections;
    this.messagingClosed = messagingClosed;
    this.prefix = prefix;
    this.requests = requests;
  }

  /** Throws if the broker rejects the queue while {@code startup} lets the caller wait. */
  public void start(StartupWait startup) {
    Threads.start("floatvalve-rabbit-reply-queue", this::keepOpen);
    startup.await(started);
  }

  private boolean isClosed() {
    return closed || messagingClosed.getAsBoolean();
  }

  private void keepOpen() {
    int failures = 0;
    while (!isClosed()) {
      try {
        receiveUntilLost(connections.get().openChannel(TimedRequests.TIMEOUT));
        failures = 0;
      } catch (IOException | RuntimeException e) {
        report(
            BrokerErrors.commandFailure("open the reply queue '" + prefix + ".*'", e),
            failures++ == 0);
      }
      Threads.backOff(failures + 1);
    }
    requests.close();
  }

  private void report(BrokerException failure, boolean first) {
    requests.queueLost(String.valueOf(failure.getMessage()));
    if (failure.isRefusal() && started.completeExceptionally(failure)) {
      close();
    } else if (first && !isClosed()) {
      LOG.warn(
          "Requests wait for a reply queue: {}. Floatvalve keeps trying.", failure.getMessage());
    }
  }

  private void receiveUntilLost(OpenChannel opened) throws IOException {
    AmqpConnection connection = opened.connection();
    Channel channel = opened.channel();
    CompletableFuture<String> end = new CompletableFuture<>();
    currentEnd = end;
    connection.addListener(this); // a connection without listeners counts as unused
    try {
      connection.addShutdownListener(channel, signal -> end.complete(BrokerErrors.detail(signal)));
      String name = subscribe(connection, channel, end);
      if (!closed) {
        requests.queueReady(name);
        started.complete(null);
        requests.queueLost(end.join());
      }
    } finally {
      connection.removeListener(this);
      AmqpConnection.abort(channel);
    }
  }

  private String subscribe(
      AmqpConnection connection, Channel channel, CompletableFuture<String> end)
      throws IOException {
    String name = QueueDeclaration.temporary(prefix).declare(channel).getQueue();
    try {
      channel.basicConsume(
          name,
          true,
          (tag, reply) -> receive(reply),
          tag -> end.complete("the broker cancelled its consumer"));
      return name;
    } catch (IOException e) {
      // The broker does not delete an auto-delete queue that has never had a consumer.
      connection.onNewChannel(other -> other.queueDelete(name));
      throw e;
    }
  }

  private void receive(Delivery reply) {
    CompletableFuture<Message> open = requests.replyOf(reply.getProperties().getCorrelationId());
    if (open != null) {
      open.complete(MessageMapper.toMessage(reply.getProperties(), reply.getBody()));
    }
  }

  /** Returns at once. The broker deletes the queue when its channel has closed. */
  public void close() {
    closed = true;
    currentEnd.complete("the requester was closed");
  }
}
