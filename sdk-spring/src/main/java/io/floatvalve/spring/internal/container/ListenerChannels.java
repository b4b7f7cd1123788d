package io.floatvalve.spring.internal.container;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.lang.reflect.Method;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The channels of a listener on one connection of Spring. They bypass Spring's cache, which would
 * replace a lost channel unnoticed.
 *
 * <p>All replies share a channel, which keeps their order. Commands that the broker may answer by
 * closing the channel borrow another one, so that they harm no other call. So does the first reply
 * to each exchange, which may be missing.
 */
final class ListenerChannels {
  private static final int MAX_EXCHANGES = 1_000;

  private final Connection connection;
  private final Set<String> workingExchanges = ConcurrentHashMap.newKeySet();
  private final ConcurrentLinkedQueue<ConfirmChannel> idle = new ConcurrentLinkedQueue<>();
  private final Set<Channel> all = ConcurrentHashMap.newKeySet();
  private final ReentrantLock opening = new ReentrantLock();
  private @Nullable ConfirmChannel shared; // guarded by opening
  private volatile boolean closed;

  ListenerChannels(Connection connection) {
    this.connection = connection;
  }

  Channel open() throws IOException {
    Channel channel =
        connection
            .openChannel()
            .orElseThrow(() -> new IOException("Spring's connection has no free channel"));
    all.add(channel);
    channel.addShutdownListener(signal -> all.remove(channel));
    if (closed) {
      close();
    }
    return channel;
  }

  ConfirmChannel shared() throws IOException {
    opening.lock();
    try {
      if (shared == null || !shared.isOpen()) {
        workingExchanges.clear();
        shared = new ConfirmChannel(open());
      }
      return shared;
    } finally {
      opening.unlock();
    }
  }

  /** Like {@link ConfirmChannel#publish}. It waits only if the exchange has not worked yet. */
  CompletableFuture<@Nullable String> publish(Method method, Object[] arguments)
      throws IOException, InterruptedException, ExecutionException {
    ConfirmChannel common = shared();
    String exchange = Objects.toString(arguments[0], "");
    if (exchange.isEmpty() || workingExchanges.contains(exchange)) {
      return common.publish(method, arguments);
    }
    common.awaitOutcomes(); // so that it overtakes no earlier reply
    ConfirmChannel own = borrow();
    try {
      CompletableFuture<@Nullable String> failure = own.publish(method, arguments);
      if (failure.get() == null && workingExchanges.size() < MAX_EXCHANGES) {
        workingExchanges.add(exchange);
      }
      return failure;
    } finally {
      release(own);
    }
  }

  ConfirmChannel borrow() throws IOException {
    ConfirmChannel known = idle.poll();
    return known != null && known.isOpen() ? known : new ConfirmChannel(open());
  }

  void release(ConfirmChannel borrowed) {
    idle.add(borrowed);
  }

  /** Waits for the broker. */
  void close() {
    closed = true;
    for (Channel each : all) {
      try {
        each.abort();
      } catch (IOException | ShutdownSignalException e) {
        // The channel has closed with its connection.
      }
    }
  }
}
