package io.floatvalve.spring.internal.container;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import io.floatvalve.internal.base.Daemons;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Finds out when the broker has read all that was written to a connection. The broker reads a
 * socket in order, so the response to a later command proves that. One command is on its way at a
 * time, and all who ask meanwhile share the next one. Thread-safe.
 */
final class RoundTrips {
  /** It needs no permission, and has no effect on a channel without consumers. */
  private static final AMQP.Basic.Qos QUESTION = new AMQP.Basic.Qos.Builder().build();

  private final Channel channel;
  private final Executor thread;
  private List<CompletableFuture<Boolean>> waiting = new ArrayList<>(); // guarded by this
  private volatile boolean failed;

  /** {@code thread} must run one task at a time. */
  RoundTrips(Channel channel, Executor thread) {
    this.channel = channel;
    this.thread = thread;
    channel.addShutdownListener(signal -> failed = true); // the client may recover the channel
  }

  /** Returns an executor for the constructor. Its thread ends when it is idle. */
  static Executor newThread() {
    return new ThreadPoolExecutor(
        0,
        1,
        5,
        TimeUnit.SECONDS,
        new LinkedBlockingQueue<>(),
        Daemons.factory("floatvalve-round-trips"));
  }

  /** Once this has returned false, it always does. */
  boolean isOpen() {
    return !failed && channel.getConnection().isOpen();
  }

  /** The results come in the order of the calls. False means that the connection is lost. */
  synchronized CompletableFuture<Boolean> next() {
    if (waiting.isEmpty()) {
      thread.execute(this::run);
    }
    CompletableFuture<Boolean> result = new CompletableFuture<>();
    waiting.add(result);
    return result;
  }

  private void run() {
    List<CompletableFuture<Boolean>> covered;
    synchronized (this) {
      covered = waiting;
      waiting = new ArrayList<>();
    }
    boolean responded = isOpen() && ask();
    if (!responded) {
      failed = true;
    }
    covered.forEach(each -> each.complete(responded));
  }

  /** Waits for as long as the connection lives, because an alarm can outlast any timeout. */
  private boolean ask() {
    try {
      Future<?> response = channel.asyncCompletableRpc(QUESTION);
      while (isOpen()) {
        try {
          response.get(1, TimeUnit.SECONDS);
          return true;
        } catch (TimeoutException e) {
          // The client may not notify every channel of a lost connection, so look again.
        }
      }
      return false;
    } catch (IOException | ExecutionException | InterruptedException | RuntimeException e) {
      return false;
    }
  }
}
