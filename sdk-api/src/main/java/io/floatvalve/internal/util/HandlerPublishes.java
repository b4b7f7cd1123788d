package io.floatvalve.internal.util;

import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * The messages that one call of a handler has passed to {@code publishAsync} on its own thread.
 * They are part of its work, so the call succeeds only if all of them are confirmed.
 *
 * <p>A call may publish more than fits into memory. So this class only counts the missing outcomes
 * of each publisher, and keeps the first failure. The latest future gets its callback only when
 * another one follows, or the handler has returned. A handler that waits for it is then woken
 * directly, and not through the thread of the callbacks.
 *
 * <p>The thread of the handler adds the messages. Any thread may read the state.
 */
public final class HandlerPublishes {
  private static final ThreadLocal<@Nullable HandlerPublishes> CURRENT = new ThreadLocal<>();

  /** The first message that was not confirmed. */
  public record Failure(String publisher, MessagingException exception) {}

  /** The messages of one publisher. */
  private static final class Share {
    final String publisher;
    final @Nullable Share next;
    int withoutOutcome;

    Share(String publisher, @Nullable Share next) {
      this.publisher = publisher;
      this.next = next;
    }
  }

  private record Publish(Share share, CompletableFuture<PublishOutcome> outcome) {}

  // Written by the thread of the handler, until it returns.
  private final @Nullable HandlerPublishes outer; // an executor can run one handler inside another
  private @Nullable Publish latest;
  private long bytes;
  private long returnedNanos;

  // Guarded by the lock of this object.
  private @Nullable Share shares;
  private int withoutOutcome;
  private @Nullable Failure failure;
  private @Nullable CompletableFuture<@Nullable Failure> allOutcomes; // null until it is awaited

  private HandlerPublishes(@Nullable HandlerPublishes outer) {
    this.outer = outer;
  }

  /** Collects what this thread publishes, until {@link #handlerReturned}. */
  public static HandlerPublishes handlerBegins() {
    HandlerPublishes call = new HandlerPublishes(CURRENT.get());
    CURRENT.set(call);
    return call;
  }

  public void handlerReturned() {
    CURRENT.set(outer);
    returnedNanos = isEmpty() ? 0 : System.nanoTime();
  }

  /** Adds a message to the handler that runs on this thread, if there is one. */
  public static void add(String publisher, int size, CompletableFuture<PublishOutcome> outcome) {
    HandlerPublishes call = CURRENT.get();
    if (call != null) {
      call.watchLatest();
      call.latest = new Publish(call.count(publisher), outcome);
      call.bytes += size;
    }
  }

  /** Returns whether a handler runs on this thread, and has published something. */
  public static boolean anyOnThisThread() {
    HandlerPublishes call = CURRENT.get();
    return call != null && !call.isEmpty();
  }

  private synchronized Share count(String publisher) {
    Share share = shares;
    while (share != null && !share.publisher.equals(publisher)) {
      share = share.next;
    }
    if (share == null) {
      share = new Share(publisher, shares);
      shares = share;
    }
    share.withoutOutcome++;
    withoutOutcome++;
    return share;
  }

  private void watchLatest() {
    Publish publish = latest;
    latest = null;
    if (publish == null) {
      return;
    }
    Share share = publish.share;
    var unused =
        publish.outcome.handle(
            (outcome, error) -> {
              ended(share, outcome, error);
              return null;
            });
  }

  private void ended(Share share, @Nullable PublishOutcome outcome, @Nullable Throwable error) {
    CompletableFuture<@Nullable Failure> complete;
    Failure first;
    synchronized (this) {
      if (failure == null && !(outcome instanceof PublishOutcome.Confirmed)) {
        failure = new Failure(share.publisher, exceptionOf(outcome, error));
      }
      share.withoutOutcome--;
      complete = --withoutOutcome == 0 ? allOutcomes : null;
      first = failure;
    }
    if (complete != null) {
      complete.complete(first);
    }
  }

  /** An interceptor can return a future that fails, and the application can cancel one. */
  private static MessagingException exceptionOf(
      @Nullable PublishOutcome outcome, @Nullable Throwable error) {
    return outcome instanceof PublishOutcome.Unconfirmed unconfirmed
        ? new PublishException(List.of(unconfirmed))
        : new MessagingException("the future of publishAsync has ended without an outcome", error);
  }

  /** Must be called by the thread of the handler. */
  public boolean isEmpty() {
    return shares == null;
  }

  /**
   * Returns a future that completes when each message has its outcome. Its value is null if all are
   * confirmed. Must be called once, after the handler has returned.
   */
  public CompletableFuture<@Nullable Failure> outcomes() {
    watchLatest();
    synchronized (this) {
      allOutcomes =
          withoutOutcome == 0
              ? CompletableFuture.completedFuture(failure)
              : new CompletableFuture<>();
      return allOutcomes;
    }
  }

  /** Like {@link #outcomes}, but blocks. Waiting for a message also sends it without delay. */
  public @Nullable Failure awaitOutcomes() throws InterruptedException, ExecutionException {
    try {
      if (latest != null) {
        var unused = latest.outcome.get();
      }
    } catch (ExecutionException | CancellationException e) {
      // `outcomes` reports it.
    }
    return outcomes().get();
  }

  /** Returns whether nothing but missing outcomes keeps the call from ending. */
  public synchronized boolean areAwaited() {
    return allOutcomes != null && withoutOutcome > 0;
  }

  /** Returns the names of the publishers that still owe an outcome. */
  public synchronized List<String> awaitedPublishers() {
    List<String> names = new ArrayList<>();
    for (Share each = shares; each != null; each = each.next) {
      if (each.withoutOutcome > 0) {
        names.add(each.publisher);
      }
    }
    return names;
  }

  public synchronized @Nullable Failure failure() {
    return failure;
  }

  /** Returns the size of all payloads. */
  public long bytes() {
    return bytes;
  }

  /** Returns the {@link System#nanoTime} at which the handler has returned. */
  public long returnedNanos() {
    return returnedNanos;
  }
}
