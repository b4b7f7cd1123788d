package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.flow.RoundTrip;
import io.floatvalve.internal.spi.Observation;
import io.floatvalve.internal.spi.ReceiveLink;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Measures the {@link RoundTrip} of one connection, with one request at a time. Nothing waits for
 * the response. After {@link #start}, only the timer uses this object, except for {@link #nanos}.
 */
public final class RoundTripMeter {
  private final RoundTrip roundTrip = new RoundTrip(System.nanoTime());
  private @Nullable CompletableFuture<Duration> request;
  private volatile long nanos;

  /** Returns a meter that starts again, and reports this one's estimate until it has its own. */
  RoundTripMeter restarted() {
    RoundTripMeter next = new RoundTripMeter();
    next.nanos = nanos;
    return next;
  }

  /** Must be called before the channel asks for messages, so that none delays the response. */
  void start(ReceiveLink link) {
    request = link.measureRoundTrip();
  }

  /** Records a response that has arrived, and sends the next request if it is due. */
  public void tick(long now, ReceiveLink link, Observation observation) {
    if (request != null && request.isDone()) {
      Duration lowest = link.lowestRoundTrip();
      if (lowest != null) {
        roundTrip.lowerTo(lowest.toNanos());
      }
      record(request, now, observation.received());
      request = null;
    }
    if (request == null && roundTrip.isDue(now, observation.received(), observation.prefetch())) {
      request = link.measureRoundTrip();
    }
  }

  private void record(CompletableFuture<Duration> done, long now, long received) {
    if (done.isCompletedExceptionally()) {
      roundTrip.failed(now, received);
    } else {
      roundTrip.measured(now, received, done.join().toNanos());
      if (roundTrip.nanos() > 0) {
        nanos = roundTrip.nanos();
      }
    }
  }

  /** See {@link RoundTrip#nanos}. */
  public long nanos() {
    return nanos;
  }

  /** See {@link RoundTrip#lastNanos}. */
  public long lastNanos() {
    return roundTrip.lastNanos();
  }
}
