package io.floatvalve.faults.deployments;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.ledger.Ledger;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ResultTest {
  private static final List<Integer> NONE = List.of();
  private static final Result CLEAN = dropping();

  private static Result dropping(Integer... numbers) {
    return new Result(List.of(numbers), NONE, NONE, false, Duration.ZERO);
  }

  private static List<Integer> lostOfThreeMissing(Result result, Result plain, int ceiling) {
    Ledger ledger = new Ledger();
    List.of(0, 1, 2).forEach(ledger::confirmed);
    result.judge(plain, ceiling, ledger);
    return ledger.lost();
  }

  @Test
  void missingMessage_isExcusedOnlyIfTheBrokerDroppedIt() {
    assertThat(lostOfThreeMissing(dropping(0, 1), dropping(5, 6, 7), 0)).containsExactly(2);
    assertThat(lostOfThreeMissing(dropping(0, 1), CLEAN, 250)).containsExactly(2);
  }

  @Test
  void dropsBeyondThePlainClientAndTheCeiling_areLosses() {
    assertThat(lostOfThreeMissing(dropping(0, 1, 2), dropping(0, 1), 2)).hasSize(3);
  }

  @Test
  void otherHarm_isAViolation_unlessThePlainClientHasItToo() {
    Result harmed = new Result(NONE, List.of(1), List.of(2), true, Result.MAX_WAIT);
    Ledger ledger = new Ledger();
    ledger.allowEmpty();

    harmed.judge(harmed, 0, ledger);
    assertThat(ledger.violations()).isEmpty();

    harmed.judge(CLEAN, 0, ledger);
    assertThat(ledger.violations()).hasSize(4);
  }
}
