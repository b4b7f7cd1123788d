package io.floatvalve.test;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.testkit.ChildJvm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Programs that end in other ways than with {@code close} in {@code main}. */
final class JvmExitTest {
  @Test
  void jvmEndsAfterTheMessagesOfMain_althoughADaemonKeepsPublishing(@TempDir Path folder)
      throws Exception {
    assertThat(run(WithoutClose.class, folder)).contains("stored 500, callbacks 500");
  }

  @Test
  void shutdownHook_doesNotWaitForTheReplyCallbackThatExits(@TempDir Path folder) throws Exception {
    assertThat(run(ExitInACallback.class, folder)).contains("closed");
  }

  @ParameterizedTest
  @ValueSource(strings = {"close", "suspend"})
  void shutdownHook_waitsOnlyForHandlersThatDoNotExit(String firstStep, @TempDir Path folder)
      throws Exception {
    assertThat(run(ExitInAHandler.class, folder, firstStep))
        .containsSubsequence("handled", "closed");
  }

  @Test
  void shutdownHook_waitsOnlyForPublishCallbacksThatDoNotExit(@TempDir Path folder)
      throws Exception {
    assertThat(run(ExitInPublishCallbacks.class, folder, "1"))
        .contains("stored 1200, callbacks 1200");
  }

  @Test
  void shutdownHook_runsAllCallbacks_ifManyOfThemExit(@TempDir Path folder) throws Exception {
    assertThat(run(ExitInPublishCallbacks.class, folder, "50"))
        .contains("stored 1200, callbacks 1200");
  }

  private static String run(Class<?> program, Path folder, String... arguments) throws Exception {
    Path output = folder.resolve("output");
    Process process =
        ChildJvm.of(program, arguments).options("-XX:TieredStopAtLevel=1").startWritingTo(output);
    try {
      assertThat(process.waitFor(90, SECONDS)).isTrue();
      return Files.readString(output);
    } finally {
      process.destroyForcibly();
    }
  }

  static final class ExitInACallback {
    private ExitInACallback() {}

    public static void main(String[] args) {
      InMemoryRabbitMessaging messaging = InMemoryRabbitMessaging.create();
      Runnable close = () -> System.out.println("closed: " + messaging.close(Duration.ofHours(1)));
      Runtime.getRuntime().addShutdownHook(new Thread(close));
      messaging.declare("prices");
      var prices = messaging.requester("prices", Codec.text(), Codec.text()).open();
      var unused = prices.requestAsync("tea").thenRun(() -> System.exit(0));
      messaging.consumer("prices", Codec.text()).startReplying(Codec.text(), request -> "3 EUR");
    }
  }

  static final class ExitInAHandler {
    private ExitInAHandler() {}

    public static void main(String[] args) {
      InMemoryMessaging messaging = InMemoryMessaging.create();
      Runnable close =
          () -> {
            if (args[0].equals("suspend")) { // as the starter for Spring does
              ((BrokerMessaging) messaging).suspend(Duration.ofHours(1));
            }
            System.out.println("closed: " + messaging.close(Duration.ofHours(1)));
          };
      Runtime.getRuntime().addShutdownHook(new Thread(close));
      messaging.declare("jobs");
      messaging.publisher("jobs", Codec.text()).open().publishAll(List.of("work", "exit"));
      CountDownLatch working = new CountDownLatch(1);
      messaging
          .consumer("jobs", Codec.text())
          .concurrency(2)
          .start(
              job -> {
                if (job.value().equals("exit")) {
                  working.await();
                  System.exit(0);
                }
                working.countDown();
                Thread.sleep(700); // beyond the first search for exiting handlers
                System.out.println("handled");
              });
    }
  }

  /** There are more messages than threads for callbacks. The argument says how many exit. */
  static final class ExitInPublishCallbacks {
    private ExitInPublishCallbacks() {}

    public static void main(String[] args) {
      InMemoryMessaging messaging = InMemoryMessaging.create();
      messaging.declare("orders");
      var orders =
          messaging.publisher("orders").rateLimit(RateLimit.messagesPerSecond(1_500)).open();
      AtomicInteger callbacks = new AtomicInteger();
      AtomicInteger exits = new AtomicInteger(Integer.parseInt(args[0]));
      CompletableFuture<Boolean> published = new CompletableFuture<>();
      Runnable close =
          () -> {
            published.join();
            orders.flush(Duration.ofHours(1));
            int stored = messaging.messages("orders").size();
            messaging.close(Duration.ofHours(1));
            System.out.println("stored " + stored + ", callbacks " + callbacks);
          };
      Runtime.getRuntime().addShutdownHook(new Thread(close));
      Thread main = Thread.currentThread();
      Runnable callback =
          () -> {
            callbacks.incrementAndGet();
            if (!Thread.currentThread().equals(main) && exits.getAndDecrement() > 0) {
              System.exit(0);
            }
          };
      for (int i = 0; i < 1_200; i++) {
        var unused = orders.publishAsync(new byte[1]).thenRun(callback);
      }
      published.complete(true);
    }
  }

  static final class WithoutClose {
    private WithoutClose() {}

    public static void main(String[] args) {
      InMemoryMessaging messaging = InMemoryMessaging.create();
      Thread daemon = new Thread(() -> publishForEver(slowPublisher(messaging, "metrics")));
      daemon.setDaemon(true);
      daemon.start();
      Publisher<byte[]> orders = slowPublisher(messaging, "orders");
      AtomicInteger callbacks = new AtomicInteger();
      for (int i = 0; i < 500; i++) {
        var unused = orders.publishAsync(new byte[1]).thenRun(callbacks::incrementAndGet);
      }
      Runnable report =
          () ->
              System.out.println(
                  "stored " + messaging.messages("orders").size() + ", callbacks " + callbacks);
      Runtime.getRuntime().addShutdownHook(new Thread(report));
    }

    private static Publisher<byte[]> slowPublisher(InMemoryMessaging messaging, String queue) {
      messaging.declare(queue);
      return messaging.publisher(queue).rateLimit(RateLimit.messagesPerSecond(500)).open();
    }

    private static void publishForEver(Publisher<byte[]> publisher) {
      while (true) {
        var unused = publisher.publishAsync(new byte[1]);
      }
    }
  }
}
