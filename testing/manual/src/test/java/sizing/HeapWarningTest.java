package sizing;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.test.InMemoryMessaging;
import io.floatvalve.testkit.CapturedLog;
import org.junit.jupiter.api.Test;

final class HeapWarningTest {
  @Test
  void openLimitsAboveTheHeap_logOneWarning_andThatOfAConsumerCountsTwice() {
    long moreThanHalf = Runtime.getRuntime().maxMemory() / 2 + 1;
    try (var log = CapturedLog.start();
        var messaging = InMemoryMessaging.create()) {
      var publisher = messaging.publisher("orders").memoryLimit(moreThanHalf);
      var consumer = messaging.consumer("orders").memoryLimit(moreThanHalf / 2 + 1);
      publisher.open().close();
      consumer.pull().close();
      publisher.open();
      assertThat(log.text()).doesNotContain("lower memoryLimit");

      consumer.pull();
      assertThat(log.text()).contains("lower memoryLimit");

      consumer.pull();
      assertThat(log.text()).containsOnlyOnce("lower memoryLimit");
    }
  }
}
