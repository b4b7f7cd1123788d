package io.floatvalve.internal.util;

import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Unconfirmed;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The messages that one call of a handler has passed to {@code publishAsync} on its own thread, and
 * the steps that wait for their outcomes. A step waits only for the messages before it.
 *
 * <p>A call may publish more than fits into memory. So this class only counts the missing outcomes
 * of each publisher between two steps, and keeps the first failure. A publisher reports each
 * outcome as soon as it is decided, because a callback could wait behind the slow ones of other
 * code.
 *
 * <p>A call can also write messages to the connection of another library, such as Spring's {@code
 * RabbitTemplate}. Their outcome is that of a round trip on this connection. Thread-safe.
 */
public final class HandlerPublishes {
  private static final ThreadLocal<@Nullable HandlerPublishes> CURRENT = new ThreadLocal<>();

  /** The first message that was not confirmed. */
  public record Failure(String publisher, MessagingException exception) {}

  /** A message that a client library may keep in its buffer, to fill a batch. */
  public interface Buffered {
    void sendWithoutDelay();
  }

  /** The channel on which an ordered consumer has received the messages of a call. */
  public interface OrderedInput {
    boolean isConnected();
  }

  /** The channel on which a consumer has received the messages of a call. */
  public interface Input {
    /** Closes the channel if the round trip fails, and only then completes the result. */
    CompletableFuture<@Nullable String> dependOn(CompletableFuture<@Nullable String> roundTrip);
  }

  /** The clock of a {@code handlerTimeout}. */
  public interface Clock {
    void suspend();

    void resume();
  }

  /** Can run under the lock of a publisher, so it must not block or run code of the application. */
  public interface Step {
    void run(boolean confirmed);
  }

  /** The messages that the call has passed to one publisher between two steps. */
  public final class Share {
    private final String publisher;
    private int missing;
    private @Nullable Failure failed;
    private @Nullable Buffered latest; // used by the thread of the handler
    private List<Step> steps = List.of(); // those that follow these messages

    private Share(String publisher) {
      this.publisher = publisher;
    }

    public void sent(Buffered message) {
      latest = message;
    }

    /** Must be called instead of {@link #ended} if {@code publishAsync} throws. */
    public void withdraw() {
      ended(new PublishOutcome.Confirmed(), null);
    }

    /** Never blocks, and runs no code of the application. */
    public void ended(@Nullable PublishOutcome outcome, @Nullable Throwable error) {
      end(outcome instanceof PublishOutcome.Confirmed ? null : () -> exceptionOf(outcome, error));
    }

    private void end(@Nullable Supplier<MessagingException> cause) {
      synchronized (HandlerPublishes.this) {
        if (failed == null && cause != null) {
          failed = new Failure(publisher, cause.get());
        }
        missing--;
        runDueSteps();
      }
    }
  }

  // Written by the thread of the handler, until it returns.
  private final @Nullable HandlerPublishes outer; // an executor can run one handler inside another
  private final @Nullable Input input;
  private final @Nullable OrderedInput orderedInput;
  private final @Nullable Clock clock;
  private volatile boolean published;
  private volatile boolean usedPublisher;
  private long bytes;
  private long returnedNanos;

  // Guarded by the lock of this object.
  private List<Share> shares = List.of(); // from the first one with a missing outcome
  private @Nullable Failure failure; // of the shares before these
  private boolean awaited;

  /**
   * Collects what this thread publishes, until {@link #handlerReturned}.
   *
   * @param input null if the call does not wait for round trips here
   */
  public HandlerPublishes(
      @Nullable Input input, @Nullable OrderedInput orderedInput, @Nullable Clock clock) {
    this.input = input;
    this.clock = clock;
    this.orderedInput = orderedInput;
    this.outer = CURRENT.get();
    CURRENT.set(this);
  }

  public void handlerReturned() {
    CURRENT.set(outer);
    returnedNanos = isEmpty() ? 0 : System.nanoTime();
  }

  /** Returns null if no handler runs on this thread. */
  public static @Nullable HandlerPublishes ofThisThread() {
    return CURRENT.get();
  }

  /** Returns null unless the consumer is ordered. */
  public @Nullable OrderedInput orderedInput() {
    return orderedInput;
  }

