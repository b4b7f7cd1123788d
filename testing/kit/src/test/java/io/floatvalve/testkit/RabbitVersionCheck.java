package io.floatvalve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Proves which broker testing/tests-on-rabbitmq uses. Maven runs it only if it is named. */
@NeedsRabbit(ownProcess = true)
final class RabbitVersionCheck {
  @Test
  void broker_hasTheRequestedVersion(RabbitNode node) {
    assertThat(node.version()).startsWith(System.getProperty("floatvalve.rabbitVersion") + ".");
  }
}
