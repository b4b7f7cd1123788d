package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.PendingOutput;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.request.ReplyingDelivery.Reply;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.HandlerPublishes.Failure;
import io.floatvalve.internal.util.HandlerPublishes.Step;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * One call of the application's handler, for a message or a batch. What the handler has published
 * is part of its work. So everything that tells the outside that the work is done passes this
 * class, and waits for the confirms of the messages before it:
 *
 * <ul>
 *   <li>{@code ack} and {@code discard} return at once, and take effect after the confirms.
 *   <li>A reply passes its interceptors at once, and leaves after the confirms.
 *   <li>The call ends after the confirms, and fails if one is missing. A handler that has failed
 *       waits only if an {@code ack} or {@code discard} does, so that this message is not repeated.
 * </ul>
 *
 * <p>The wait occupies no thread, unless the consumer is ordered or a blocking handler has thrown.
 * The {@code handlerTimeout} stands still meanwhile, because each publisher has its own timeout,
 * and another attempt would only publish the same messages again.
 *
 * <p>A call that has only used Spring's {@code RabbitTemplate} ends at once, and its messages wait
 * for the round trip, like those of a switched listener. Even the next message of their key starts
 * meanwhile. It is acknowledged only after that round trip too, so if the connection is lost, both
 * return in their order.
 */
final class HandlerCall {
  interface BlockingHandler {
    void run() throws Exception;
  }

  private static final String NOT_READ = "the broker has not read what the handler has sent";

  private final List<InboundDelivery> messages;
  private final Executor threads;
  private final @Nullable TimedCall timed;
  private final HandlerPublishes publishes;

  /** The steps whose outcomes have arrived. They run under the lock of this object. */
  private final Queue<Runnable> due = new ConcurrentLinkedQueue<>();

  /** Wakes the thread of the handler, while it waits and so runs the due steps itself. */
  private volatile @Nullable Semaphore blocked;

  /** The discards that wait for outcomes. Guarded by the lock of this object. */
  private Map<InboundDelivery, FailureDecision> discards = Map.of();

  // The end of the call, while it waits. Guarded by the lock of this object.
  private @Nullable CompletableFuture<@Nullable Void> result;
  private @Nullable Throwable failureOfHandler;
  private boolean hasAllOutcomes;

  /**
   * Begins a call on this thread. {@link #runBlocking} or {@link #runNonBlocking} must follow.
   *
   * @param threads run what has waited for confirms
   */
  HandlerCall(List<InboundDelivery> messages, Executor threads) {
    this.messages = messages;
    this.threads = threads;
    InboundDelivery first = messages.get(0);
    timed = first.call();
    ConsumerChannel channel = first.channel();
    // A failed round trip closes the channel, which must not cost more messages than it saves.
    boolean awaitsRoundTrips =
        !first.settings().handler().reportsItsOutput() && !channel.link().closingDeletesSource();
    publishes =
        new HandlerPublishes(
            awaitsRoundTrips ? channel : null, isOrdered() ? channel::isConnected : null, timed);
    if (isOrdered() && !channel.roundTripsOfCalls().isDone()) {
      publishes.await(channel.roundTripsOfCalls());
    }
  }

  boolean isOrdered() {
    return messages.get(0).settings().ordering() != Ordering.NONE;
  }

  /**
   * Throws only what the handler has thrown. Returns {@link DeliveryHandler#DONE} if the call has
   * succeeded. In an ordered consumer, the stage is complete.
   */
  CompletionStage<?> runBlocking(BlockingHandler handler) throws Exception {
    try {
      handler.run();
    } catch (Throwable e) { // the code of the application can throw anything
      handlerReturned();
      var unused = endOnThisThread(e);
      throw e;
    }
    handlerReturned();
    if (leaveRoundTripsToMessages()) {
      return DeliveryHandler.DONE;
    }
    // The next message of an ordered consumer starts soonest if this thread waits.
    return isOrdered() ? endOnThisThread(null) : end(null);
  }

  /** Returns a stage with the value of the handler's stage. */
  CompletionStage<?> runNonBlocking(Callable<CompletionStage<?>> handler) throws Exception {
    CompletionStage<?> stage;
    try {
      stage = handler.call();
    } catch (Throwable e) { // the code of the application can throw anything
      handlerReturned();
      if (needsOutcomes(e)) {
        return end(e);
      }
      throw e;
    }
    handlerReturned();
    return Stages.then(
        stage,
        (value, error) -> {
          Throwable failure = Stages.failureOf(value, error);
          return failure == null && leaveRoundTripsToMessages()
              ? DeliveryHandler.DONE
              : end(failure);
        });
  }

  /** Returns false, and does nothing, if a reply or a publisher takes part in the call. */
  private boolean leaveRoundTripsToMessages() {
    if (!publishes.hasOnlyRoundTrips() || messages.get(0).output() != null) {
      return false;
    }
    CompletableFuture<@Nullable String> read = new CompletableFuture<>();
    if (!publishes.runLater(confirmed -> read.complete(confirmed ? null : NOT_READ))) {
      return false;
    }
    synchronized (this) { // see `settle`, whose step must not wait for this reply
      for (InboundDelivery d : messages) {
        if (d.isUndecided()) {
          PendingOutput waiting = PendingOutput.ofRoundTrip(read);
          waiting.decideAfterConfirm(discards.get(d));
          d.setOutput(waiting);
        }
      }
    }
    return true;
  }

