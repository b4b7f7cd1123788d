package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.BackOffRule.Result.OUTAGE_FAILURE;
import static io.floatvalve.internal.flow.BackOffRule.Result.SUCCEEDED;
import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;

import io.floatvalve.internal.flow.BackOffRule.Result;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/** Reports calls of a consumer with 16 handlers to a {@link BackOffRule}. */
final class SimulatedCalls {
  static final int HANDLERS = 16;

  /** A message, which remembers its failures from one call to the next. */
  static final class Message implements BackOffRule.Member {
    private Result result;
    private OutageHistory outage = OutageHistory.NONE;

    Message with(Result next) {
      result = next;
      return this;
    }

    @Override
    public Result result() {
      return result;
    }

    @Override
    public OutageHistory outage() {
      return outage;
    }

    @Override
    public void setOutage(OutageHistory history) {
      outage = history;
    }
  }

  private final Random random = new Random(1);
  long now = START;
  BackOffRule rule = new BackOffRule(HANDLERS, SECOND, random, now);

  static List<Message> messages(int count) {
    return Stream.generate(Message::new).limit(count).toList();
  }

  /** Starts a call as soon as no pause prevents it, and returns that time. */
  long start() {
    now += pauseLeft() + MILLI;
    rule.callStarted(now);
    return now;
  }

  void end(long started, Message... batch) {
    now += MILLI;
    rule.callEnded(started, now);
    rule.recordResults(List.of(batch), started, now);
  }

  void call(Message... batch) {
    end(start(), batch);
  }

  void fail(Message message) {
    call(message.with(OUTAGE_FAILURE));
  }

  void othersFail(int count) {
    messages(count).forEach(this::fail);
  }

  void othersSucceed(int count) {
    messages(count).forEach(each -> call(each.with(SUCCEEDED)));
  }

  long pauseLeft() {
    return rule.pauseLeft(now);
  }
}
