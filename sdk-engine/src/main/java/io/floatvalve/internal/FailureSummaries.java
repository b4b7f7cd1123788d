package io.floatvalve.internal;

import io.floatvalve.Event;
import io.floatvalve.internal.event.Events;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the log short while many messages fail. Of each kind of failure, the first is logged with
 * its stack trace, and the others as one summary every 10 seconds. Not thread-safe.
 */
final class FailureSummaries {
  static final long PERIOD_NANOS = 10_000_000_000L;
  private static final int MAX_KINDS = 1_000;
  private static final Set<Event.Type> TYPES =
      Set.of(Event.Type.HANDLER_FAILED, Event.Type.DEAD_LETTERED, Event.Type.DISCARDED);

  private record Kind(Event.Type type, String source, @Nullable String exception) {}

  private record Repeats(long count, Event last) {}

  private final Map<Kind, Repeats> kinds = new LinkedHashMap<>();

  /** Returns what to log now for an event, or null if it is left to a summary. */
  @Nullable Event add(Event event) {
    Throwable cause = event.cause();
    if (!TYPES.contains(event.type()) || kinds.size() >= MAX_KINDS) {
      return event;
    }
    Kind kind =
        new Kind(event.type(), event.source(), cause == null ? null : cause.getClass().getName());
    Repeats before = kinds.putIfAbsent(kind, new Repeats(0, event));
    if (before == null) {
      return event;
    }
    if (event.type() == Event.Type.DISCARDED) {
      // This line is all that remains of the message.
      return new Event(
          event.time(), event.level(), event.type(), event.source(), event.text(), null);
    }
    kinds.put(kind, new Repeats(before.count + 1, event));
    return null;
  }

  boolean isEmpty() {
    return kinds.isEmpty();
  }

  /** Returns the summaries of a period. A kind that was not repeated in it is forgotten. */
  List<Event> endPeriod() {
    kinds.values().removeIf(each -> each.count == 0);
    List<Event> summaries = new ArrayList<>();
    kinds.replaceAll(
        (kind, repeats) -> {
          summaries.add(
              Events.of(
                  kind.type,
                  kind.source,
                  repeats.count
                      + (repeats.count == 1 ? " more failure" : " more failures")
                      + (kind.exception == null ? "" : " with " + kind.exception)
                      + "; the last: "
                      + repeats.last.text()));
          return new Repeats(0, repeats.last);
        });
    return summaries;
  }
}
