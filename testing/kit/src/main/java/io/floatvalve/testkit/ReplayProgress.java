package io.floatvalve.testkit;

import io.floatvalve.DeadLetters;

/** Counts how many dead letters a replay has read, but not yet reported as replayed. */
public final class ReplayProgress implements DeadLetters.Listener {
  private int pending;
  private int mostPending;

  /** Returns a selection that reports to this object. */
  public DeadLetters watch(DeadLetters letters) {
    return letters
        .listener(this)
        .filter(
            each -> {
              mostPending = Math.max(mostPending, ++pending);
              return true;
            });
  }

  @Override
  public void replayed(String destination) {
    pending--;
  }

  /** Returns the highest count so far. */
  public int mostPending() {
    return mostPending;
  }
}
