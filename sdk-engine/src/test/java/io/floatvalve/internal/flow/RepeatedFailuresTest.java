package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.BackOffRule.Result.SUCCEEDED;
import static io.floatvalve.internal.flow.SimulatedCalls.HANDLERS;
import static io.floatvalve.internal.flow.SimulatedCalls.messages;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.SimulatedCalls.Message;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks what the {@link BackOffRule} does with messages that fail again. */
final class RepeatedFailuresTest {
  private final SimulatedCalls calls = new SimulatedCalls();

  private Message failBeforeAndAfter(int successes) {
    Message message = new Message();
    calls.fail(message);
    calls.othersSucceed(successes);
    calls.fail(message);
    return message;
  }

  @ParameterizedTest
  @CsvSource({"9, false", "10, true"})
  void message_keepsFailing_onceTenNewOnesHaveSucceeded(int successes, boolean expected) {
    assertThat(failBeforeAndAfter(successes).outage().last().keepsFailing()).isEqualTo(expected);
  }

  @Test
  void singleSuccessInAnOutage_delaysNoMessage() {
    calls.othersSucceed(1_000);
    calls.othersFail(25);

    assertThat(failBeforeAndAfter(1).outage().last().delayNanos()).isZero();
  }

  @Test
  void delay_doubles_andTheLimitStays() {
    Message bad = failBeforeAndAfter(10);
    List<Long> seconds = new ArrayList<>();

    for (int i = 0; i < 20; i++) {
      long delay = bad.outage().last().delayNanos();
      seconds.add(Duration.ofNanos(delay).toSeconds());
      calls.now += delay;
      calls.fail(bad);
    }

    assertThat(seconds).startsWith(1L, 2L, 4L, 8L, 16L, 30L, 30L);
    assertThat(calls.rule.limit()).isEqualTo(HANDLERS);
  }

  @ParameterizedTest
  @CsvSource({"1, false", "10, true"})
  void failuresBetweenManyRecoveries_areAnOverload(int recoveries, boolean expected) {
    Message bad = failBeforeAndAfter(20);
    List<Message> returning =
        messages(recoveries).stream().map(m -> failBeforeAndAfter(20)).toList();

    for (Message each : returning) {
      calls.call(each.with(SUCCEEDED));
      IntStream.range(0, 20).forEach(i -> calls.fail(bad));
    }

    assertThat(calls.rule.isReduced(calls.now)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"false, true", "true, false"})
  void limit_isRestored_unlessWaitingHasHelped(boolean helps, boolean restored) {
    Message bad = failBeforeAndAfter(30);
    List<Message> failed = messages(7);
    failed.forEach(calls::fail);
    calls.fail(bad);
    assertThat(calls.rule.limit()).isLessThan(HANDLERS);

    if (helps) {
      calls.call(failed.get(0).with(SUCCEEDED));
    }
    calls.othersSucceed(25);

    assertThat(calls.rule.limit() == HANDLERS).isEqualTo(restored);
  }
}