  private void handlerReturned() {
    publishes.handlerReturned();
    if (!publishes.isEmpty()) {
      messages.forEach(each -> each.setPublishes(publishes));
    }
  }

  /** Acknowledges a claimed message, or discards it. Returns false if that has no effect. */
  boolean settle(InboundDelivery d, @Nullable FailureDecision discard) {
    if (discard != null) {
      recordDiscard(d, discard);
    }
    boolean waits =
        publishes.failure() == null
            && runLater(confirmed -> settleNow(d, discard, confirmed && d.output() == null));
    return waits ? !d.channel().isLost() : settleNow(d, discard, publishes.failure() == null);
  }

  private synchronized void recordDiscard(InboundDelivery d, FailureDecision discard) {
    discards = discards.isEmpty() ? new HashMap<>() : discards;
    discards.put(d, discard);
  }

  /** Leaves the message to the end of the call, unless its work is done. */
  private static boolean settleNow(
      InboundDelivery d, @Nullable FailureDecision discard, boolean done) {
    if (!done) {
      d.dropClaim();
    }
    return done && d.settle(discard);
  }

  /** Sends a reply, for which the message then waits. It is dropped if a confirm is missing. */
  PendingOutput reply(InboundDelivery d, Reply reply) {
    PendingOutput outbound = new PendingOutput(reply);
    boolean waits;
    synchronized (this) { // see `settle`, whose step must not wait for this reply
      d.setOutput(outbound);
      waits = d.isUndecided();
    }
    CompletableFuture<Boolean> mayLeave = new CompletableFuture<>();
    Step leave =
        confirmed -> {
          if (!confirmed) {
            d.setOutput(null);
          }
          mayLeave.complete(confirmed);
        };
    if (!waits || !runLater(leave)) {
      leave.run(!waits || publishes.failure() == null);
    }
    outbound.send(mayLeave);
    return outbound;
  }

  /** Returns false, and does not run the step, if no outcome is missing. */
  private boolean runLater(Step step) {
    return publishes.runLater(
        confirmed -> {
          due.add(() -> step.run(confirmed));
          Semaphore waiting = blocked;
          if (waiting == null) {
            threads.execute(this::advance);
          } else {
            waiting.release();
          }
        });
  }

  /** Returns whether the outcomes can still change what becomes of a message. */
  private boolean needsOutcomes(@Nullable Throwable ofHandler) {
    // A batch is usually settled from its start, so the search begins at its end.
    for (int i = messages.size() - 1; i >= 0 && !publishes.isEmpty(); i--) {
      InboundDelivery d = messages.get(i);
      if (ofHandler == null ? d.isUndecided() : d.isBeingSettled()) {
        return true;
      }
    }
    return false;
  }

  /** Makes the end of the call its last step. {@code ofHandler} is its failure, or null. */
  private CompletionStage<?> end(@Nullable Throwable ofHandler) {
    if (!needsOutcomes(ofHandler)) {
      return ofHandler == null ? DeliveryHandler.DONE : CompletableFuture.failedFuture(ofHandler);
    }
    if (timed != null) {
      timed.confirmsAwaited();
    }
    publishes.setAwaited(true);
    CompletableFuture<@Nullable Void> stage = new CompletableFuture<>();
    synchronized (this) {
      result = stage;
      failureOfHandler = ofHandler;
      hasAllOutcomes = !runLater(confirmed -> hasAllOutcomes = true);
    }
    advance();
    return stage.isDone() && !stage.isCompletedExceptionally() ? DeliveryHandler.DONE : stage;
  }

  private CompletionStage<?> endOnThisThread(@Nullable Throwable ofHandler) {
    if (!needsOutcomes(ofHandler)) {
      return DeliveryHandler.DONE;
    }
    return publishes.withoutTimeout(() -> awaitEnd(ofHandler));
  }

  private CompletionStage<?> awaitEnd(@Nullable Throwable ofHandler) {
    Semaphore waiting = new Semaphore(0);
    blocked = waiting;
    boolean unused = ofHandler != null && Thread.interrupted(); // it may have caused the failure
    try {
      CompletableFuture<?> stage = end(ofHandler).toCompletableFuture();
      // A task that was submitted earlier can end the call too.
      var unusedToo = stage.handle((value, failure) -> null).thenRun(waiting::release);
      publishes.sendWithoutDelay();
      while (!stage.isDone()) {
        waiting.acquire();
        advance();
      }
      return stage.isCompletedExceptionally() ? stage : DeliveryHandler.DONE;
    } catch (InterruptedException e) {
      return CompletableFuture.failedFuture(e);
    } finally {
      blocked = null;
      advance();
    }
  }

  /**
   * Runs the due steps, and ends the call if it waits for nothing more. What the handler has
   * published after settling all its messages does not count.
   */
  private void advance() {
    CompletableFuture<@Nullable Void> ended;
    Throwable failure;
    synchronized (this) {
      for (Runnable step = due.poll(); step != null; step = due.poll()) {
        step.run();
      }
      ended = result;
      boolean needed = ended != null && needsOutcomes(failureOfHandler);
      if (ended == null || (needed && !hasAllOutcomes)) {
        return;
      }
      result = null;
      Failure first = needed && failureOfHandler == null ? publishes.failure() : null;
      failure = first == null ? failureOfHandler : first.exception();
    }
    publishes.setAwaited(false);
    if (timed != null) {
      timed.confirmsArrived();
    }
    Stages.complete(ended, failure);
  }
}
