package io.floatvalve.internal.consume.limits;

import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Traits;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Applies the prefetch that the {@link PrefetchController} wants to the channel, together with the
 * limit on unacknowledged messages and the paused state. Each change of the two numbers goes to the
 * {@link LimitChangeLog}.
 *
 * <p>Any thread may ask for an update, but only one at a time calls the channel, and it does not
 * hold the consumer's lock. Changing the prefetch can be expensive at the broker. So a large
 * increase is applied at once, while a small increase or a large decrease waits for the adapter's
 * minimum interval, and a small decrease is skipped.
 */
final class PrefetchUpdater {
  /**
   * The arguments of {@link ReceiveLink#setPrefetch}, {@link ReceiveLink#limitUnacknowledged},
   * {@link ReceiveLink#setHandlerTime} and {@link ReceiveLink#setPaused}. The reasons are for the
   * log, and empty while debug is off.
   */
  record Wanted(
      ConsumerChannel channel,
      int prefetch,
      int polled,
      int limit,
      long handlerNanos,
      boolean paused,
      String prefetchReason,
      String limitReason) {}

  private final LimitChangeLog log;
  private final Supplier<@Nullable Wanted> source;
  private final Consumer<Throwable> onFailure;
  private final AtomicInteger pendingCalls = new AtomicInteger();
  private @Nullable Wanted applied;
  private int appliedPrefetch; // can lag behind the wanted one
  private long changedNanos;

  PrefetchUpdater(
      LimitChangeLog log, Supplier<@Nullable Wanted> source, Consumer<Throwable> onFailure) {
    this.log = log;
    this.source = source;
    this.onFailure = onFailure;
  }

  void update() {
    if (pendingCalls.getAndIncrement() != 0) {
      return; // another thread runs the loop below, and repeats it for this call
    }
    int calls = 1;
    do {
      try {
        Wanted wanted = source.get();
        if (wanted != null && !wanted.channel.isLost()) {
          apply(wanted);
        }
      } catch (Throwable e) { // such as an OutOfMemoryError of an adapter
        applied = null; // the next call sets all values again
        onFailure.accept(e);
      }
      calls = pendingCalls.addAndGet(-calls);
    } while (calls != 0);
  }

  private void apply(Wanted wanted) {
    Wanted before = applied != null && applied.channel == wanted.channel ? applied : null;
    ReceiveLink link = wanted.channel.link();
    int limit = before == null ? Integer.MAX_VALUE : before.limit;
    if (wanted.limit != limit) {
      link.limitUnacknowledged(wanted.limit);
      log.changed("unacknowledged limit", limit, wanted.limit, wanted.limitReason);
    }
    if (wanted.handlerNanos != (before == null ? 0 : before.handlerNanos)) {
      link.setHandlerTime(Duration.ofNanos(wanted.handlerNanos));
    }
    if (before == null || wanted.paused != before.paused) {
      link.setPaused(wanted.paused);
    }
    long now = System.nanoTime();
    int prefetch = before == null ? 0 : appliedPrefetch;
    boolean changes = isWorthAChange(link.traits(), prefetch, wanted.prefetch, now);
    if (changes) {
      log.changed("prefetch", prefetch, wanted.prefetch, wanted.prefetchReason);
      prefetch = wanted.prefetch;
      changedNanos = now;
    }
    if (changes || before == null || wanted.polled != before.polled) {
      link.setPrefetch(prefetch, wanted.polled);
    }
    applied = wanted;
    appliedPrefetch = prefetch;
  }

  /** Handlers wait for a higher prefetch, so only a lower or slightly higher one is delayed. */
  private boolean isWorthAChange(Traits traits, int from, int to, long now) {
    boolean large = Math.abs(to - from) >= traits.resizeBy() * from;
    boolean due = now - changedNanos >= traits.resizeEvery().toNanos();
    return to > from ? large || due : to < from && large && due;
  }
}
