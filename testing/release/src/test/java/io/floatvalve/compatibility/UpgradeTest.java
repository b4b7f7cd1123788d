package io.floatvalve.compatibility;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.LatencyLog;
import io.floatvalve.Message;
import io.floatvalve.MessageHandler;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogReader;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Reader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The current code continues where a release has stopped. If the released jars are missing, the
 * test builds them with {@code testing/release/build-releases}.
 */
@Timeout(value = 10, unit = MINUTES)
@Execution(ExecutionMode.CONCURRENT)
final class UpgradeTest {
  private static final Path RELEASED_JARS =
      Path.of(System.getenv("HOME"), ".cache/floatvalve/released");
  private static final String FIRST_RELEASE = "db3740f1";
  private static final String SECOND_RELEASE = "cc727b10";
  private static final String THIRD_RELEASE = "29669aa0";

  private final String source = "orders-" + UUID.randomUUID();

  @TempDir Path folder;

  @ParameterizedTest
  @ValueSource(strings = {FIRST_RELEASE, SECOND_RELEASE, THIRD_RELEASE})
  @NeedsRabbit
  void defaultQueueOfARelease_isReadWhole(String release, RabbitNode node) throws Exception {
    upgrade(release, Storage.DEFAULT_QUEUE, node.uri());
  }

  @ParameterizedTest
  @ValueSource(strings = {FIRST_RELEASE, SECOND_RELEASE, THIRD_RELEASE})
  @NeedsRabbit
  void classicQueueOfARelease_isReadWhole(String release, RabbitNode node) throws Exception {
    upgrade(release, Storage.CLASSIC_QUEUE, node.uri());
  }

  @ParameterizedTest
  @ValueSource(strings = {FIRST_RELEASE, SECOND_RELEASE, THIRD_RELEASE})
  @NeedsPulsar
  void topicOfARelease_isReadWhole(String release, PulsarNode node) throws Exception {
    upgrade(release, Storage.TOPIC, node.serviceUrl());
  }

