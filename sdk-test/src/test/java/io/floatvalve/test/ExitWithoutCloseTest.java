package io.floatvalve.test;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A program whose {@code main} ends without closing its {@code Messaging}. */
final class ExitWithoutCloseTest {
  @Test
  void jvmEndsAfterTheMessagesOfMain_althoughADaemonKeepsPublishing(@TempDir Path folder)
      throws Exception {
    Path output = folder.resolve("output");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                Program.class.getName())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(90, SECONDS)).isTrue();
      assertThat(Files.readString(output)).contains("stored 500, callbacks 500");
    } finally {
      process.destroyForcibly();
    }
  }

  static final class Program {
    private Program() {}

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
