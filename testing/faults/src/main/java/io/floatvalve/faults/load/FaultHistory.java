package io.floatvalve.faults.load;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * The faults that happened during a {@link LoadEpisode}. {@link MessageRules} uses them to decide
 * whether a message may be repeated or deleted. Times are milliseconds since the start of the
 * {@link Timeline}.
 */
final class FaultHistory {
  /** A fault that happened, and the times at which it began and ended. */
  record Occurrence(Fault fault, int from, int to) {
    private boolean overlaps(int first, int last) {
      return from <= last && first <= to;
    }

    @Override
    public String toString() {
      return String.format(Locale.ROOT, "%s (%.1f to %.1f s)", fault.name(), from / 1e3, to / 1e3);
    }
  }

  /**
   * A reset of the cursor of Pulsar's subscription. The broker must then redeliver the messages
   * that were published after {@code position}.
   */
  private record Reset(int position, int at) {}

  /**
   * The deletion of the retry queue or the dead-letter queue. The broker may have deleted a message
   * with the queue if the message failed between {@code from} and {@code to}.
   */
  private record Deletion(boolean deadLetters, int from, int to) {}

  /** The client detects a lost connection within this time after the fault. */
  private static final int DETECTION_MILLIS = 2_000;

  /**
   * After a failed attempt, the SDK copies the message to the retry queue or the dead-letter queue.
   * The copy arrives within this time.
   */
  private static final int COPY_MILLIS = 50;

  /**
   * The broker can receive an acknowledgement this long after the handler has ended. If the cursor
   * is reset meanwhile, no redelivery is required.
   */
  private static final int ACK_MILLIS = 1_000;

  /**
   * Replaces {@link #ACK_MILLIS} for failed messages. The SDK acknowledges them only after the
   * broker has stored a copy, and the broker may first have to create the topic for the copy.
   */
  private static final int ACK_AFTER_COPY_MILLIS = 5_000;

  private final List<Occurrence> occurrences = new ArrayList<>();
  private final List<Reset> resets = new ArrayList<>();
  private final List<Deletion> deletions = new ArrayList<>();

  synchronized void recordFault(Occurrence occurrence) {
    occurrences.add(occurrence);
  }

  synchronized void recordCursorReset(int position, int at) {
    resets.add(new Reset(position, at));
  }

  synchronized void recordQueueDeletion(boolean deadLetters, int from, int to) {
    deletions.add(new Deletion(deadLetters, from - COPY_MILLIS, to));
  }

  synchronized List<Occurrence> affecting(MessageHistory history) {
    int last = Math.max(history.lastAttemptAt(), history.outcomeAt()) + DETECTION_MILLIS;
    return occurrences.stream()
        .filter(each -> each.overlaps(history.publishedAt() - DETECTION_MILLIS, last))
        .toList();
  }

  /**
   * Returns whether a fault may have caused the message to be sent or delivered twice. The fault
   * can precede the first attempt if the consumer had prefetched the message.
   */
  synchronized boolean mayHaveRepeated(MessageHistory history) {
    return mayHaveBeenSentTwice(history)
        || mayHaveRedelivered(
            history.publishedAt(),
            history.isQueued() ? Integer.MAX_VALUE : history.lastAttemptAt());
  }

  /** Returns whether the publisher may have sent the message twice. */
  synchronized boolean mayHaveBeenSentTwice(MessageHistory history) {
    return mayHaveRedelivered(history.publishedAt(), history.outcomeAt());
  }

  /** Unlike {@link #mayHaveBeenSentTwice}, this includes the faults that only cause nacks. */
  synchronized boolean wasUnconfirmedInAFault(MessageHistory history) {
    return occurrences.stream()
        .anyMatch(
            each -> each.overlaps(history.publishedAt() - DETECTION_MILLIS, history.outcomeAt()));
  }

  private boolean mayHaveRedelivered(int from, int to) {
    return occurrences.stream()
        .anyMatch(each -> each.fault().redelivers() && each.overlaps(from - DETECTION_MILLIS, to));
  }

  /**
   * Returns whether the broker may have deleted a failed message together with the queue to which
   * the SDK copied it.
   *
   * @param failedAt when the last attempt to handle the message failed
   * @param deadLetters true for the dead-letter queue, false for the retry queue
   */
  synchronized boolean mayHaveDeleted(int failedAt, boolean deadLetters) {
    return deletions.stream()
        .anyMatch(
            each ->
                each.deadLetters() == deadLetters
                    && each.from() <= failedAt
                    && failedAt <= each.to());
  }

  /**
   * Returns whether a message was not handled again, although a reset of the cursor required it.
   */
  synchronized boolean wasSkipped(MessageHistory history) {
    boolean copied = history.isDeadLetter() || history.failures() > 0;
    int ackMillis = copied ? ACK_AFTER_COPY_MILLIS : ACK_MILLIS;
    return resets.stream()
            .anyMatch(
                reset ->
                    history.publishedAt() > reset.position()
                        && history.outcomeAt() < reset.at()
                        && history.lastAttemptAt() < reset.at() - ackMillis)
        && !mayBeAcknowledgedLate(history.lastAttemptAt());
  }

  /**
   * Returns whether the connection may have been lost before the broker received the
   * acknowledgement. The consumer then receives the message again, and acknowledges it without
   * calling the handler.
   */
  private boolean mayBeAcknowledgedLate(int handledAt) {
    return occurrences.stream()
        .anyMatch(
            each ->
                each.fault().redelivers()
                    && each.overlaps(handledAt - DETECTION_MILLIS, handledAt + ACK_MILLIS));
  }
}
