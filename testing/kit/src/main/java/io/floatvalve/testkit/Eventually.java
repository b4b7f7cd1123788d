package io.floatvalve.testkit;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionEvaluationListener;
import org.awaitility.core.ConditionFactory;
import org.awaitility.core.EvaluatedCondition;
import org.awaitility.core.TimeoutEvent;

/** The way in which a test waits for something to happen. */
public final class Eventually {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final long LONGEST_INTERVAL_MILLIS = 100;

  private Eventually() {}

  /**
   * Begins a wait of at most a minute, as in {@code eventually().until(() -> handled.size() == 3)}.
   * The condition is checked at once, and then at growing intervals of up to 100 ms. If it stays
   * false, the failure contains the test's {@link FailureReport} as it was at that moment.
   */
  public static ConditionFactory eventually() {
    return Awaitility.await()
        .atMost(LIMIT)
        .pollDelay(Duration.ZERO)
        .pollInterval(
            (polls, previous) -> Duration.ofMillis(Math.min(10L * polls, LONGEST_INTERVAL_MILLIS)))
        // Awaitility would also catch those of other tests. FailureReport knows whose they are.
        .dontCatchUncaughtExceptions()
        .conditionEvaluationListener(new ReportAtTimeout());
  }

  private static final class ReportAtTimeout implements ConditionEvaluationListener<Object> {
    @Override
    public void conditionEvaluated(EvaluatedCondition<Object> condition) {}

    @Override
    public void onTimeout(TimeoutEvent timeout) {
      FailureReport.writeNow();
    }
  }
}
