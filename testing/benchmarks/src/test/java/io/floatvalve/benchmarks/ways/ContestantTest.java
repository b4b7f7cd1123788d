package io.floatvalve.benchmarks.ways;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.benchmarks.Progress;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ContestantTest {
  private final List<Integer> runs = new ArrayList<>();

  @Test
  void runsThatEndTooSoon_areRepeatedWithMoreMessages() throws Exception {
    Progress counted = new Contestant(this::twentyMessagesEachMillisecond, 0.1).measure();

    assertThat(counted.seconds()).isGreaterThanOrEqualTo(0.1);
    assertThat(counted.measured()).isEqualTo(runs.get(runs.size() - 1));
  }

  @Test
  void theFirstRun_isAWarmUp_evenIfItIsLongEnough() throws Exception {
    new Contestant(this::twentyMessagesEachMillisecond, 0.001).measure();

    assertThat(runs).hasSizeGreaterThan(1);
  }

  private Progress twentyMessagesEachMillisecond(int messages) throws Exception {
    runs.add(messages);
    return Progress.of(
        () -> {
          Thread.sleep(messages / 20);
          return messages;
        });
  }
}
