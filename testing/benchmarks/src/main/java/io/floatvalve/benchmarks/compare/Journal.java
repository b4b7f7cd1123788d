package io.floatvalve.benchmarks.compare;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.floatvalve.benchmarks.library.Consuming;
import java.io.IOException;
import java.nio.LongBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/**
 * What the processes of one run have done. It is a file that is mapped into memory, so it survives
 * a kill, and recording needs no system call. Thread-safe, but only one process may write at a
 * time.
 */
final class Journal {
  enum Outcome {
    NOT_PUBLISHED,
    PENDING,
    CONFIRMED,
    NOT_CONFIRMED,
    /** It was still pending when its process ended. */
    NEVER_REPORTED
  }

  private static final Outcome[] OUTCOMES = Outcome.values();

  // The positions of the values of the whole run.
  private static final int START_TIME = 0;
  private static final int HANDLED_MESSAGES = 1;
  private static final int FIGURES = 2;
  private static final int MESSAGES = FIGURES + Figure.values().length;

  // The positions of the values within a message.
  private static final int OUTCOME = 0;
  private static final int END_MILLIS = 1;
  private static final int RANK = 2;
  private static final int TIMES_HANDLED = 3;
  private static final int HAS_FAILED = 4;
  private static final int VALUES_PER_MESSAGE = 5;

  private final Row row;
  private final LongBuffer values;
  private int firstUnfinished;

  Journal(Row row, Path file) throws IOException {
    this.row = row;
    try (FileChannel channel = FileChannel.open(file, CREATE, READ, WRITE)) {
      long bytes = (long) position(row.messages, 0) * Long.BYTES;
      values = channel.map(FileChannel.MapMode.READ_WRITE, 0, bytes).asLongBuffer();
    }
  }

  private static int position(int number, int value) {
    return MESSAGES + number * VALUES_PER_MESSAGE + value;
  }

  synchronized void startClock() {
    values.put(START_TIME, System.currentTimeMillis());
  }

  /** Returns the time since {@link #startClock}. */
  int millis() {
    return (int) (System.currentTimeMillis() - values.get(START_TIME));
  }

  synchronized void recordPublishing(int number) {
    setOutcome(number, Outcome.PENDING);
  }

  synchronized void recordOutcome(int number, boolean isConfirmed, int millis) {
    setOutcome(number, isConfirmed ? Outcome.CONFIRMED : Outcome.NOT_CONFIRMED);
    values.put(position(number, END_MILLIS), Math.max(endMillis(number), millis));
  }

  synchronized void replacePendingOutcomes(Outcome outcome) {
    for (int number = 0; number < row.messages; number++) {
      if (outcome(number) == Outcome.PENDING) {
        setOutcome(number, outcome);
      }
    }
  }

  @SuppressWarnings("EnumOrdinal") // All processes of a run have the same classes.
  private void setOutcome(int number, Outcome outcome) {
    values.put(position(number, OUTCOME), outcome.ordinal());
  }

  synchronized Outcome outcome(int number) {
    return row.publishing == Row.Publishing.BACKLOG
        ? Outcome.CONFIRMED
        : OUTCOMES[(int) values.get(position(number, OUTCOME))];
  }

  /** The count is written last, so that a kill leaves no message half recorded. */
  synchronized void recordHandled(int number, int millis) {
    if (timesHandled(number) == 0) {
      increase(HANDLED_MESSAGES, 1);
      values.put(position(number, RANK), values.get(HANDLED_MESSAGES));
      values.put(position(number, END_MILLIS), millis);
    }
    increase(position(number, TIMES_HANDLED), 1);
  }

  /** Returns true only the first time for each message. */
  synchronized boolean recordFailure(int number) {
    boolean isFirst = values.get(position(number, HAS_FAILED)) == 0;
    values.put(position(number, HAS_FAILED), 1);
    return isFirst;
  }

  synchronized long timesHandled(int number) {
    return values.get(position(number, TIMES_HANDLED));
  }

  /** Returns 1 for the message that was handled first, 2 for the next one, and so on. */
  synchronized long rank(int number) {
    return values.get(position(number, RANK));
  }

  synchronized int endMillis(int number) {
    return (int) values.get(position(number, END_MILLIS));
  }

  synchronized boolean isHalfHandled() {
    return values.get(HANDLED_MESSAGES) >= row.messages / 2;
  }

  synchronized boolean isFinished(int number) {
    return switch (outcome(number)) {
      case NOT_PUBLISHED, PENDING -> false;
      case CONFIRMED -> row.consuming == Consuming.NONE || timesHandled(number) > 0;
      case NOT_CONFIRMED, NEVER_REPORTED -> true;
    };
  }

  synchronized boolean isComplete() {
    while (firstUnfinished < row.messages && isFinished(firstUnfinished)) {
      firstUnfinished++;
    }
    return firstUnfinished == row.messages;
  }

  synchronized void add(Figure figure, long value) {
    increase(positionOf(figure), value);
  }

  synchronized void keepHighest(Figure figure, long value) {
    values.put(positionOf(figure), Math.max(figure(figure), value));
  }

  synchronized long figure(Figure figure) {
    return values.get(positionOf(figure));
  }

  @SuppressWarnings("EnumOrdinal") // All processes of a run have the same classes.
  private static int positionOf(Figure figure) {
    return FIGURES + figure.ordinal();
  }

  private void increase(int position, long amount) {
    values.put(position, values.get(position) + amount);
  }
}
