package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.jdbc.internal.table.Route;
import io.floatvalve.jdbc.internal.table.Row;
import io.floatvalve.jdbc.internal.table.Sql;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs what goes wrong in an outbox, at once and then at most once a minute for each cause, and
 * remembers it for the health check. Thread-safe.
 */
public final class RelayEvents {
  private static final Logger LOG = LoggerFactory.getLogger("io.floatvalve.jdbc");
  private static final long QUIET_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** A failure of the database counts for this long, because some other statements may work. */
  private static final long FAILURE_NANOS = TimeUnit.SECONDS.toNanos(3);

  private record Failure(String text, long nanos) {}

  private final Map<String, Long> logged = new ConcurrentHashMap<>();
  private final AtomicReference<@Nullable Failure> failure = new AtomicReference<>();
  private final AtomicBoolean rowsHaveFailed = new AtomicBoolean();
  private volatile long progressNanos = System.nanoTime();

  public void databaseFailed(Throwable error) {
    String text = Sql.describe(error);
    failure.set(new Failure(text, System.nanoTime()));
    if (mayLog("database")) {
      LOG.warn("The outbox cannot use its database, and keeps trying: {}", text);
    }
  }

  public void databaseWorked() {
    Failure latest = failure.get();
    if (latest != null
        && System.nanoTime() - latest.nanos > FAILURE_NANOS
        && failure.compareAndSet(latest, null)) {
      LOG.info("The outbox can use its database again");
    }
  }

  /** Returns null if the database works. */
  public @Nullable String databaseFailure() {
    Failure latest = failure.get();
    return latest == null ? null : latest.text;
  }

  void rowsFailed(Route route, String error, List<Row> rows) {
    if (rows.stream().anyMatch(row -> !row.hasFailed())) {
      rowsHaveFailed.set(true);
    }
    if (mayLog(route.id() + error)) {
      LOG.warn(
          "The outbox could not publish {} to {}, such as the one with id {} ({}). It keeps trying,"
              + " and later messages with the same keys wait. {}",
          TextFormat.count(rows.size(), "row"),
          Printable.text(route.destination()),
          rows.get(0).id(),
          error,
          FailureAdvice.of(error));
    }
  }

  /** Returns whether rows have failed for the first time since the last call. */
  public boolean takeRowsHaveFailed() {
    return rowsHaveFailed.getAndSet(false);
  }

  /** The text of the exception may quote a header. */
  void cannotPublish(Route route, Throwable error) {
    if (mayLog(route.id() + " publish")) {
      Throwable cause = error.getCause() == null ? error : error.getCause();
      LOG.warn(
          "The outbox cannot publish to {}: {}",
          Printable.text(route.destination()),
          cause.getClass().getName());
    }
  }

  void progressed() {
    progressNanos = System.nanoTime();
  }

  /** Returns how long ago a row was last confirmed. */
  long silenceNanos() {
    return System.nanoTime() - progressNanos;
  }

  private boolean mayLog(String cause) {
    long now = System.nanoTime();
    logged.values().removeIf(last -> now - last > QUIET_NANOS);
    return logged.putIfAbsent(cause, now) == null;
  }
}
