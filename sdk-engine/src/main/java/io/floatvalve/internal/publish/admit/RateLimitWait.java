package io.floatvalve.internal.publish.admit;

import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.rate.RateLimits;
import java.util.concurrent.TimeUnit;

/**
 * Makes the first message of the send queue wait for the application's rate limits, and remembers
 * that it does. No thread sleeps meanwhile: the timer ends the wait, and sending continues. Guarded
 * by the publisher's lock.
 */
public final class RateLimitWait {
  private static final long RECENTLY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final PublisherContext context;
  private final PublisherLock lock;
  private final RateLimits limits;
  private final Runnable endWait = this::endWait;
  private boolean waiting;
  private long beganNanos = System.nanoTime() - RECENTLY_NANOS; // of the last wait

  public RateLimitWait(PublisherContext context, RateLimits limits) {
    this.context = context;
    this.lock = context.lock();
    this.limits = limits;
  }

  /** Returns whether a rate limit delays the next message now. */
  public boolean isWaiting() {
    assert lock.isHeld();
    return waiting;
  }

  /** Returns whether a wait has begun in the last 100 ms. */
  public boolean beganRecently(long now) {
    return now - beganNanos < RECENTLY_NANOS;
  }

  /** Returns whether a message waits for a rate limit, or had to in the last 100 ms. */
  boolean isRateLimited() {
    return isWaiting() || beganRecently(System.nanoTime());
  }

  /** Uses up the message's part of the limits. If it must wait for that, returns false. */
  public boolean tryAdmit(PublisherChannel current, PendingPublish next) {
    if (next.partition() == PendingPublish.NO_PARTITION && limits.dependOnPartition()) {
      next.setPartition(current.link().partition(next.message()));
    }
    long now = System.nanoTime();
    String partition =
        limits.dependOnPartition()
            ? context.settings().address().name() + '#' + next.partition()
            : "";
    long wait = limits.nanosUntilAdmitted(next, next.payloadBytes(), partition, now);
    if (wait == 0) {
      return true;
    }
    waiting = true;
    beganNanos = now;
    context.threads().runOnTimer(wait, endWait);
    context.throttling().countRateLimitWait(now, wait);
    return false;
  }

  /** Continues to send after a wait for a rate limit. Called by the timer, without the lock. */
  private void endWait() {
    lock.lock();
    try {
      waiting = false;
    } finally {
      lock.unlock(); // begins a run if a message can be sent
    }
  }
}
