package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import org.junit.jupiter.api.Test;

/** Proves which broker testing/bin/on-broker has chosen. It runs only if it is named. */
@NeedsRabbit(ownProcess = true)
final class RabbitVersionCheck {
  @Test
  void broker_hasTheRequestedVersion(RabbitNode node) {
    assertThat("rabbitmq-" + node.version()).startsWith(System.getenv("FLOATVALVE_BROKER") + ".");
  }
}
