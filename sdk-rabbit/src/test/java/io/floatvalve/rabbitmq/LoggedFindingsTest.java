package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the findings that {@code logLatencies} records. */
@NeedsRabbit
final class LoggedFindingsTest {
  private static final Duration INTERVAL = Duration.ofMillis(200);
  private static final String IDLE =
      "#\\[Finding: handlers-idle consumer=new_orders began=[\\d.]+ ";

  private final String queue = "logged-" + UUID.randomUUID();
  private final CountDownLatch release = new CountDownLatch(1);
  private final CountDownLatch handled = new CountDownLatch(20);

  @TempDir Path folder;

  @Test
  void finding_isLoggedUntilItEnds_withoutItsText_andWithoutStatistics(RabbitNode node)
      throws Exception {
    try (AdminServer api = AdminServer.start();
        RabbitMessaging messaging =
            RabbitMessaging.builder().uri(node.uri()).managementUri(api.url()).build()) {
      api.answer(200, "{}");
      messaging.logLatencies(folder, INTERVAL, 1 << 26);
      blockAKey(messaging);
      awaitLine(IDLE + "lasts=[\\d.]+]");
      release.countDown();
      handled.await();
      awaitLine(IDLE + "ended=[\\d.]+]");

      assertThat(api.requests().toString()).doesNotContain("/api/nodes");
      var unused = messaging.health();
      eventually()
          .untilAsserted(() -> assertThat(api.requests().toString()).contains("/api/nodes"));
    }
    assertThat(text()).doesNotContain("secret");
    assertThat(countWithHdrHistogram("new_orders.handler")).isEqualTo(20);
  }

  @Test
  void newFile_repeatsALastingFinding_andCloseEndsIt(RabbitNode node) throws Exception {
    String began;
    try (RabbitMessaging messaging = RabbitMessaging.create(node.uri())) {
      messaging.logLatencies(folder, INTERVAL, 1 << 26);
      var unused = messaging.publisher(queue).open().publishAsync(new byte[1]).join();
      String start = "#\\[Finding: messages-not-confirmed publisher=" + queue + " began=[\\d.]+ ";
      awaitLine(start + "lasts");
      began = text().replaceAll("(?s).*(" + start + ").*", "$1");
      for (Path file : files()) {
        Files.delete(file);
      }
      awaitLine(start + "lasts");
    }
    assertThat(text()).contains(began + "lasts", began + "ended");
  }

  private void blockAKey(RabbitMessaging messaging) {
    messaging.declare(queue);
    var orders = messaging.publisher(queue, Codec.text()).open();
    for (int i = 0; i < 20; i++) {
      orders.publish("secret payload", message -> message.key("secret key"));
    }
    messaging
        .consumer(queue)
        .name("new orders")
        .assumeSingleConsumer()
        .orderedBy(Message::key)
        .concurrency(4)
        .prefetch(50)
        .start(
            delivery -> {
              release.await();
              handled.countDown();
            });
  }

  private void awaitLine(String pattern) {
    eventually().untilAsserted(() -> assertThat(text()).containsPattern(pattern));
  }

  private long countWithHdrHistogram(String tag) throws IOException {
    long count = 0;
    for (Path file : files()) {
      try (var reader = new HistogramLogReader(file.toFile())) {
        while (reader.nextIntervalHistogram() instanceof Histogram each) {
          count += each.getTag().equals(tag) ? each.getTotalCount() : 0;
        }
      }
    }
    return count;
  }

  private String text() throws IOException {
    StringBuilder text = new StringBuilder();
    for (Path file : files()) {
      text.append(Files.readString(file));
    }
    return text.toString();
  }

  private List<Path> files() throws IOException {
    try (var files = Files.list(folder)) {
      return files.toList();
    }
  }
}
