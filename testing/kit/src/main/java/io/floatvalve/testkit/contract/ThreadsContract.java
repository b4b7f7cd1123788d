package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.GRACE;
import static io.floatvalve.testkit.contract.Waits.awaitOpen;
import static io.floatvalve.testkit.contract.Waits.eventually;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static io.floatvalve.testkit.contract.Waits.poll;
import static io.floatvalve.testkit.contract.Waits.timeOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Looks at all threads of the JVM, so no other test runs beside it. */
@Isolated
public abstract class ThreadsContract extends Contract {
  /** Creates the tests. */
  protected ThreadsContract() {}

  @Test
  void closeOfMessaging_closesConsumersAndEndsThreads(Fixture fixture) throws Exception {
    fixture.publish("m", 100);
    Set<Thread> before = Thread.getAllStackTraces().keySet();
    Messaging messaging = fixture.messaging();
    fixture
        .consumer()
        .retryDelays(Duration.ofMillis(300))
        .start(
            delivery -> {
              if (delivery.value().equals("m-7")) {
                delivery.deadLetter("bad");
              } else if (delivery.value().equals("m-8") && delivery.attempt() == 1) {
                delivery.retry();
              }
            });
    fixture.awaitAcknowledged(99);
    fixture.awaitDeadLettered(1);
    fixture.consumer().pull();

    messaging.close();

    fixture.assertNoneOpen("consumer");
    eventually(
        () -> assertThat(newThreads(before)).as("threads that still run after close()").isEmpty());
    assertThatExceptionOfType(MessagingException.class)
        .isThrownBy(() -> fixture.consumer().start(delivery -> {}))
        .withMessageContaining("closed");
    messaging.close();
  }

  /**
   * Returns the names of threads that are not in {@code before}. Ignores those of test libraries.
   */
  private static List<String> newThreads(Set<Thread> before) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.isAlive() && !before.contains(thread))
        .map(Thread::getName)
        .filter(
            name ->
                !name.startsWith("awaitility")
                    && !name.startsWith("junit-")
&& !name.startsWith("ForkJoinPool.commonPool")
                    && !name.startsWith("CompletableFutureDelayScheduler")
                    && !name.startsWith("globalEventExecutor"))
        .toList();
  }
}
