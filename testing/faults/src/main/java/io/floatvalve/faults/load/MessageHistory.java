package io.floatvalve.faults.load;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.faults.load.Timeline.Mark;
import io.floatvalve.faults.load.Timeline.Place;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The records of one message. Times are milliseconds since the start of the {@link Timeline}, or 0
 * if the event did not happen.
 *
 * @param outcome the outcome that the publisher has reported, or null
 * @param lastAttemptAt the end of the latest attempt to handle the message
 * @param failures how many attempts to handle the message have failed
 * @param successes how many attempts have succeeded
 * @param places the queues in which the test has found the message
 */
record MessageHistory(
    int message,
    @Nullable Kind outcome,
    int publishedAt,
    int outcomeAt,
    int firstAttemptAt,
    int lastAttemptAt,
    int failures,
    int successes,
    Set<Place> places,
    Set<Mark> marks) {
  boolean isConfirmed() {
    return outcome == Kind.CONFIRMED;
  }

  boolean isQueued() {
    return places.contains(Place.QUEUE);
  }

  boolean isDeadLetter() {
    return places.contains(Place.DEAD_LETTERS);
  }

  boolean has(Mark mark) {
    return marks.contains(mark);
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "message %d, published at %.3f s, %s at %.3f s, attempts from %.3f to %.3f s: %d failed, %d"
            + " succeeded; found in %s, observations: %s",
        message,
        publishedAt / 1e3,
        outcome,
        outcomeAt / 1e3,
        firstAttemptAt / 1e3,
        lastAttemptAt / 1e3,
        failures,
        successes,
        places,
        marks);
  }
}
