package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.jdbc.internal.table.OutboxTable;
import io.floatvalve.jdbc.internal.table.Row;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The rows of one route that were sent, until the table knows what has become of them. A confirmed
 * row is deleted. A row that has failed by its own fault is marked, which holds back its lane. A
 * row that has met an outage stays as it is, and so is read again. Not thread-safe.
 */
final class Attempts {
  /** These say nothing about the row. */
  private static final Set<Reason> OUTAGE =
      EnumSet.of(
          Reason.CONNECTION_LOST,
          Reason.CONNECTION_BLOCKED,
          Reason.QUEUE_FULL,
          Reason.RATE_LIMITED,
          Reason.INTERRUPTED,
          Reason.CLOSED);

  /** These concern a single queue or partition if a later message was confirmed. */
  private static final Set<Reason> SILENCE = EnumSet.of(Reason.TIMEOUT, Reason.NO_CONNECTION);

  /**
   * How an attempt has ended. It keeps neither the message nor the broker's text, which can quote
   * personal data.
   *
   * @param number counts the attempts of this route
   * @param error the text for the table, or null if the row can be deleted
   */
  record Result(Row row, long number, @Nullable String error, @Nullable Reason reason) {
    static Result of(Row row, long number, @Nullable PublishOutcome outcome) {
      if (outcome instanceof Unconfirmed failed) {
        return new Result(row, number, failed.reason().name(), failed.reason());
      }
      return new Result(row, number, outcome == null ? FailureAdvice.INTERCEPTOR : null, null);
    }
  }

  private final Set<Long> openLanes = new HashSet<>();
  private final List<Row> confirmed = new ArrayList<>();
  private final List<Result> failed = new ArrayList<>();
  private long count;
  private long latestConfirmed;

  /** Returns the number of the attempt. */
  long begin(Row row) {
    openLanes.add(row.lane());
    return ++count;
  }

  void end(Result result) {
    openLanes.remove(result.row.lane());
    if (result.error == null) {
      confirmed.add(result.row);
      latestConfirmed = Math.max(latestConfirmed, result.number);
    } else if (!OUTAGE.contains(result.reason)) {
      failed.add(result);
    }
  }

  /** Returns the lanes with a message whose outcome is missing. */
  Set<Long> openLanes() {
    return openLanes;
  }

  long count() {
    return count;
  }

  /**
   * Writes the results to the table. If that fails, they stay for the next call.
   *
   * @return the rows that were marked, by their error
   */
  Map<String, List<Row>> store(OutboxTable table, boolean connected) throws SQLException {
    if (!confirmed.isEmpty()) {
      table.delete(confirmed);
      confirmed.clear();
    }
    Map<String, List<Row>> marked = new TreeMap<>();
    for (Result each : failed) {
      if (isToBeMarked(each, connected)) {
        marked
            .computeIfAbsent(String.valueOf(each.error), error -> new ArrayList<>())
            .add(each.row);
      }
    }
    for (Map.Entry<String, List<Row>> each : marked.entrySet()) {
      table.markFailed(each.getValue(), each.getKey());
    }
    failed.clear();
    return marked;
  }

  private boolean isToBeMarked(Result failure, boolean connected) {
    return !SILENCE.contains(failure.reason) || (connected && failure.number < latestConfirmed);
  }

  boolean hasRowsToMark(boolean connected) {
    return failed.stream().anyMatch(each -> isToBeMarked(each, connected));
  }

  boolean hasResults() {
    return !confirmed.isEmpty() || !failed.isEmpty();
  }
}
