package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.common.Progress;
import io.floatvalve.cli.internal.incidents.FindingMeaning;
import io.floatvalve.cli.internal.series.Interval;
import io.floatvalve.cli.internal.series.LogHistory;
import io.floatvalve.cli.internal.series.LoggedFinding;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Unit;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Reads the logs of one run into a {@link Recording}. It leaves out the intervals that {@code
 * --tag}, {@code --from} and {@code --to} exclude, and warns if one log seems to duplicate another.
 *
 * <p>A percentile distribution ({@code .hgrm}) cannot be read, and gzip is the only compression
 * that can.
 *
 * <p>An interval is selected if it overlaps the time between {@code --from} and {@code --to}. The
 * histograms of excluded intervals are not checked for damage.
 */
final class RunReader {
  private static final long MEGABYTE = 1_000_000;
  private static final long PROGRESS_BYTES = 16 * MEGABYTE;

  private final LogFiles logs;
  private final Pattern tags;
  private final Span window;
  private final Progress progress;
  private final Consumer<String> warnings;
  private final Recording recording = new Recording();
  private final Map<List<Object>, Path> firstIntervals = new HashMap<>();
  private Span available = Span.NEVER;
  private boolean atFirstInterval;
  private long bytes;

  RunReader(
      LogFiles logs, Pattern tags, Span window, Progress progress, Consumer<String> warnings) {
    this.logs = logs;
    this.tags = tags;
    this.window = window;
    this.progress = progress;
    this.warnings = warnings;
  }

  Recording read(Unit unit) throws IOException {
    try {
      for (Path log : logs.paths()) {
        read(log, unit);
      }
    } finally {
      progress.clear();
    }
    if (!logs.paths().isEmpty() && recording.names().isEmpty()) {
      String findings = recording.describeFindings(window);
      throw new IOException(
          "There are no latencies in "
              + logs.names()
              + whyEmpty()
              + (findings.isEmpty() ? "" : ". The findings of that time: " + findings));
    }
    return recording;
  }

  private void read(Path log, Unit unit) throws IOException {
    atFirstInterval = true;
    LogHistory history = recording.newLog(log);
    try {
      new LogReader(log, unit.nanos(), warnings)
          .select(
              (tag, span) -> {
                history.add(tag, span);
                return selects(tag, span);
              })
          .onProgress(this::count)
          .onProcess(history::setProcess)
          .onFinding(line -> addFinding(history, line))
          .read(interval -> add(log, history, interval));
    } catch (NoSuchFileException e) {
      // A running application deletes its oldest logs.
      warnings.accept(log + " was deleted before it was read.");
    }
  }

  private void addFinding(LogHistory history, FindingLine line) {
    if (line.finding().owner().equals(LoggedFinding.MESSAGING)
        || line.finding().tags().anyMatch(tags.asPredicate())) {
      recording.addFinding(line.finding(), line.span(), history);
      // While messages are stuck, only the finding shows that time passes.
      if (line.span().overlaps(window) && FindingMeaning.of(line.finding()).isPresent()) {
        recording.extendTo(line.span().within(window).end());
      }
    }
  }

  private boolean selects(String tag, Span span) {
    if (!tags.matcher(tag).find()) {
      return false;
    }
    available = available.including(span);
    return window.overlaps(span);
  }

  private void add(Path log, LogHistory history, Interval interval) {
    if (atFirstInterval && interval.values().getTotalCount() > 0) {
      atFirstInterval = false;
      int values = interval.values().hashCode();
      Path same =
          firstIntervals.putIfAbsent(List.of(interval.tag(), interval.span().start(), values), log);
      if (same != null) {
        warnings.accept(
            "%s begins with the same interval as %s. If it is a copy, its messages count twice."
                .formatted(log, same));
      }
    }
    recording.add(interval, history);
  }

  private void count(long added) {
    bytes += added;
    if (bytes / PROGRESS_BYTES > (bytes - added) / PROGRESS_BYTES) {
      String all = bytes <= logs.bytes() ? " of " + Html.count(logs.bytes() / MEGABYTE) : "";
      progress.show("Read " + Html.count(bytes / MEGABYTE) + all + " MB");
    }
  }

  private String whyEmpty() {
    if (available.seconds() > 0 && !window.equals(Span.ALWAYS)) {
      return " within --from and --to. The logs reach from " + available.describe();
    }
    return tags.pattern().isEmpty() ? "" : " that match --tag";
  }
}
