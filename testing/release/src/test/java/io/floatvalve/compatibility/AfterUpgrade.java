package io.floatvalve.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.LatencyLog;
import io.floatvalve.Message;
import io.floatvalve.MessageHandler;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.compatibility.Orders.Storage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogReader;

/** A program that expects all that {@link BeforeUpgrade} has left, with any version's jars. */
public record AfterUpgrade(Storage storage, String uri, String source, Path folder) {
  /** The arguments are those of {@link BeforeUpgrade#main}. */
  public static void main(String[] args) throws Exception {
    of(args).run();
  }

  static AfterUpgrade of(String[] args) throws Exception {
    BeforeUpgrade.writeLocationOfJar(Path.of(args[3]));
    return new AfterUpgrade(Storage.valueOf(args[0]), args[1], args[2], Path.of(args[3]));
  }

  void run() throws Exception {
    try (Orders orders = Orders.declare(storage, uri, source)) {
      moveQueuedMessagesAndRetriesToDeadLetters(orders);
      expectOldAndNewDeadLetters(orders);
      expectLatencyLogToContinue(orders);
      assertThat(orders.messaging().health().findings())
          .extracting(Health.Finding::code)
          .doesNotContain("declaration-refused");
    }
  }

  private void moveQueuedMessagesAndRetriesToDeadLetters(Orders orders) throws Exception {
    Instant due = due();
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      expectEachOnce(
          consumer,
          Orders.ids("queued", "retry"),
          delivery -> {
            Message message = delivery.message();
            String id = message.messageId();
            assertThat(delivery.attempt()).as("attempt of %s", id).isEqualTo(lastAttempt(id));
            assertThat(message.headers()).containsOnlyKeys(Orders.message(id).headers().keySet());
            if (delivery.attempt() > 1) {
              assertThat(Instant.now()).as("arrival of %s", id).isAfter(due.minusSeconds(1));
            }
            if (storage != Storage.TOPIC) {
              assertThat(message.routingKey()).isEqualTo(orders.source());
            }
            delivery.deadLetter(BeforeUpgrade.REASON);
          });
      orders.awaitResults("dead_lettered", 2 * Orders.COUNT);
    }
  }

  private void expectOldAndNewDeadLetters(Orders orders) throws Exception {
    try (PullConsumer<byte[]> consumer = orders.consumeDeadLetters()) {
      expectEachOnce(
          consumer,
          Orders.ids("dead", "queued", "retry"),
          delivery -> {
            Map<String, Object> headers = delivery.message().headers();
            assertThat(headers)
                .containsEntry("x-floatvalve-reason", BeforeUpgrade.REASON)
                .containsEntry(
                    "x-floatvalve-attempts", lastAttempt(delivery.message().messageId()));
            assertThat(headers.get("x-floatvalve-failed-at")).isInstanceOf(Instant.class);
            if (storage == Storage.TOPIC) {
              assertThat(headers)
                  .containsEntry(
                      "x-floatvalve-origin-topic", "persistent://public/default/" + orders.source())
                  .containsKey("x-floatvalve-origin-id");
            } else {
              assertThat(headers).containsEntry("x-floatvalve-origin-queue", orders.source());
            }
            delivery.ack();
          });
    }
  }

  private static int lastAttempt(String id) {
    return id.startsWith("retry") ? 3 : 1;
  }

  static void expectEachOnce(
      PullConsumer<byte[]> consumer, List<String> ids, MessageHandler<byte[]> handler)
      throws Exception {
    List<String> missing = new ArrayList<>(ids);
    while (!missing.isEmpty()) {
      Delivery<byte[]> delivery = Orders.next(consumer);
      assertThat(delivery.message().messageId()).isIn(missing);
      missing.remove(delivery.message().messageId());
      expectWhole(delivery.message());
      handler.handle(delivery);
    }
    assertThat(consumer.poll(Duration.ofMillis(500))).as("one more message").isNull();
  }

  private static void expectWhole(Message received) {
    Message sent = Orders.message(received.messageId());
    assertThat(received.payload()).isEqualTo(sent.payload());
    assertThat(received.headers()).containsAllEntriesOf(sent.headers());
    assertThat(received)
        .returns(sent.key(), Message::key)
        .returns(sent.appId(), Message::appId)
        .returns(sent.type(), Message::type)
        .returns(sent.contentType(), Message::contentType)
        .returns(sent.contentEncoding(), Message::contentEncoding)
        .returns(sent.correlationId(), Message::correlationId)
        .returns(sent.replyTo(), Message::replyTo)
        .returns(sent.priority(), Message::priority)
        .returns(sent.timestamp(), Message::timestamp);
  }

  private void expectLatencyLogToContinue(Orders orders) throws IOException {
    Map<String, Long> before = countLatencies(folder);
    assertThat(before).containsEntry("orders.publish", 3L * Orders.COUNT);

    try (LatencyLog log = LatencyLog.open(folder, Duration.ofMillis(100));
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open()) {
      log.add("orders", publisher::latency);
      publisher.publish(Orders.message("new"));
    }

    Map<String, Long> after = countLatencies(folder);
    before.forEach((tag, count) -> assertThat(after).containsEntry(tag, count + 1));
  }

  /** Returns how many values all logs in the folder have for each tag. */
  static Map<String, Long> countLatencies(Path folder) throws IOException {
    Map<String, Long> counts = new HashMap<>();
    try (var files = Files.newDirectoryStream(folder, "latency-*.hlog")) {
      for (Path file : files) {
        try (var reader = new HistogramLogReader(file.toFile())) {
          while (reader.nextIntervalHistogram() instanceof Histogram interval) {
            counts.merge(interval.getTag(), interval.getTotalCount(), Long::sum);
          }
        }
      }
    }
    return counts;
  }

  Instant due() throws IOException {
    return Instant.parse(Files.readString(folder.resolve(BeforeUpgrade.DUE_FILE)));
  }
}
