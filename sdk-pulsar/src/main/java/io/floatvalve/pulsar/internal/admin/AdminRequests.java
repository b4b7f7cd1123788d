package io.floatvalve.pulsar.internal.admin;

import io.floatvalve.internal.admin.AdminHttp;
import io.floatvalve.internal.admin.Json;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Queues the background requests of one {@code Messaging} to the admin API, so that their load does
 * not grow with the number of topics. After a burst of 120, it sends a little under 8 a second, so
 * no minute has more than 600. At most four are open at once.
 *
 * <p>With more than about 20 topics, the information is therefore older. Reading the statistics of
 * 100 topics takes about 15 seconds, and up to a minute the first time. {@code explain()} shows the
 * age of the oldest response.
 *
 * <p>Callers take turns, so that a consumer of 1,000 topics does not hold up the others. A caller
 * must not repeat a request that still waits. Thread-safe.
 */
public final class AdminRequests {
  private static final int MAX_OPEN = 4;
  private static final int BURST = 120;
  private static final long SPACING_NANOS = TimeUnit.MILLISECONDS.toNanos(130);
  private static final Executor LATER =
      CompletableFuture.delayedExecutor(SPACING_NANOS, TimeUnit.NANOSECONDS, Runnable::run);

  private record Request(String path, CompletableFuture<Json> response) {}

  private final AdminHttp http;

  // The lock of this object guards the following fields.
  private final Deque<Request> urgent = new ArrayDeque<>();
  private final Map<Object, Deque<Request>> byCaller = new LinkedHashMap<>(); // the next one first
  private double allowed = BURST;
  private long refilledNanos = System.nanoTime();
  private int open;
  private boolean timerSet;
  private boolean closed;

  AdminRequests(AdminHttp http) {
    this.http = http;
  }

  /**
   * Like {@link AdminHttp#get}, when it is the caller's turn.
   *
   * @param first whether the request overtakes the others of this caller
   */
  public CompletableFuture<Json> get(Object caller, boolean first, String path) {
    Request request = new Request(path, new CompletableFuture<>());
    synchronized (this) {
      Deque<Request> queue = byCaller.computeIfAbsent(caller, same -> new ArrayDeque<>());
      if (first) {
        queue.addFirst(request);
      } else {
        queue.addLast(request);
      }
    }
    sendWhatIsDue();
    return request.response();
  }

  /** Overtakes all callers, because a message waits for the response. */
  public CompletableFuture<Json> getUrgently(String path) {
    Request request = new Request(path, new CompletableFuture<>());
    synchronized (this) {
      urgent.add(request);
    }
    sendWhatIsDue();
    return request.response();
  }

  /** Returns whether more than half of the burst is used up. */
  synchronized boolean isBusy() {
    refill();
    return allowed < BURST / 2.0;
  }

  private synchronized void refill() {
    long now = System.nanoTime();
    allowed = Math.min(BURST, allowed + (double) (now - refilledNanos) / SPACING_NANOS);
    refilledNanos = now;
  }

  private void sendWhatIsDue() {
    for (Request next = takeIfDue(); next != null; next = takeIfDue()) {
      send(next);
    }
  }

  private synchronized @Nullable Request takeIfDue() {
    if (closed || open == MAX_OPEN || (urgent.isEmpty() && byCaller.isEmpty())) {
      return null;
    }
    refill();
    if (allowed < 1) {
      if (!timerSet) {
        timerSet = true;
        LATER.execute(this::handleTimer);
      }
      return null;
    }
    allowed--;
    open++;
    return urgent.isEmpty() ? takeInTurn() : urgent.remove();
  }

  private synchronized Request takeInTurn() {
    Object caller = byCaller.keySet().iterator().next();
    Deque<Request> queue = Objects.requireNonNull(byCaller.remove(caller));
    if (queue.size() > 1) {
      byCaller.put(caller, queue);
    }
    return queue.remove();
  }

  private void handleTimer() {
    synchronized (this) {
      timerSet = false;
    }
    sendWhatIsDue();
  }

  private void send(Request request) {
    var unused =
        CompletableFuture.completedFuture(request.path())
            .thenCompose(http::get)
            .whenComplete(
                (json, failure) -> {
                  if (failure == null) {
                    request.response().complete(json);
                  } else {
                    request.response().completeExceptionally(failure);
                  }
                  synchronized (this) {
                    open--;
                  }
                  sendWhatIsDue();
                });
  }

  /** Sends no more requests. Those that wait get no response. */
  public synchronized void close() {
    closed = true;
  }
}
