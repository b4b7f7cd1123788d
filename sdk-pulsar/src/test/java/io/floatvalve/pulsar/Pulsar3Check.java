package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import org.junit.jupiter.api.Test;

/** Proves that the tests on Pulsar 3.0 use that broker. It runs only if it is named. */
@NeedsPulsar(ownProcess = true)
final class Pulsar3Check {
  @Test
  void broker_isOld_andHasNoBatchIndexAcknowledgement(PulsarNode node) {
    assertThat(node.rest().send("GET", "brokers/version", "")).isEqualTo("3.0.7");
    assertThat(node.rest().send("GET", "brokers/configuration/runtime", ""))
        .containsPattern("\"acknowledgmentAtBatchIndexLevelEnabled\":\"?false");
  }
}
