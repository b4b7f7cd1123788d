package io.floatvalve.rabbitmq;

import io.floatvalve.Message;
import io.floatvalve.rabbitmq.RequestException.Reason;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.request.ReplyQueue;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The requests of one requester that wait for their replies. Thread-safe. */
final class OpenRequests implements ReplyQueue.Requests {
  /** A request is open until {@code reply} completes, which can happen on a reader thread. */
  record Request(String correlationId, String replyTo, CompletableFuture<Message> reply) {}

  private final Object lock = new Object();
  private final String destination;
  private final int limit;
  private final Duration timeout;

  // guarded by lock
  private final Map<String, Request> open = new HashMap<>();
  private @Nullable String replyQueue;
  private String whyNoQueue = "the broker has not answered yet";
  private boolean closed;

  OpenRequests(String destination, int limit, Duration timeout) {
    this.destination = destination;
    this.limit = limit;
    this.timeout = timeout;
  }

  /**
   * Waits for a free place and for the reply queue, without which the broker would drop the reply.
   */
  Request add() {
    long deadline = deadlineFromNow();
    String id = UUID.randomUUID().toString();
    Request request;
    synchronized (lock) {
      Threads.await(lock, () -> closed || (replyQueue != null && open.size() < limit), deadline);
      request = new Request(id, replyQueueOrThrow(), new CompletableFuture<>());
      open.put(id, request);
    }
    var unused =
        request
            .reply()
            .orTimeout(deadline - System.nanoTime(), TimeUnit.NANOSECONDS)
            .whenComplete((reply, failure) -> remove(id));
    return request;
  }

  private String replyQueueOrThrow() {
    assert Thread.holdsLock(lock);
    String problem;
    if (closed) {
      problem = "the requester is closed";
    } else if (Thread.currentThread().isInterrupted()) {
      problem = "the thread was interrupted";
    } else if (replyQueue == null) {
      problem = "no reply queue within " + timeout + ": " + whyNoQueue;
    } else if (open.size() >= limit) {
      problem =
          "maxOpenRequests (" + limit + ") was reached, and no request ended within " + timeout;
    } else {
      return replyQueue;
    }
    throw failure(Reason.NOT_SENT, problem, null);
  }

  private void remove(String id) {
    synchronized (lock) {
      open.remove(id);
      lock.notifyAll();
    }
  }

  @Override
  public @Nullable CompletableFuture<Message> replyOf(@Nullable String correlationId) {
    synchronized (lock) {
      Request request = open.get(correlationId);
      return request == null ? null : request.reply();
    }
  }

  @Override
  public void queueReady(String name) {
    synchronized (lock) {
      replyQueue = name;
      lock.notifyAll();
    }
  }

  /** Fails the open requests, because their replies cannot arrive any more. */
  @Override
  public void queueLost(String detail) {
    List<Request> lost;
    synchronized (lock) {
      replyQueue = null;
      whyNoQueue = detail;
      lost = List.copyOf(open.values());
    }
    for (Request each : lost) {
      each.reply()
          .completeExceptionally(
              failure(Reason.REPLY_QUEUE_LOST, "the reply queue was lost: " + detail, null));
    }
  }

  /** Accepts no further requests, and waits for the open ones. */
  @Override
  public void close() {
    synchronized (lock) {
      closed = true;
      lock.notifyAll();
      Threads.await(lock, open::isEmpty, deadlineFromNow());
    }
  }

  /** Accepts no further requests, and fails the open ones. */
  void abort(String detail) {
    synchronized (lock) {
      closed = true;
      lock.notifyAll();
    }
    queueLost(detail);
  }

  long deadlineFromNow() {
    return System.nanoTime() + timeout.toNanos();
  }

  /** Converts what the future of a request has failed with. */
  RequestException failure(@Nullable Throwable cause) {
    return cause instanceof RequestException known
        ? known
        : failure(Reason.TIMEOUT, "no reply within " + timeout, null);
  }

  RequestException failure(Reason reason, String detail, @Nullable Throwable cause) {
    return new RequestException(reason, "Request to " + destination + ": " + detail, cause);
  }
}
