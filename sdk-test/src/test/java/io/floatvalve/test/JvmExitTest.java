package io.floatvalve.test;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.testkit.ChildJvm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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

  private static String run(Class<?> program, Path folder) throws Exception {
    Path output = folder.resolve("output");
    Process process =
        ChildJvm.of(program).options("-XX:TieredStopAtLevel=1").startWritingTo(output);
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
