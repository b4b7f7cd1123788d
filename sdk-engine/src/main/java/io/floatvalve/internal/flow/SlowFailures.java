package io.floatvalve.internal.flow;

/**
 * Tells whether messages that have failed repeatedly should stay out of batches. A failed batch is
 * repeated message by message, so 100 retries that time out after 2 s would keep their handler from
 * new messages for over three minutes. So each gets a call of its own, as long as a batch of them
 * would need more than a second to fail.
 *
 * <p>Each success halves the expected time. In the example, they share batches again after eight
 * successes. Not thread-safe.
 */
public final class SlowFailures {
  private static final long SECOND = 1_000_000_000L;

  private long nanosPerFailure = SECOND; // after a restart, it is unknown

  /** Records how long a call has taken for each of its failed retries. */
  public void failed(long nanos) {
    nanosPerFailure = Math.max(nanos, nanosPerFailure / 2);
  }

  /** Records a call that has not thrown for a message that had failed repeatedly. */
  public void succeeded() {
    nanosPerFailure /= 2;
  }

  public boolean wouldHoldUp(int batchSize) {
    return nanosPerFailure > SECOND / batchSize;
  }
}
