package io.floatvalve.rabbitmq.internal.consume;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import io.floatvalve.internal.spi.CrashCounter;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.ConnectionGroup;
import io.floatvalve.rabbitmq.internal.connection.ConnectionGroup.Reservation;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the {@link CrashCounter}s of one consumer. A counter is a queue that is named after the
 * content of a message, such as {@code orders.crashes.1f3a9c07}, and its value is the number of
 * empty messages in it. Deleting the queue resets it. The counted message stays where it is, so it
 * keeps its place in the order.
 *
 * <p>Whoever raises a counter is its exclusive consumer. So other processes do not mistake a
 * running call for a crash, for example if they handle a message with the same content.
 * Thread-safe.
 *
 * <p>Operators can delete these queues at any time, which restarts the count.
 */
final class CrashQueues {
  private static final Logger LOG = LoggerFactory.getLogger(CrashQueues.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final int DELETE_ATTEMPTS = 100;

  /** The last two keep a policy from sending the empty messages to its dead-letter exchange. */
  private static final Map<String, Object> ARGUMENTS =
      Map.ofEntries(
          Map.entry("x-queue-type", "classic"),
          Map.entry("x-expires", Duration.ofDays(1).toMillis()),
          Map.entry("x-dead-letter-exchange", ""),
          Map.entry("x-dead-letter-routing-key", "floatvalve.nowhere"));

  private final ConnectionGroup connections;
  private final String source;
  private final Map<String, Counter> open = new ConcurrentHashMap<>();
  private final AtomicBoolean warned = new AtomicBoolean();

  CrashQueues(ConnectionGroup connections, String source) {
    this.connections = connections;
    this.source = source;
  }

  /** Returns null if a call for a message with the same content is being counted. */
  @Nullable CrashCounter raise(ReceivedMessage message, int ceiling) {
    String name = "%s.crashes.%08x".formatted(source, message.fingerprint().hashCode());
    Counter counter = new Counter(name, ceiling);
    if (open.putIfAbsent(name, counter) != null) {
      return null;
    }
    Threads.run("floatvalve-rabbit-crashes", counter::run);
    return counter;
  }

  /** Resets the counters of the running calls, and waits for the broker. */
  void resetAll(Duration timeout) {
    CompletableFuture.allOf(
            open.values().stream().map(Counter::reset).toArray(CompletableFuture<?>[]::new))
        .completeOnTimeout(
            null, Math.min(timeout.toNanos(), TIMEOUT.toNanos()), TimeUnit.NANOSECONDS)
        .join();
  }

  private final class Counter implements CrashCounter, AmqpConnection.ConnectionListener {
    private final String name;
    private final int ceiling;
    private final CompletableFuture<Integer> earlier = new CompletableFuture<>();
    private final CompletableFuture<Boolean> callEnded = new CompletableFuture<>();
    private final CompletableFuture<Boolean> done = new CompletableFuture<>();
    private final Reservation reservation = connections.reserve(1);
    private @Nullable Channel channel;
    private boolean raised;

    Counter(String name, int ceiling) {
      this.name = name;
      this.ceiling = ceiling;
    }

    @Override
    public CompletableFuture<Integer> earlierCrashes() {
      return earlier;
    }

    @Override
    public CompletableFuture<?> reset() {
      callEnded.complete(true);
      return done;
    }

    /** In an alarm, the broker does not respond, so neither the call nor closing waits for it. */
    @Override
    public void blocked(String reason) {
      earlier.completeExceptionally(new IOException("the broker blocks publishing: " + reason));
      done.complete(true);
    }

    private void run() {
      // SIGTERM is no crash, even if the application does not close its consumers.
      Thread hook = Threads.daemon(() -> resetAll(TIMEOUT));
      int crashes = 0;
      AmqpConnection watched = null;
      try {
        if (unlessExiting(() -> Runtime.getRuntime().addShutdownHook(hook))) {
          watched = reservation.connect(shared -> shared.get(TIMEOUT));
          watched.addListener(this);
          crashes = earlier.isDone() ? 0 : readAndRaise(watched.newChannel());
        }
        if (raised) {
          earlier.complete(crashes);
          callEnded.join();
        }
      } catch (IOException | InterruptedException | TimeoutException | RuntimeException e) {
        if (!earlier.isDone()) {
          warn(e);
        }
        earlier.completeExceptionally(e);
      } finally {
        close();
        if (watched != null) {
          watched.removeListener(this);
        }
        open.remove(name);
        earlier.complete(crashes);
        done.complete(true);
        boolean unused = unlessExiting(() -> Runtime.getRuntime().removeShutdownHook(hook));
      }
    }

    private int readAndRaise(Channel own)
        throws IOException, InterruptedException, TimeoutException {
      channel = own;
      AMQP.Queue.DeclareOk queue = own.queueDeclare(name, true, false, false, ARGUMENTS);
      if (queue.getConsumerCount() > 0) {
        return 0;
      }
      if (queue.getMessageCount() < ceiling) {
        own.basicConsume(name, false, "", false, true, null, new DefaultConsumer(own));
        raised = true;
        own.confirmSelect();
        own.basicPublish("", name, null, new byte[0]);
        own.waitForConfirms(TIMEOUT.toMillis());
      }
      return queue.getMessageCount();
    }

    /** Keeps trying to delete the queue, because a lost connection must not count as a crash. */
    private void close() {
      for (int i = 1; raised && i <= DELETE_ATTEMPTS && !connections.isClosed(); i++) {
        try {
          if (channel == null || !channel.isOpen()) {
            channel = reservation.connect(shared -> shared.get(TIMEOUT)).newChannel();
          }
          channel.queueDelete(name);
          raised = false;
        } catch (IOException | RuntimeException e) {
          Threads.backOff(i);
        }
      }
      if (channel != null) {
        AmqpConnection.abortAfterPendingRequests(channel);
      }
      reservation.close();
    }
  }

  private static boolean unlessExiting(Runnable changeOfHooks) {
    try {
      changeOfHooks.run();
      return true;
    } catch (IllegalStateException e) {
      return false;
    }
  }

  private void warn(Exception failure) {
    if (!connections.isClosed() && warned.compareAndSet(false, true)) {
      LOG.warn(
          "Queue '{}': messages were redelivered several times, and Floatvalve cannot check whether"
              + " one of them crashes the process. They are handled as usual. The check needs the"
              + " permissions configure and read on '{}.crashes.*'. Reason: {}",
          source,
          source,
          BrokerErrors.detail(failure));
    }
  }
}
