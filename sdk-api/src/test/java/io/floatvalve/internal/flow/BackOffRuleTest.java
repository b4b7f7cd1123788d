package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.BackOffRule.OutageFailure;
import io.floatvalve.internal.flow.BackOffRule.Result;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Whole outages are in {@code OutageTest}, in simulated time. */
final class BackOffRuleTest {
  private record Call(
      Result result, int attempt, OutageFailure lastOutageFailure, List<Boolean> countedAsAttempt)
      implements BackOffRule.Member {
    @Override
    public void recordOutageFailure(OutageFailure next, boolean isAttempt) {
      countedAsAttempt.add(isAttempt);
    }
  }

  @Test
  void restartInAnOutage_countsNoAttemptAfterOneSuccess() {
    BackOffRule restarted = new BackOffRule(1, new Random(1), 100);
    List<Boolean> countedAsAttempt = new ArrayList<>();

    restarted.recordResults(
        List.of(new Call(Result.SUCCEEDED, 1, null, countedAsAttempt)), 101, 102);
    restarted.recordResults(
        List.of(new Call(Result.OUTAGE_FAILURE, 1, new OutageFailure(1, 99), countedAsAttempt)),
        103,
        104);

    assertThat(countedAsAttempt).containsExactly(false);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 50})
  void failedBatch_excusesAFailingMessage_untilManyOthersHaveSucceeded(int successes) {
    BackOffRule rule = new BackOffRule(1, new Random(1), 0);
    List<Boolean> counted = new ArrayList<>();

    rule.recordResults(List.of(new Call(Result.BATCH_OUTAGE_FAILURE, 1, null, counted)), 1, 2);
    for (int i = 0; i < successes; i++) {
      rule.recordResults(List.of(new Call(Result.SUCCEEDED, 1, null, counted)), 3, 4);
    }
    rule.recordResults(
        List.of(new Call(Result.OUTAGE_FAILURE, 1, new OutageFailure(1, 2), counted)), 5, 6);

    assertThat(counted).containsExactly(false, successes == 50);
  }

  @Test
  void oldFailures_areForgotten() {
    RecentResults recent = new RecentResults();
    LongStream.rangeClosed(1, 30).forEach(message -> recent.add(message, true, true));
    assertThat(recent.othersSucceed(99)).isFalse();

    IntStream.range(0, 40).forEach(i -> recent.add(RecentResults.UNKNOWN_MESSAGE, true, false));
    assertThat(recent.othersSucceed(99)).isTrue();
  }

  @Test
  void skippedTimeInWhichOthersSucceed_endsAnOutage() {
    BackOffRule rule = new BackOffRule(1, new Random(1), 0);
    for (int i = 1; i <= 10; i++) {
      rule.recordResults(
          List.of(new Call(Result.OUTAGE_FAILURE, 1, null, new ArrayList<>())), i, i);
    }
    assertThat(rule.isOutage()).isTrue();

    rule.skipTime(true, 11);
    assertThat(rule.isOutage()).isFalse();
  }
}
