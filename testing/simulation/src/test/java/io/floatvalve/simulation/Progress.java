package io.floatvalve.simulation;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Requires that 95 % of the good messages are served within 5 seconds. It judges each minute by
 * itself. In light traffic, it joins minutes until they have 100 messages.
 */
final class Progress {
  private static final double IN_TIME = 5;
  private static final double REQUIRED_SHARE = 0.95;
  private static final double PERIOD = 60;
  private static final int PERIOD_MESSAGES = 100;

  private static final class Period {
    final double start = Time.now();
    int messages;
    int inTime;
  }

  private record Expected(Period period, double deadline) {}

  private final List<Period> periods = new ArrayList<>();
  private final Map<Integer, Expected> expected = new HashMap<>();

  /** Records that a good message is stored now, which a limit may delay by some seconds. */
  void expect(int number, double allowedDelay) {
    Period period = periods.isEmpty() ? null : periods.get(periods.size() - 1);
    if (period == null
        || (period.messages >= PERIOD_MESSAGES && Time.now() - period.start >= PERIOD)) {
      period = new Period();
      periods.add(period);
    }
    period.messages++;
    expected.put(number, new Expected(period, Time.now() + IN_TIME + allowedDelay));
  }

  /** Records that a message was handled or has started, whichever the night requires. */
  void served(int number) {
    Expected message = expected.remove(number);
    if (message != null && Time.now() <= message.deadline) {
      message.period.inTime++;
    }
  }

  boolean isEmpty() {
    return periods.isEmpty();
  }

  /** Describes the first period with too many late messages. Those still waiting count as late. */
  Optional<String> violation() {
    return periods.stream()
        .filter(each -> each.inTime < REQUIRED_SHARE * each.messages)
        .findFirst()
        .map(
            each ->
                "from minute %.0f on, only %d of %d good messages were in time"
                    .formatted(each.start / 60, each.inTime, each.messages));
  }
}
