package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.Channel;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.deadletter.ConfirmedBatch.Copy;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Gives each {@link ConfirmedBatch} of a reader a new channel, because a quorum queue that was full
 * nacks the messages of an old channel until a fifth of the queue is free. Replacing a channel
 * takes three round trips, which pass while the batch before is published and acknowledged. Used by
 * one thread.
 */
final class ConfirmChannels {
  private final AmqpConnection connection;
  private @Nullable Channel used;
  private @Nullable CompletableFuture<Channel> next;

  ConfirmChannels(AmqpConnection connection) {
    this.connection = connection;
  }

  /** Returns the result of {@link ConfirmedBatch#send}. */
  Map<Long, String> send(List<Copy> copies) throws IOException {
    if (copies.isEmpty()) {
      return Map.of();
    }
    CompletableFuture<Channel> prepared = next;
    next = null;
    Channel channel = prepared == null ? open() : Threads.resultOf(prepared);
    Channel previous = used;
    used = channel;
    next =
        Threads.meanwhile(
            () -> {
              if (previous != null) {
                AmqpConnection.abort(previous);
              }
              return open();
            });
    return ConfirmedBatch.send(connection, channel, copies);
  }

  private Channel open() throws IOException {
    return AmqpConnection.closeIfFailing(
        connection.newChannel(),
        channel -> {
          channel.confirmSelect();
          return channel;
        });
  }

  /** Does not wait. */
  void close() {
    if (used != null) {
      closeInBackground(used);
      used = null;
    }
    if (next != null) {
      var unused = next.thenAccept(ConfirmChannels::closeInBackground);
      next = null;
    }
  }

  private static void closeInBackground(Channel channel) {
    Threads.run("floatvalve-rabbit-close", () -> AmqpConnection.abort(channel));
  }
}
