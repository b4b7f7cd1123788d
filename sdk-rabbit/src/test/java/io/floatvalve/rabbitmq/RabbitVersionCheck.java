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
    String requested = System.getenv("FLOATVALVE_BROKER");
    if (requested.equals("rabbitmq-4.3")) { // Debian's package, which moves on to later versions
      assertThat(node.isAtLeast("4.3")).as("%s is 4.3 or later", node.version()).isTrue();
    } else {
      assertThat("rabbitmq-" + node.version()).startsWith(requested + ".");
    }
  }
}
