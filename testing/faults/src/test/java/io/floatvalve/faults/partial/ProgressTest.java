package io.floatvalve.faults.partial;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class ProgressTest {
  private final Progress progress = new Progress();

  @Test
  void steadyFlow_stallsForTheTimeOfTenMessages() {
    LongStream.range(0, 100).forEach(progress::record);
    assertThat(progress.longestStall(0, 100)).isEqualTo(Duration.ofNanos(10));
  }

  @Test
  void fewMessages_doNotEndAStall() {
    LongStream.of(20, 40, 60, 80).forEach(progress::record);
    assertThat(progress.longestStall(0, 100)).isEqualTo(Duration.ofNanos(100));
  }

  @Test
  void stall_lastsUntilTheEndOfTheFailure() {
    LongStream.range(0, 200).filter(time -> time < 30 || time > 100).forEach(progress::record);
    assertThat(progress.longestStall(0, 100)).isEqualTo(Duration.ofNanos(80));
  }
}
