package io.floatvalve.benchmarks.broker;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Publishes with amqp-client and asynchronous confirms. Thread-safe. */
public final class ConfirmingChannel {
  private final NavigableMap<Long, CompletableFuture<Boolean>> open = new ConcurrentSkipListMap<>();
  private final Channel channel;
  private final String queue;

  public ConfirmingChannel(Connection connection, String queue) throws IOException {
    this.queue = queue;
    channel = connection.createChannel();
    channel.confirmSelect();
    channel.addConfirmListener(
        (tag, multiple) -> complete(multiple ? 0 : tag, tag, true),
        (tag, multiple) -> complete(multiple ? 0 : tag, tag, false));
    channel.addShutdownListener(cause -> complete(0, Long.MAX_VALUE, false));
  }

  static AMQP.BasicProperties persistent(@Nullable String key) {
    var properties = new AMQP.BasicProperties.Builder().deliveryMode(2);
    if (key != null) {
      properties.headers(Map.of("x-floatvalve-key", key));
    }
    return properties.build();
  }

  /** The future says whether the message was confirmed. */
  public synchronized CompletableFuture<Boolean> publish(@Nullable String key, byte[] payload) {
    CompletableFuture<Boolean> outcome = new CompletableFuture<>();
    long tag = channel.getNextPublishSeqNo();
    open.put(tag, outcome);
    try {
      channel.basicPublish("", queue, persistent(key), payload);
    } catch (IOException | ShutdownSignalException e) {
      complete(tag, tag, false);
    }
    return outcome;
  }

  /** Waits until all messages have an outcome, but no longer than this. */
  public void flush(int seconds) {
    CompletableFuture.allOf(open.values().toArray(CompletableFuture<?>[]::new))
        .completeOnTimeout(null, seconds, TimeUnit.SECONDS)
        .join();
  }

  private void complete(long first, long last, boolean confirmed) {
    var answered = open.subMap(first, true, last, true);
    for (var each = answered.pollFirstEntry(); each != null; each = answered.pollFirstEntry()) {
      each.getValue().complete(confirmed);
    }
  }
}
