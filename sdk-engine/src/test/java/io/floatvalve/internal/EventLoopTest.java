package io.floatvalve.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.internal.event.Events;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests of the thread that calls the event listener of the application. */
class EventLoopTest {
  private static Event event(int number) {
    return Events.of(Event.Type.CONNECTION_LOST, "a broker", "attempt " + number);
  }

  @Test
  void listenerThatThrows_receivesTheNextEvent() {
    List<Event> received = new CopyOnWriteArrayList<>();
    EventLoop<Event> loop =
        new EventLoop<>(
            "test",
            e -> {
              received.add(e);
              throw new AssertionError("caused by the test");
            });

    for (int i = 0; i < 5; i++) {
      loop.accept(event(i));
    }

    await().until(() -> received.size() == 5);
    loop.close(Duration.ZERO);
  }

  @Test
  void eventsForASlowListener_areDroppedAndCounted() throws Exception {
    CountDownLatch go = new CountDownLatch(1);
    List<Event> received = new CopyOnWriteArrayList<>();
    EventLoop<Event> loop =
        new EventLoop<>(
            "test",
            e -> {
              try {
                assertThat(go.await(20, TimeUnit.SECONDS)).isTrue();
              } catch (InterruptedException interrupt) {
                Thread.currentThread().interrupt();
              }
              received.add(e);
            });

    for (int i = 0; i < 11_000; i++) {
      loop.accept(event(i));
    }
    go.countDown();

    assertThat(loop.dropped()).isBetween(998L, 1_000L);
    await().until(() -> received.size() + loop.dropped() == 11_000);
    loop.close(Duration.ZERO);
  }

  @Test
  void shutdownHook_doesNotWaitForTheListenerThatExits() throws Exception {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String classes = System.getProperty("java.class.path");
    Process process = new ProcessBuilder(java, "-cp", classes, Exiting.class.getName()).start();
    try {
      assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
      assertThat(process.exitValue()).isEqualTo(7);
    } finally {
      process.destroyForcibly();
    }
  }

  static final class Exiting {
    private Exiting() {}

    public static void main(String[] args) throws InterruptedException {
      EventLoop<Integer> loop = new EventLoop<>("test", System::exit);
      Runtime.getRuntime().addShutdownHook(new Thread(() -> loop.close(Duration.ofHours(1))));
      loop.accept(7);
      new CountDownLatch(1).await();
    }
  }
}