  /** If the retry queue can expire, this release moves its retries to the source when it closes. */
  @ParameterizedTest
  @CsvSource({"DEFAULT_QUEUE, quorum", "CLASSIC_QUEUE, classic"})
  @NeedsRabbit
  void retriesInTheSource_keepTheirAttemptAndDelay(Storage storage, String type, RabbitNode node)
      throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    try (Connection plain = factory.newConnection()) {
      Channel channel = plain.createChannel();
      Map<String, Object> arguments = Map.of("x-queue-type", type, "x-expires", 600_000);
      channel.queueDeclare(source + ".retry", true, false, false, arguments);

      runRelease(SECOND_RELEASE, BeforeUpgrade.class, storage, node.uri(), Duration.ofSeconds(25));

      // Counting leaves the messages as the release has stored them. Receiving would not.
      eventually().until(() -> channel.messageCount(source), ready -> ready == 2 * Orders.COUNT);
      assertThat(channel.messageCount(source + ".retry")).isZero();
      assertThat(channel.messageCount(source + ".dead")).isEqualTo(Orders.COUNT);
    }
    assertThat(Instant.now()).as("an early retry can be noticed").isBefore(due().minusSeconds(5));
    continueWithCurrentCode(storage, node.uri());
  }

  @ParameterizedTest
  @EnumSource(names = {"DEFAULT_QUEUE", "CLASSIC_QUEUE"})
  @NeedsRabbit
  void outageFailureInARetryQueue_isRead(Storage storage, RabbitNode node) throws Exception {
    retryAfterAnOutageFailure(storage, node.uri());

    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    try (Connection plain = factory.newConnection()) {
      Channel channel = plain.createChannel();
      GetResponse retry =
          eventually().until(() -> channel.basicGet(source + ".retry", true), next -> next != null);

      assertThat(retry.getProps().getHeaders())
          .containsEntry("x-floatvalve-retry-attempts", 1)
          .containsKey("x-floatvalve-refusal");
    }
  }

  @Test
  @NeedsPulsar
  void outageFailureInARetryTopic_isRead(PulsarNode node) throws Exception {
    retryAfterAnOutageFailure(Storage.TOPIC, node.serviceUrl());

    try (PulsarClient plain = PulsarClient.builder().serviceUrl(node.serviceUrl()).build()) {
      assertThat(lastProperties(plain, source + "-billing-RETRY"))
          .containsEntry("floatvalve-attempts", "1")
          .containsKey("floatvalve-refusal");
    }
  }

  @Test
  @NeedsPulsar
  void deadLettersThatNameTheirTopic_areReplayedWithoutThatName(PulsarNode node) throws Exception {
    String uri = node.serviceUrl();
    runRelease(THIRD_RELEASE, BeforeUpgrade.class, Storage.TOPIC, uri, Duration.ofMinutes(10));

    try (Orders orders = Orders.declare(Storage.TOPIC, uri, source);
        PulsarClient plain = PulsarClient.builder().serviceUrl(uri).build()) {
      assertThat(lastProperties(plain, source + ".dead"))
          .containsEntry("floatvalve-kept-in", "persistent://public/default/" + source + ".dead");

      assertThat(orders.messaging().deadLetters(source + ".dead").subscription("billing").replay())
          .isEqualTo(Orders.COUNT);

      assertThat(lastProperties(plain, source + "-billing-RETRY"))
          .hasEntrySatisfying(
              "floatvalve-message-id", id -> assertThat(id).isIn(Orders.ids("dead")))
          .doesNotContainKey("floatvalve-kept-in");
    }
  }

  /**
   * Lets the current code receive the retry of an outage failure, and retry it once more. Its
   * consumer has no {@code backOffOn}. So the new retry has the header for outage failures only if
   * the release has written that header, and the current code has read it.
   */
  private void retryAfterAnOutageFailure(Storage storage, String uri) throws Exception {
    runRelease(THIRD_RELEASE, OutageBeforeUpgrade.class, storage, uri, Duration.ofSeconds(5));

    try (Orders orders = Orders.declare(storage, uri, source);
        PullConsumer<byte[]> consumer = orders.consume()) {
      expectEachOnce(
          consumer,
          List.of(OutageBeforeUpgrade.ID),
          delivery -> {
            assertThat(Instant.now()).as("arrival").isAfter(due().minusSeconds(1));
            assertThat(delivery.attempt()).isOne();
            assertThat(delivery.message().headers())
                .containsOnlyKeys(Orders.message(OutageBeforeUpgrade.ID).headers().keySet());
            delivery.retryAfter(Duration.ofMinutes(10));
          });
    }
  }

  /** Returns the properties of the message that was stored last in a topic. */
  private static Map<String, String> lastProperties(PulsarClient client, String topic)
      throws IOException {
    try (Reader<byte[]> reader =
        client
            .newReader()
            .topic(topic)
            .startMessageId(MessageId.latest)
            .startMessageIdInclusive()
            .create()) {
      assertThat(reader.hasMessageAvailable()).as("%s has a message", topic).isTrue();
      return reader.readNext().getProperties();
    }
  }

  private void upgrade(String release, Storage storage, String uri) throws Exception {
    runRelease(release, BeforeUpgrade.class, storage, uri, Duration.ofSeconds(12));
    continueWithCurrentCode(storage, uri);
  }

  private void continueWithCurrentCode(Storage storage, String uri) throws Exception {
    try (Orders orders = Orders.declare(storage, uri, source)) {
      moveQueuedMessagesAndRetriesToDeadLetters(orders, storage);
      expectOldAndNewDeadLetters(orders, storage);
      expectLatencyLogToContinue(orders);
      assertThat(orders.messaging().health().findings())
          .extracting(Health.Finding::code)
          .doesNotContain("declaration-refused");
    }
  }

  private void runRelease(
      String release, Class<?> program, Storage storage, String uri, Duration retryDelay)
      throws Exception {
    Path jars = jarsOf(release);
    Path output = folder.resolve("output");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                jars + "/*" + File.pathSeparator + System.getProperty("java.class.path"),
                program.getName(),
                storage.name(),
                uri,
                source,
                folder.toString(),
                retryDelay.toString())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      boolean succeeded = process.waitFor(2, MINUTES) && process.exitValue() == 0;
      assertThat(succeeded).as("the release ran: %s", Files.readString(output)).isTrue();
    } finally {
      process.destroyForcibly();
    }
    assertThat(Path.of(read(BeforeUpgrade.JAR_FILE))).hasParent(jars);
  }

  private Path jarsOf(String release) throws Exception {
    Path jars = RELEASED_JARS.resolve(release);
    if (!Files.isDirectory(jars)) {
      Path output = folder.resolve("build-output");
      Process build =
          new ProcessBuilder("./build-releases")
              .redirectErrorStream(true)
              .redirectOutput(output.toFile())
              .start();
      int exitCode = build.waitFor();
      assertThat(exitCode).as("the releases were built: %s", Files.readString(output)).isZero();
    }
    return jars.toRealPath();
  }

  private void moveQueuedMessagesAndRetriesToDeadLetters(Orders orders, Storage storage)
      throws Exception {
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
    }
  }

  private static void expectOldAndNewDeadLetters(Orders orders, Storage storage) throws Exception {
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

  private static void expectEachOnce(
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
    Map<String, Long> before = countLatencies();
    assertThat(before).containsEntry("orders.publish", 3L * Orders.COUNT);

    try (LatencyLog log = LatencyLog.open(folder, Duration.ofMillis(100));
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open()) {
      log.add("orders", publisher::latency);
      publisher.publish(Orders.message("new"));
    }

    Map<String, Long> after = countLatencies();
    before.forEach((tag, count) -> assertThat(after).containsEntry(tag, count + 1));
  }

  /** Returns how many values all logs in the folder have for each tag. */
  private Map<String, Long> countLatencies() throws IOException {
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

  private Instant due() throws IOException {
    return Instant.parse(read(BeforeUpgrade.DUE_FILE));
  }

  private String read(String file) throws IOException {
    return Files.readString(folder.resolve(file));
  }
}
