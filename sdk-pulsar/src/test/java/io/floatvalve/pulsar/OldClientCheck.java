package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.MessagingException;
import io.floatvalve.testkit.CapturedLog;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;

/**
 * Runs only if it is named, with {@code FLOATVALVE_PULSAR_CLIENT=3.1.3}, which Spring Boot 3.2
 * selects.
 */
final class OldClientCheck {
  @Test
  void consumer_failsAtOnce_andNamesTheRemedy() throws Exception {
    try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        var log = CapturedLog.start();
        var messaging = PulsarMessaging.create("pulsar://127.0.0.1:" + silent.getLocalPort())) {
      assertThat(log.text()).contains("too old");
      assertThatThrownBy(() -> messaging.consumer("orders").subscription("s").start(each -> {}))
          .isInstanceOf(MessagingException.class)
          .hasMessageContainingAll("4.0.11", "pulsar.version");
    }
  }
}
