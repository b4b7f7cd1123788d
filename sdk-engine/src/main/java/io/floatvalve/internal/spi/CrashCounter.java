package io.floatvalve.internal.spi;

import java.util.concurrent.CompletableFuture;

/**
 * A number at the broker that says how many processes in a row have crashed while they handled one
 * message. It is raised before the call of the handler and reset after it, so only a crash leaves
 * it raised. No method blocks.
 */
public interface CrashCounter {
  /** Completes with the number of earlier crashes when the call may begin. */
  CompletableFuture<Integer> earlierCrashes();

  /** Resets the counter if this object has raised it. Completes when that is done or has failed. */
  CompletableFuture<?> reset();
}
