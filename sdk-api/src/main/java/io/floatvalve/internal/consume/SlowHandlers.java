package io.floatvalve.internal.consume;

import io.floatvalve.Event;
import io.floatvalve.internal.health.TextFormat;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Reports handlers that have been running for longer than {@code handlerWarning}. */
final class SlowHandlers {
  private final ConsumerEngine engine;
  private final long warningNanos;
  private long checkedNanos = System.nanoTime();

  SlowHandlers(ConsumerEngine engine, Duration handlerWarning) {
    this.engine = engine;
    this.warningNanos = handlerWarning.toNanos();
  }

  /**
   * Reports each slow handler once, and again whenever its running time has doubled. Called by the
   * timer.
   */
  void reportSlowHandlers(long now) {
    List<String> slow = new ArrayList<>(0);
    engine.lock.lock();
    try {
      for (InboundDelivery d = engine.unsettled().oldest(); d != null; d = d.next()) {
        long age = now - d.startedNanos();
        if (d.inHandler() && warningStep(age) > warningStep(checkedNanos - d.startedNanos())) {
          slow.add(describe(d, age));
        }
      }
    } finally {
      engine.lock.unlock();
    }
    checkedNanos = now;
    slow.forEach(text -> engine.report(Event.Type.HANDLER_SLOW, text, null));
  }

  private long warningStep(long age) {
    return Long.highestOneBit(Math.max(0, age) / warningNanos);
  }

  private static String describe(InboundDelivery d, long age) {
    Thread thread = d.thread();
    return d.received.describe()
        + " has been in its handler for "
        + TextFormat.time(Duration.ofNanos(age))
        + (thread == null
            ? "; its CompletionStage is not complete"
            : "; a thread dump shows what thread " + thread.getName() + " waits for");
  }
}
