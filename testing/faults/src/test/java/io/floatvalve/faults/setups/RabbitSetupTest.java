package io.floatvalve.faults.setups;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.run.Draw;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class RabbitSetupTest {
  @Test
  void lengthLimit_isDrawnWithEachOverflow_andWithoutOne() {
    assertThat(
            IntStream.rangeClosed(1, 100)
                .mapToObj(episode -> RabbitSetup.draw(new Draw(1, episode), true).policy())
                .filter(policy -> policy.containsKey("max-length"))
                .map(policy -> policy.getOrDefault("overflow", "no such key")))
        .containsOnly("drop-head", "reject-publish", "no such key");
  }
}
