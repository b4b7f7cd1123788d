package io.floatvalve.test;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.testkit.CapturedLog;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** A common mistake gets one warning with its cause, and correct code gets none. */
@Isolated("reads the log")
final class MistakesTest {
  private final CapturedLog log = CapturedLog.start();
  private final InMemoryMessaging messaging = InMemoryMessaging.create();

  @AfterEach
  void close() {
    messaging.close();
    log.close();
  }

  @Test
  void concurrencyThatCannotBeReached_isReportedOnce() {
    for (int start = 0; start < 2; start++) {
      messaging.consumer("a").concurrency(8).ordered().start(delivery -> {});
      messaging.consumer("b").concurrency(8).prefetch(1).start(delivery -> {});
      messaging.consumer("c").concurrency(8).prefetch(4).startBatch(2, Duration.ZERO, batch -> {});
    }
    messaging.consumer("fine").ordered().start(delivery -> {});
    messaging.consumer("fine").prefetch(1).start(delivery -> {});
    messaging.consumer("fine").concurrency(8).prefetch(8).start(delivery -> {});

    assertThat(log.text())
        .containsOnlyOnce("'a': concurrency(8) is lowered to 1, because ordered()")
        .containsOnlyOnce("'b': concurrency(8) is lowered to 1, because prefetch(1)")
        .containsOnlyOnce("'c': concurrency(8) is lowered to 4")
        .doesNotContain("'fine'");
  }

  private void publishWithoutKeys(String queue, int count) {
    messaging.publisher(queue, Codec.text()).open().publishAll(Collections.nCopies(count, "order"));
  }

  @Test
  void orderedByWithoutAnyKey_isReportedOnce() {
    messaging.publisher("some", Codec.text()).open().publish("order", message -> message.key("k"));
    for (String queue : List.of("some", "none")) {
      publishWithoutKeys(queue, 300);
      messaging.consumer(queue).orderedBy(Message::key).start(delivery -> {});
      messaging.awaitIdle();
    }

    eventually().until(() -> log.text().contains("'none': orderedBy"));
    assertThat(log.text()).containsOnlyOnce("has found no key");
  }

  @Test
  void backlogWithoutKeys_isNamedAsTheCauseOfIdleHandlers() {
    CountDownLatch end = new CountDownLatch(1);
    publishWithoutKeys("orders", 50);
    messaging.consumer("orders").orderedBy(Message::key).start(delivery -> end.await());
    try {
      eventually().until(() -> messaging.explain().contains("no message has a key"));
    } finally {
      end.countDown();
    }
  }

  @Test
  void publisherForEachMessage_isReportedOnce() {
    for (int i = 0; i < 300; i++) {
      messaging.publisher("closed").open().close();
      messaging.publisher("tenant-" + i).open();
      messaging.publisher("orders").open();
    }

    assertThat(log.text())
        .containsOnlyOnce("one for each message")
        .contains("256 publishers for queue 'orders'")
        .doesNotContain("memoryLimit");
  }

  @Test
  void publisherForEachMessage_isNamedAsTheCauseOfAFullHeap() {
    for (int i = 0; i < 300; i++) {
      messaging.publisher("orders").memoryLimit(Runtime.getRuntime().maxMemory() / 10).open();
    }

    assertThat(log.text())
        .containsOnlyOnce("one for each message")
        .contains("11 publishers for queue 'orders'");
  }
}
