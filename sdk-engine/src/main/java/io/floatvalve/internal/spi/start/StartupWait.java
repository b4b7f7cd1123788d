package io.floatvalve.internal.spi.start;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Lets an application start while its broker is unreachable. The first operation, such as opening a
 * publisher, waits up to 5 seconds for the broker. Until the broker answers, further operations
 * return immediately and continue in the background. All publishers, consumers and declarations of
 * one connection share this object. Thread-safe.
 */
public final class StartupWait {
  private final long limitNanos;
  private volatile boolean unreachable;

  public StartupWait() {
    this(Timeouts.DEFAULTS.startup());
  }

  public StartupWait(Duration limit) {
    limitNanos = limit.toNanos();
  }

  /** Must be called whenever the broker has answered. */
  public void brokerAnswered() {
    unreachable = false;
  }

  /**
   * Waits until an operation that runs in the background has succeeded.
   *
   * @param done a future that the operation completes when it has succeeded, or when the broker has
   *     rejected it. If this method stops waiting earlier, it completes the future itself
   * @return false if the broker was not reached in time. The operation continues in the background
   * @throws BrokerException if the broker rejected the operation
   */
  public boolean await(CompletableFuture<Void> done) {
    try {
      done.get(unreachable ? 0 : limitNanos, TimeUnit.NANOSECONDS);
      return true;
    } catch (TimeoutException e) {
      unreachable = true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException e) {
      throw refusal(e);
    }
    // If complete() returns false, the operation has just completed the future. Then return the
    // result of the operation.
    return !done.complete(null) && await(done);
  }

  private static BrokerException refusal(ExecutionException e) {
    return e.getCause() instanceof BrokerException refusal
        ? new BrokerException(refusal.kind(), String.valueOf(refusal.getMessage()), refusal)
        : new BrokerException(BrokerException.Kind.INVALID, String.valueOf(e.getCause()), e);
  }
}
