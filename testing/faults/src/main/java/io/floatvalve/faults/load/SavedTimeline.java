package io.floatvalve.faults.load;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.floatvalve.PublishOutcome;
import io.floatvalve.faults.ledger.Ledger;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A timeline that is also saved in a file. Each method returns only after it has written a line to
 * the file. If the process is killed, the next process reads the file and continues.
 */
final class SavedTimeline extends Timeline {
  private enum Entry {
    PUBLISHED,
    OUTCOME,
    STARTED,
    ENDED,
    MARKED,
    CONNECTED,
    PROCESS_ENDED
  }

  /** Returns the system time, or the time of the line that is being read from the file. */
  private static final class Clock implements LongSupplier {
    private long millis; // 0 for the system time

    @Override
    public long getAsLong() {
      return TimeUnit.MILLISECONDS.toNanos(millis == 0 ? System.currentTimeMillis() : millis);
    }
  }

  private @Nullable FileOutputStream out;

  /**
   * Reads the records of earlier processes if the file exists. New records are added to the file.
   *
   * @param startMillis the start time of the first process, from {@link System#currentTimeMillis}
   */
  static SavedTimeline open(
      Path file, long startMillis, int messages, EpisodeSettings settings, Ledger ledger)
      throws IOException {
    Clock clock = new Clock();
    clock.millis = startMillis;
    SavedTimeline timeline = new SavedTimeline(messages, settings, ledger, clock);
    boolean continued = Files.exists(file);
    if (continued) {
      for (String line : Files.readAllLines(file)) {
        String[] fields = line.split(" ", -1);
        clock.millis = startMillis + Integer.parseInt(fields[0]) - 1;
        timeline.restoreLine(Entry.valueOf(fields[1]), fields);
      }
    }
    clock.millis = 0;
    timeline.out = new FileOutputStream(file.toFile(), true);
    if (continued) {
      timeline.recordProcessEnd();
    }
    return timeline;
  }

  private SavedTimeline(int messages, EpisodeSettings settings, Ledger ledger, Clock clock) {
    super(messages, settings, ledger, clock);
  }

  private void restoreLine(Entry entry, String... fields) {
    int message = fields.length == 2 ? 0 : Integer.parseInt(fields[2]);
    switch (entry) {
      case PUBLISHED -> recordPublished(message);
      case OUTCOME -> recordOutcome(message, PublishOutcome.Kind.valueOf(fields[3]));
      case STARTED ->
          recordAttemptStart(message, Integer.parseInt(fields[3]), Integer.parseInt(fields[4]));
      case ENDED -> recordAttemptEnd(message, End.valueOf(fields[3]), Integer.parseInt(fields[4]));
      case MARKED -> setMark(message, Mark.valueOf(fields[3]));
      case CONNECTED -> recordReconnect();
      case PROCESS_ENDED -> recordProcessEnd();
    }
  }

  private void saveLine(Entry entry, Object... fields) {
    if (out == null) {
      return; // The record has just been read from the file.
    }
    StringBuilder line = new StringBuilder().append(now()).append(' ').append(entry);
    for (Object each : fields) {
      line.append(' ').append(each);
    }
    try {
      out.write(line.append('\n').toString().getBytes(US_ASCII));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  synchronized void recordPublished(int message) {
    super.recordPublished(message);
    saveLine(Entry.PUBLISHED, message);
  }

  @Override
  synchronized void recordOutcome(int message, PublishOutcome.Kind kind) {
    super.recordOutcome(message, kind);
    saveLine(Entry.OUTCOME, message, kind);
  }

  @Override
  synchronized int recordAttemptStart(int message, int attempt, int key) {
    int failed = super.recordAttemptStart(message, attempt, key);
    saveLine(Entry.STARTED, message, attempt, key);
    return failed;
  }

  @Override
  synchronized void recordAttemptEnd(int message, End end, int key) {
    super.recordAttemptEnd(message, end, key);
    saveLine(Entry.ENDED, message, end, key);
  }

  @Override
  synchronized void setMark(int message, Mark mark) {
    super.setMark(message, mark);
    saveLine(Entry.MARKED, message, mark);
  }

  @Override
  synchronized void recordReconnect() {
    super.recordReconnect();
    saveLine(Entry.CONNECTED);
  }

  @Override
  synchronized void recordProcessEnd() {
    super.recordProcessEnd();
    saveLine(Entry.PROCESS_ENDED);
  }
}
