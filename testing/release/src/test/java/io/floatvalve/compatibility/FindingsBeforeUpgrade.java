package io.floatvalve.compatibility;

import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** A program that uses the API of 0.4.0, and leaves a latency log with a finding. */
public final class FindingsBeforeUpgrade {
  static final String FINDING = "messages-not-confirmed";

  private FindingsBeforeUpgrade() {}

  /** The arguments are the broker's URI, a routing key without a queue, and a folder for files. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[2]);
    BeforeUpgrade.writeLocationOfJar(folder);
    try (RabbitMessaging messaging = RabbitMessaging.create(args[0])) {
      messaging.logLatencies(folder, Duration.ofSeconds(1), 100 << 20);
      Publisher<byte[]> unbound =
          messaging.exchangePublisher("amq.direct", args[1], Codec.bytes()).name("unbound").open();
      for (int i = 0;
          i < 600 && readLogs(folder).lines().filter(line -> line.contains(FINDING)).count() < 3;
          i++) {
        unbound.publishAsync(Orders.message("returned-" + i)).join();
        Thread.sleep(100);
      }
    }
  }

  static String readLogs(Path folder) throws IOException {
    StringBuilder text = new StringBuilder();
    try (var logs = Files.newDirectoryStream(folder, "latency-*.hlog")) {
      for (Path log : logs) {
        text.append(Files.readString(log));
      }
    }
    return text.toString();
  }
}