  /** Runs a wait that is not the handler's own, so that another attempt would only repeat it. */
  public <T> T withoutTimeout(Supplier<T> wait) {
    if (clock == null) {
      return wait.get();
    }
    clock.suspend();
    try {
      return wait.get();
    } finally {
      clock.resume();
    }
  }

  /** Counts a message that is about to be published. {@link Share#ended} must follow once. */
  public synchronized Share add(String publisher, int size) {
    usedPublisher = true;
    bytes += size;
    return count(publisher);
  }

  /**
   * Counts a message that this thread has just written to the connection of another library. If
   * that connection is lost, all unacknowledged messages of the consumer return in their order.
   *
   * @param roundTrip returns a future with null when the broker has read the message, or else with
   *     the reason
   */
  public void addWritten(Supplier<CompletableFuture<@Nullable String>> roundTrip) {
    if (input != null) {
      await(input.dependOn(roundTrip.get()));
    }
  }

  /** Lets the steps wait for a result of {@link Input#dependOn}. */
  public void await(CompletableFuture<@Nullable String> roundTrip) {
    Share share = count("RabbitTemplate");
    var unused =
        roundTrip.thenAccept(
            reason ->
                share.end(reason == null ? null : () -> new MessagingException(reason, null)));
  }

  /** Returns whether the call waits for round trips, and for no publisher. */
  public boolean hasOnlyRoundTrips() {
    return published && !usedPublisher;
  }

  private synchronized Share count(String publisher) {
    if (!published) {
      shares = new ArrayList<>(1);
      published = true;
    }
    Share share = null;
    for (int i = shares.size() - 1; i >= 0 && share == null && shares.get(i).steps.isEmpty(); i--) {
      share = shares.get(i).publisher.equals(publisher) ? shares.get(i) : null;
    }
    if (share == null) {
      share = new Share(publisher);
      shares.add(share);
    }
    share.missing++;
    return share;
  }

  /**
   * Runs a step when all messages so far have their outcomes. Returns false instead if they have.
   */
  public synchronized boolean runLater(Step step) {
    if (shares.isEmpty()) {
      return false;
    }
    Share last = shares.get(shares.size() - 1);
    last.steps = last.steps.isEmpty() ? new ArrayList<>(2) : last.steps;
    return last.steps.add(step);
  }

  /**
   * Waits, on the thread of the handler, until all messages so far have their outcomes.
   *
   * @throws MessagingException if one of them is not confirmed
   */
  public void awaitConfirms() {
    CompletableFuture<Boolean> ended = new CompletableFuture<>();
    if (runLater(ended::complete)) {
      sendWithoutDelay();
      var unused = withoutTimeout(ended::join); // each publisher has a timeout of its own
    }
    Failure first = failure();
    if (first != null) {
      throw first.exception();
    }
  }

  /** An interceptor can return a future that fails. */
  private static MessagingException exceptionOf(
      @Nullable PublishOutcome outcome, @Nullable Throwable error) {
    return outcome instanceof Unconfirmed unconfirmed
        ? new PublishException(List.of(unconfirmed))
        : new MessagingException("the future of publishAsync has ended without an outcome", error);
  }

  private void runDueSteps() {
    while (!shares.isEmpty() && shares.get(0).missing == 0) {
      Share done = shares.remove(0);
      failure = failure == null ? done.failed : failure;
      done.steps.forEach(each -> each.run(failure == null));
    }
  }

  /** Must be called on the thread of the handler, before it waits for the outcomes. */
  public void sendWithoutDelay() {
    for (Share each : unfinished()) {
      if (each.latest != null) {
        each.latest.sendWithoutDelay();
      }
    }
  }

  private synchronized List<Share> unfinished() {
    return shares.stream().filter(each -> each.missing > 0).toList();
  }

  /** Returns the names of the publishers that still owe an outcome. */
  public List<String> awaitedPublishers() {
    return unfinished().stream().map(each -> each.publisher).toList();
  }

  public boolean isEmpty() {
    return !published;
  }

  /** Records whether the handler is done, and the end of its call is a step. */
  public synchronized void setAwaited(boolean awaited) {
    this.awaited = awaited;
  }

  /** Returns whether nothing but outcomes keeps the call from ending. */
  public synchronized boolean areAwaited() {
    return awaited;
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
