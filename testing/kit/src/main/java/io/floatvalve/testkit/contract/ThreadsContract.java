package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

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
