package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.PublishOutcome;
import io.floatvalve.internal.outbox.StandaloneMessage;
import io.floatvalve.internal.publish.RelayPublisher;
import io.floatvalve.jdbc.internal.relay.Attempts.Result;
import io.floatvalve.jdbc.internal.table.Route;
import io.floatvalve.jdbc.internal.table.Row;
import io.floatvalve.jdbc.internal.table.StoredMessage;
import java.sql.SQLException;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Moves the rows of one route to the broker, in rounds: read from the head, publish, delete.
 *
 * <p>A row is sent only after each earlier row of its lane was confirmed. That alone keeps the
 * order, for any number of relays, so the lease only saves duplicates.
 *
 * <p>A round ends after a quarter of a second, so that neither a long lane nor a slow partition
 * delays the others. The lanes that still wait for an outcome are left out of the next read.
 *
 * <p>The worker has a thread only while it has work. It is never interrupted, because that would
 * close the file of an embedded database. Thread-safe.
 */
public final class RouteWorker {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);
  private static final long ROUND_NANOS = 250 * MILLI;
  private static final long MAX_REST_NANOS = 1_000 * MILLI;

  /** Under load, the worker waits up to this long, so that its statements serve many rows. */
  private static final long MAX_LINGER_NANOS = 20 * MILLI;

  /** For this long, the worker looks for a row whose commit it is not told about. */
  private static final long EXPECT_NANOS = 50 * MILLI;

  private static final int MAX_OPEN_LANES = 1_000;

  private final Route route;
  private final RelayPublisher publisher;
  private final RelayContext context;
  private final Runnable wakeUp = this::wake;

  private final Queue<Result> results = new ConcurrentLinkedQueue<>();
  private final Semaphore signals = new Semaphore(0); // ends a wait for a result or for work
  private final AtomicBoolean running = new AtomicBoolean();
  private final AtomicBoolean woken = new AtomicBoolean();
  private final AtomicBoolean polled = new AtomicBoolean();
  private final AtomicInteger expected = new AtomicInteger();
  private volatile long expectedNanos;
  private volatile boolean leading;
  private volatile boolean used;
  private volatile long usedNanos;

  // Used only by the thread that has set `running`.
  private final RowReader reader;
  private final Attempts attempts = new Attempts();

  RouteWorker(Route route, RelayPublisher publisher, RelayContext context) {
    this.route = route;
    this.publisher = publisher;
    this.context = context;
    this.reader = new RowReader(context.table(), route.id());
  }

  public Route route() {
    return route;
  }

  public RelayPublisher publisher() {
    return publisher;
  }

  /** Returns the task that must run after a commit of rows. It is always the same object. */
  public Runnable afterCommit() {
    return wakeUp;
  }

  /** Says that rows were inserted in a transaction that the application commits itself. */
  public void expect(int rows) {
    recordUse();
    if (leading) {
      expectedNanos = System.nanoTime();
      expected.addAndGet(rows);
      start();
    }
  }

  private void wake() {
    recordUse();
    requestRound();
  }

  private void recordUse() {
    usedNanos = System.nanoTime();
    used = true;
  }

  /** Says that the table has rows for this route. */
  void found() {
    polled.set(true);
    requestRound();
  }

  private void requestRound() {
    if (leading && !woken.getAndSet(true)) {
      start();
    }
  }

  void setLeading(boolean leading) {
    boolean begins = leading && !this.leading;
    this.leading = leading;
    if (begins) {
      woken.set(false);
      found();
    }
  }

  boolean isLeading() {
    return leading;
  }

  /** Returns whether a row that this instance has stored may be due. */
  boolean hasOwnRowsDue() throws SQLException {
    // The IDs and the times of rows that were inserted together can have a different order.
    long sinceUse = System.nanoTime() - usedNanos - MAX_REST_NANOS;
    return used && context.table().hasFresh(route.id(), sinceUse);
  }

  boolean isRunning() {
    return running.get();
  }

  private void start() {
    if (running.getAndSet(true)) {
      signals.release();
      return;
    }
    try {
      context.threads().execute(this::run);
    } catch (
        OutOfMemoryError e) { // the process cannot have more threads; the next poll tries again
      woken.set(false);
      running.set(false);
    }
  }

  private void run() {
    context.workers().incrementAndGet();
    try {
      while (step()) {}
    } finally {
      context.workers().decrementAndGet();
      running.set(false);
    }
    if (leading && (woken.get() || expected.get() > 0)) {
      start();
    }
  }

  /** Returns false if there is nothing to do, and nothing to wait for. */
  private boolean step() {
    try {
      signals.drainPermits();
      for (Result late = results.poll(); late != null; late = results.poll()) {
        attempts.end(late);
        woken.set(true); // its lane can go on
      }
      boolean due = woken.getAndSet(false) || awaitExpected();
      if (due && leading && publisher.canSend() && attempts.openLanes().size() < MAX_OPEN_LANES) {
        round();
        return true;
      }
      expected.set(0);
      if (attempts.hasResults()) {
        context.withConnection(this::store);
        return true;
      }
      if (attempts.openLanes().isEmpty()) {
        return false;
      }
      await(MAX_REST_NANOS);
      return true;
    } catch (SQLException | RuntimeException | OutOfMemoryError e) {
      context.events().databaseFailed(e);
      rest(MAX_REST_NANOS);
      return !context.closed().get() && (attempts.hasResults() || !attempts.openLanes().isEmpty());
    }
  }

  /** The longer a commit has taken so far, the rarer are the reads. */
  private boolean awaitExpected() {
    long waited = System.nanoTime() - expectedNanos;
    if (expected.get() == 0 || waited > EXPECT_NANOS) {
      return false;
    }
    rest(Math.max(MILLI / 2, waited / 2));
    return true;
  }

  /** The results of the last round are stored first, on the same connection as the read. */
  private void round() throws SQLException {
    RowReader.Read read =
        context.withConnection(
            () -> {
              store();
              return reader.next(
                  attempts.openLanes(), context.rowsPerRead(), polled.getAndSet(false));
            });
    long reading = read.nanos();
    int rows = read.rows().size();
    expected.updateAndGet(count -> Math.max(0, count - rows));
    Progress progress = send(read.rows());
    if (progress != Progress.NONE) {
      context.events().progressed();
    }
    boolean headMoves = progress != Progress.NONE || attempts.hasRowsToMark(publisher.canSend());
    if (progress == Progress.UNFINISHED || read.parkingGoesOn() || (read.full() && headMoves)) {
      woken.set(true);
      return;
    }
    // Held rows and dead ones make a read slow. It then takes at most a third of the time.
    long afterSlowRead = reading > MAX_LINGER_NANOS ? Math.min(MAX_REST_NANOS, 2 * reading) : 0;
    rest(Math.max(afterSlowRead, Math.min(MAX_LINGER_NANOS, (rows - 1) * MILLI)));
  }

  private enum Progress {
    NONE,
    /** Rows were confirmed. */
    SOME,
    /** Rows were confirmed, and others can follow them at once. */
    UNFINISHED
  }

  private Progress send(List<Row> rows) throws SQLException {
    Map<Long, Queue<Row>> lanes = new LinkedHashMap<>();
    rows.forEach(row -> lanes.computeIfAbsent(row.lane(), lane -> new ArrayDeque<>(2)).add(row));
    Queue<Row> ready = new ArrayDeque<>();
    lanes.values().forEach(lane -> ready.add(lane.remove()));
    long deadline = System.nanoTime() + ROUND_NANOS;
    boolean confirmed = false;
    boolean freed = false; // a lane whose further rows were not part of the read
    while (!lanes.isEmpty() && leading && deadline - System.nanoTime() > 0) {
      Result result = ready.isEmpty() ? results.poll() : null;
      if (!ready.isEmpty()) {
        publish(ready.remove());
      } else if (result == null) {
        await(deadline - System.nanoTime());
      } else {
        attempts.end(result);
        Queue<Row> lane = lanes.get(result.row().lane());
        if (result.error() == null) {
          confirmed = true;
          freed |= lane == null || result.row().hasFailed();
        }
        if (result.error() == null && lane != null && !lane.isEmpty()) {
          ready.add(lane.remove());
        } else {
          lanes.remove(result.row().lane());
        }
      }
    }
    return !ready.isEmpty() || freed
        ? Progress.UNFINISHED
        : confirmed ? Progress.SOME : Progress.NONE;
  }

  /** Blocks at the publisher's {@code memoryLimit}, which so bounds the heap for large rows. */
  private void publish(Row row) throws SQLException {
    byte[] small = row.takeMessage();
    byte[] bytes =
        small != null
            ? small
            : context.withConnection(() -> context.table().largeMessage(row)).orElse(null);
    long number = attempts.begin(row);
    if (bytes == null) { // another relay has sent it, or an operator has deleted it
      report(new Result(row, 0, null, null));
      return;
    }
    String error = FailureAdvice.UNREADABLE;
    try {
      StandaloneMessage message = StoredMessage.read(bytes);
      error = FailureAdvice.INTERCEPTOR;
      CompletableFuture<PublishOutcome> outcome = publisher.publish(message, row.calledNanos());
      if (outcome != null) {
        var unused = outcome.whenComplete((value, thrown) -> report(Result.of(row, number, value)));
        return;
      }
      error = FailureAdvice.NEEDS_PUBLISHER;
    } catch (Throwable e) { // an interceptor can throw anything
      context.events().cannotPublish(route, e);
    }
    report(new Result(row, number, error, null));
  }

  private void report(Result result) {
    results.add(result);
    signals.release();
  }

  /** Returns the rows that were marked. */
  private Map<String, List<Row>> store() throws SQLException {
    Map<String, List<Row>> marked = attempts.store(context.table(), publisher.canSend());
    marked.forEach((error, rows) -> context.events().rowsFailed(route, error, rows));
    return marked;
  }

  private void await(long nanos) {
    try {
      boolean unused = signals.tryAcquire(nanos, TimeUnit.NANOSECONDS);
      signals.drainPermits();
    } catch (InterruptedException e) {
      // Only an interceptor can have done that, and the thread is ours.
    }
  }

  private static void rest(long nanos) {
    RelayContext.sleep(nanos);
  }
}
