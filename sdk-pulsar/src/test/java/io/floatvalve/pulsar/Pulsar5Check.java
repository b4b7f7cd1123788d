package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import org.junit.jupiter.api.Test;

/** Proves that the tests on Pulsar 5.0 use that broker. It runs only if it is named. */
@NeedsPulsar(ownProcess = true)
final class Pulsar5Check {
  @Test
  void broker_hasVersion5(PulsarNode node) {
    assertThat(node.rest().send("GET", "brokers/version", "")).isEqualTo("5.0.1");
  }
}
