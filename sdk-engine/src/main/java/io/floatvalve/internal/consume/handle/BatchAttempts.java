package io.floatvalve.internal.consume.handle;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.handle.BatchMember.NotHandled;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.SplitBatch;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.flow.BackOffRule.Result;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Calls the {@link BatchHandler} for the messages of a batch: together, or one by one.
 *
 * <p>If the handler throws, it is not known which message has caused that. So the handler is called
 * again for each message alone, and only those that fail again are retried. For example, a batch of
 * 100 with one bad message takes 101 calls, and 99 messages are acknowledged. Each of these calls
 * waits for the rate limits: see {@link SingleCallTurns}.
 *
 * <p>If the exception matches {@code backOffOn}, single calls would add load to a service that is
 * already in trouble. They are then made only if a message of the batch has had such a failure
 * before, and the handler has not called {@code retryAfter}. They stop after three such failures in
 * a row. A batch that contains a message which has timed out before is handled in single calls from
 * the start.
 *
 * <p>In an unordered consumer, a call leaves its thread to wait for the confirms of what it has
 * published. If those of a whole batch fail, its messages come again later, for the single calls.
 *
 * <p>Halving the batch would take fewer calls, but would repeat the good messages more often.
 */
final class BatchAttempts<T> {
  private static final int MAX_OUTAGE_FAILURES = 3;

  private final Decoder<T> decoder;
  private final BatchHandler<T> handler;
  private final Executor threads;
  private final SingleCallTurns turns;

  BatchAttempts(
      Decoder<T> decoder, BatchHandler<T> handler, Executor threads, SingleCallTurns turns) {
    this.decoder = decoder;
    this.handler = handler;
    this.threads = threads;
    this.turns = turns;
  }

  /** Completes the result of each member, at once or after the confirms of its call. */
  void handle(List<BatchMember<T>> batch) {
    if (batch.stream().anyMatch(each -> each.received().needsOwnCall())) {
      handleOneByOne(batch, /* again= */ false);
    } else if (!handleTogether(batch)) {
      handleOneByOne(batch, /* again= */ true);
    }
  }

  /** Returns false if single calls must show which message has failed. */
  private boolean handleTogether(List<BatchMember<T>> batch) {
    CompletionStage<?> confirms;
    try {
      confirms = call(batch);
    } catch (Throwable e) { // the code of the application can throw anything
      return endTogether(batch, e);
    }
    var unused =
        confirms.handle(
            (value, failure) -> {
              if (!endTogether(batch, failure)) {
                batch.forEach(BatchAttempts::postponeForOwnCall);
              }
              return null;
            });
    return true;
  }

  /** Lets the message come again in a call of its own, without using an attempt. */
  private static void postponeForOwnCall(BatchMember<?> member) {
    member.received().requireOwnCall();
    boolean postponed = member.received().decide(FailureDecision.POSTPONED);
    Stages.complete(member.result(), postponed ? new NotHandled() : null);
  }

  /** Returns false, and does nothing, if single calls must show which message has failed. */
  private boolean endTogether(List<BatchMember<T>> batch, @Nullable Throwable failure) {
    if (failure != null && batch.size() > 1 && !failsAsAWhole(batch, failure)) {
      return false;
    }
    for (BatchMember<T> each : batch) {
      each.received().endedInCallOf(batch.size());
      // From its second outage failure on, a message is called alone, so that maxOutage can begin.
      if (failure != null
          && batch.size() > 1
          && each.received().settings().hasLastAttempt()
          && each.received().outage().hasFailed()) {
        each.received().requireOwnCall();
      }
      Stages.complete(each.result(), failure);
    }
    return true;
  }

  /**
   * Each message is decoded again, because the failed call may have changed its value.
   *
   * @param again whether the messages have used their turns in the rate limits for a failed call
   */
  private void handleOneByOne(List<BatchMember<T>> batch, boolean again) {
    SplitBatch split = new SplitBatch();
    if (batch.size() > 1) {
      batch.forEach(each -> each.received().splitBatch(split));
    }
    StoppedKeys stopped = new StoppedKeys();
    int failedInARow = 0;
    for (BatchMember<T> each : batch) {
      InboundDelivery d = each.received();
      Throwable failure = null;
      boolean needsTurn = again && d.isUndecided() && !stopped.contains(d);
      boolean mustWait =
          failedInARow >= MAX_OUTAGE_FAILURES || (needsTurn && !turns.await(d, split));
      if (mustWait && d.decide(FailureDecision.POSTPONED)) {
        failure = new NotHandled();
      } else if (d.isUndecided()) {
        try {
          if (!stopped.decodeInOrder(each.decoded(), decoder)) {
            throw new NotHandled();
          }
          CompletionStage<?> confirms = call(List.of(each));
          if (confirms != DeliveryHandler.DONE) {
            var unused =
                confirms.handle((value, problem) -> Stages.complete(each.result(), problem));
            failedInARow = 0;
            continue;
          }
        } catch (Throwable e) { // the code of the application can throw anything
          failure = e;
        }
        int weight = hasRequestedDelay(each) ? MAX_OUTAGE_FAILURES : 1;
        failedInARow =
            d.result() == Result.OUTAGE_FAILURE || backsOff(each, failure)
                ? failedInARow + weight
                : 0;
      }
      if (failure != null || d.comesAgain()) {
        stopped.add(d);
      }
      Stages.complete(each.result(), failure);
    }
  }

  /**
   * Single calls add load. So they are made only if a message has had an outage failure before, and
   * may be its cause, and if the dependency has not asked for a pause.
   */
  private boolean failsAsAWhole(List<BatchMember<T>> batch, Throwable failure) {
    return backsOff(batch.get(0), failure)
        && (batch.stream().allMatch(each -> !each.received().outage().hasFailed())
            || batch.stream().anyMatch(BatchAttempts::hasRequestedDelay));
  }

  private boolean backsOff(BatchMember<T> member, @Nullable Throwable failure) {
    return member.received().settings().exceptions().backsOff(failure);
  }

  private static boolean hasRequestedDelay(BatchMember<?> member) {
    FailureDecision made = member.received().decision();
    return made != null && made.hasRequestedDelay();
  }

  /**
   * Calls the handler once, with the whole {@code handlerTimeout}. In an ordered consumer, a
   * missing confirm is thrown too.
   */
  private CompletionStage<?> call(List<BatchMember<T>> batch) throws Exception {
    List<InboundDelivery> messages = batch.stream().map(BatchMember::received).toList();
    TimedCall timed = messages.get(0).call();
    if (timed != null) {
      timed.beginPart(messages);
    }
    try {
      HandlerCall call = new HandlerCall(messages, threads);
      CompletionStage<?> confirms =
          call.runBlocking(
              () ->
                  handler.handle(
                      batch.stream()
                          .<Delivery<T>>map(each -> each.decoded().forHandler(call))
                          .toList()));
      if (call.isOrdered()) {
        Stages.throwIfFailed(confirms);
      }
      return confirms;
    } finally {
      if (timed != null) {
        timed.endPart();
      }
      boolean unused = Thread.interrupted(); // the next call must not be interrupted
    }
  }
}
