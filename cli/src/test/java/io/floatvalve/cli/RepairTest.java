package io.floatvalve.cli;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Codec;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Exports, repairs and deletes messages as the manual says, and counts with a plain client. */
@Timeout(180)
final class RepairTest {

  @TempDir Path folder;
  private final String origin = "orders-" + UUID.randomUUID();
  private final String dead = origin + ".dead";
  private List<String> target = List.of();

  private List<String> arguments(String action, String... options) {
    return Stream.of(List.of("dead-letters", action), target, List.of(options))
        .flatMap(List::stream)
        .toList();
  }

  private Run run(String action, String... options) {
    return Run.of(arguments(action, options).toArray(String[]::new));
  }

  private Run succeed(String action, String... options) {
    Run run = run(action, options);
    assertThat(run.code()).as(run.toString()).isZero();
    return run;
  }

  private static Connection plain(RabbitNode node) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    return factory.newConnection();
  }

  private static List<String> drain(Channel channel, String queue) throws IOException {
    List<String> texts = new ArrayList<>();
    for (GetResponse next = channel.basicGet(queue, true);
        next != null;
        next = channel.basicGet(queue, true)) {
      texts.add(new String(next.getBody(), UTF_8));
    }
    return texts;
  }

  private static List<String> numbers(int count) {
    return IntStream.range(0, count).mapToObj(Integer::toString).toList();
  }

  /** Stores dead letters that failed at the seconds 0, 1, 2 and so on of the year 1970. */
  @SuppressWarnings("JavaUtilDate") // the type that RabbitMQ's client uses for timestamps
  private void store(RabbitNode node, Channel channel, String type, int count) throws Exception {
    target = List.of(node.uri(), dead);
    channel.queueDeclare(origin, true, false, false, null);
    channel.queueDeclare(dead, true, false, false, Map.of("x-queue-type", type));
    channel.confirmSelect();
    for (int i = 0; i < count; i++) {
      Map<String, Object> headers =
          Map.of(
              "x-floatvalve-origin-queue", origin, "x-floatvalve-failed-at", new Date(i * 1_000L));
      var properties = new BasicProperties.Builder().headers(headers).messageId("id" + i).build();
      channel.basicPublish("", dead, properties, Integer.toString(i).getBytes(UTF_8));
    }
    channel.waitForConfirmsOrDie();
  }

  private Path repair(String line, String from, String to) throws IOException {
    assertThat(line).hasLineCount(1).contains("\"payload\":\"" + from + "\"");
    return Files.writeString(
        folder.resolve("repaired.jsonl"),
        line.replace("\"payload\":\"" + from, "\"payload\":\"" + to));
  }

  @Test
  @NeedsRabbit
  void rabbit_oneIsRepairedAndOneDeleted(RabbitNode node) throws Exception {
    try (Connection connection = plain(node)) {
      Channel channel = connection.createChannel();
      store(node, channel, "quorum", 5);
      Path saved = folder.resolve("saved.jsonl");

      Path repaired = repair(succeed("list", "--json", "--id=id1").out(), "1", "one");
      Run replay = succeed("replay", "--from=" + repaired);
      Run preview = run("delete", "--id=id1", "--id=id3", "--save=" + saved);
      Run delete = succeed("delete", "--id=id1", "--id=id3", "--yes", "--save=" + saved);
      Run overwrite = run("delete", "--yes", "--save=" + saved);

      assertThat(replay.out().strip()).isEqualTo("Replayed 1 dead letter.");
      assertThat(replay.err()).contains("Sent 1 to " + origin);
      assertThat(preview.code()).isEqualTo(2);
      assertThat(preview.out()).contains("Selected 2 dead letters, and deleted none.");
      assertThat(delete.out()).contains("Deleted 2 dead letters.");
      assertThat(overwrite.err()).contains("saved.jsonl exists");
      assertThat(drain(channel, origin)).containsExactly("one");
      assertThat(drain(channel, dead)).containsExactly("0", "2", "4");

      succeed("replay", "--from=" + saved);
      assertThat(drain(channel, origin)).containsExactly("1", "3");
      assertThat(run("replay", "--from=" + saved, "--to=" + origin + "x").err())
          .contains("saved.jsonl, line 1", "does not exist");
    }
  }

  @Test
  @NeedsRabbit
  void times_selectFromSinceToBeforeUntil(RabbitNode node) throws Exception {
    try (Connection connection = plain(node)) {
      Channel channel = connection.createChannel();
      store(node, channel, "classic", 5);
      channel.basicPublish("", dead, null, new byte[0]);
      channel.waitForConfirmsOrDie();

      assertThat(succeed("list", "--until=7d").out()).contains("Found 5 ");
      assertThat(succeed("list", "--since=2h").out()).contains("Found 0 ");
      Run run =
          succeed("replay", "--since=1970-01-01T01:00:01+01:00", "--until=1970-01-01T00:00:03Z");

      assertThat(run.err()).contains("Left out 1 dead letter without a time");
      assertThat(drain(channel, origin)).containsExactly("1", "2");
    }
  }

  @Test
  @NeedsPulsar
  void pulsar_repairedMessageKeepsItsSchemaAndKeys(PulsarNode node) throws Exception {
    target = List.of(node.serviceUrl(), dead, "--subscription=s");
    try (PulsarClient client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
        var producer = client.newProducer(Schema.STRING).topic(origin).create();
        PulsarMessaging messaging = PulsarMessaging.create(node.serviceUrl())) {
      MessageConsumer consumer =
          messaging
              .consumer(origin, Schema.STRING)
              .subscription("s")
              .deadLetter(dead)
              .start(each -> each.deadLetter("bad"));
      for (String text : numbers(3)) {
        producer
            .newMessage()
            .value(text)
            .keyBytes(new byte[] {-1})
            .orderingKey(new byte[] {-2})
            .property("p", "v")
            .send();
      }
      eventually().ignoreExceptions().until(() -> backlog(node, dead) == 3);
      consumer.close();
      String id = succeed("list", "--messages", "--payload=1").out().split("\t", -1)[2];
      Path saved = folder.resolve("saved.jsonl");

      succeed("delete", "--id=" + id, "--yes", "--save=" + saved, "--limit=1");
      Run replay = succeed("replay", "--from=" + repair(Files.readString(saved), "1", "one"));

      assertThat(replay.err()).contains(origin + "-s-RETRY");
      assertThat(backlog(node, dead)).isEqualTo(2);
      assertThat(backlog(node, origin + "-s-RETRY")).isEqualTo(1);
      try (var plain =
          client
              .newConsumer(Schema.AUTO_CONSUME())
              .topic(origin + "-s-RETRY")
              .subscriptionName("s")
              .subscribe()) {
        var message = plain.receive();
        assertThat(message.getValue().getNativeObject()).isEqualTo("one");
        assertThat(message.getSchemaVersion()).isNotEmpty();
        assertThat(message.getKeyBytes()).containsExactly(-1);
        assertThat(message.getOrderingKey()).containsExactly(-2);
        assertThat(message.getProperties()).containsEntry("p", "v");
        assertThat(message.getProperties().keySet())
            .noneMatch(name -> name.contains("x-floatvalve"));
      }
    }
  }

  private static long backlog(PulsarNode node, String topic) {
    return node.rest().topicStats(topic).number("subscriptions", "s", "msgBacklog");
  }

  /** Lets 5 messages fail until they wait for a late retry, and stops the consumer. */
  private void failAndStop(Messaging messaging) {
    Set<String> failed = ConcurrentHashMap.newKeySet();
    messaging.declare(origin);
    MessageConsumer consumer =
        messaging
            .consumer(origin, Codec.text())
            .subscription("s")
            .retryDelays(Duration.ofMinutes(5))
            .start(
                each -> {
                  failed.add(each.value());
                  throw new IllegalStateException("bad");
                });
    messaging.publisher(origin, Codec.text()).open().publishAll(numbers(5));
    eventually().until(() -> failed.size() == 5);
    consumer.close();
  }

  @Test
  @NeedsRabbit
  void rabbit_waitingRetriesAreDeleted(RabbitNode node) throws Exception {
    try (RabbitMessaging messaging = RabbitMessaging.create(node.uri());
        Connection connection = plain(node)) {
      failAndStop(messaging);
      Channel channel = connection.createChannel();
      eventually().until(() -> channel.messageCount(origin + ".retry") == 5);
      target = List.of(node.uri(), origin + ".retry", "--default-origin=" + origin);

      succeed("delete", "--payload=3", "--yes", "--save=" + folder.resolve("saved"));

      assertThat(drain(channel, origin + ".retry")).containsExactlyInAnyOrder("0", "1", "2", "4");
      succeed("replay", "--from=" + folder.resolve("saved"));
      assertThat(drain(channel, origin)).containsExactly("3");
    }
  }

  @Test
  @NeedsPulsar
  void pulsar_waitingRetriesAreDeleted(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = PulsarMessaging.create(node.serviceUrl())) {
      failAndStop(messaging);
    }
    target =
        List.of(
            node.serviceUrl(),
            origin + "-s-RETRY",
            "--subscription=s",
            "--default-origin=" + origin);

    succeed("delete", "--yes", "--save=" + folder.resolve("saved"));

    assertThat(Files.readAllLines(folder.resolve("saved"))).hasSize(5);
    assertThat(backlog(node, origin + "-s-RETRY")).isZero();
    assertThat(backlog(node, origin)).isZero();
  }

  /** Starts the command in a process of its own, and waits until it shows some progress. */
  private Process startAndAwaitProgress(String action, String... options) throws IOException {
    Path output = folder.resolve("output");
    Process process =
        ChildJvm.of(Main.class)
            .arguments(arguments(action, options))
            .builder()
            .directory(folder.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      eventually()
          .untilAsserted(
              () -> assertThat(output).content(UTF_8).containsPattern("s: read \\d+, \\w+ [1-9]"));
    } catch (RuntimeException e) {
      process.destroyForcibly();
      throw e;
    }
    return process;
  }

  @Test
  @NeedsRabbit
  void stoppedReplay_saysHowFarItGot(RabbitNode node) throws Exception {
    try (Connection connection = plain(node)) {
      Channel channel = connection.createChannel();
      store(node, channel, "classic", 1_000);
      Process process = startAndAwaitProgress("replay", "--rate=20");

      process.destroy();
      process.waitFor();

      List<String> all = drain(channel, origin);
      assertThat(folder.resolve("output"))
          .content(UTF_8)
          .containsPattern("Replayed " + all.size() + " dead letters?, and stopped before the end");
      all.addAll(drain(channel, dead));
      assertThat(all).isEqualTo(numbers(1_000));
    }
  }

  @ParameterizedTest
  @NeedsRabbit
  @CsvSource({"delete,--yes,classic", "delete,--yes,quorum", "replay,--limit=9999,quorum"})
  void killedCommand_losesNothing(String action, String option, String type, RabbitNode node)
      throws Exception {
    try (Connection connection = plain(node)) {
      Channel channel = connection.createChannel();
      store(node, channel, type, 2_000);

      startAndAwaitProgress(action, option, "--rate=200").destroyForcibly().waitFor();

      List<String> found = drain(channel, origin);
      try (Stream<Path> files = Files.list(folder)) {
        for (Path saved : files.filter(each -> each.toString().endsWith(".jsonl")).toList()) {
          Files.readAllLines(saved)
              .forEach(line -> found.add(line.replaceAll(".*\"payload\":\"(\\d+)\"}", "$1")));
        }
      }
      assertThat(found).isNotEmpty().hasSizeLessThan(2_000);
      eventually()
          .untilAsserted(
              () -> {
                found.addAll(drain(channel, dead));
                assertThat(found).containsAll(numbers(2_000));
              });
    }
  }

  @Test
  @NeedsRabbit
  void replay_obeysTheLimitsOfTheBroker() throws Exception {
    try (RabbitNode node = RabbitNode.startManaged();
        Connection connection = plain(node)) {
      node.ctl("set_policy", "short", "^" + origin + "$", "{\"max-length\":10}");
      Channel channel = connection.createChannel();
      store(node, channel, "classic", 30);

      Run run = run("replay", "--management-uri=" + node.managementUrl());

      assertThat(run.err()).contains("Replayed 10 ", "limit of 10 messages");
      assertThat(drain(channel, origin)).isEqualTo(numbers(10));
      assertThat(drain(channel, dead)).hasSize(20);

      channel.queueDelete(dead);
      store(node, channel, "quorum", 2);
      channel.basicPublish("", dead, null, new byte[60_000]);
      channel.basicPublish("", dead, null, new byte[50_000]);
      channel.waitForConfirmsOrDie();
      node.eval(
          "application:set_env(rabbit, max_message_size, 50000), persistent_term:put(max_message_size, 50000).");

      assertThat(run("replay", "--default-origin=" + origin).err())
          .contains("Replayed 3 ", "has 60000 bytes", "is 50000 bytes")
          .doesNotContain("cannot read");
      assertThat(drain(channel, origin)).map(String::length).containsExactly(1, 1, 50_000);
      assertThat(eventually().until(() -> drain(channel, dead), left -> !left.isEmpty()))
          .map(String::length)
          .containsExactly(60_000);
    }
  }

  @Test
  @NeedsPulsar
  void messageAbovePulsarsLimit_isReplayedInChunks(PulsarNode node) throws Exception {
    target = List.of(node.serviceUrl(), dead, "--subscription=s");
    node.rest().createTopic(origin);
    node.rest().createTopic(dead);
    node.rest().createSubscription(dead, "s");
    node.rest().createSubscription(origin, "s");
    byte[] incompressible = new byte[6_000_000];
    new Random(1).nextBytes(incompressible);
    Path file =
        Files.writeString(
            folder.resolve("large"),
            "{\"payloadBase64\":\"" + Base64.getEncoder().encodeToString(incompressible) + "\"}");

    succeed("replay", "--from=" + file, "--to=" + origin);

    try (var client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
        var consumer = client.newConsumer().topic(origin).subscriptionName("s").subscribe()) {
      assertThat(consumer.receive().getData()).isEqualTo(incompressible);
    }
  }

  @Test
  @NeedsRabbit
  void lettersOutsideAscii_stayReadable_alsoWithoutALocale(RabbitNode node) throws Exception {
    try (Connection connection = plain(node)) {
      Channel channel = connection.createChannel();
      store(node, channel, "classic", 1);
      channel.basicPublish("", dead, null, "Zoë".getBytes(UTF_8));
      channel.waitForConfirmsOrDie();

      assertThat(listWithoutLocale("", "--json")).contains("\"Zoë\"");
      assertThat(listWithoutLocale("-Dfile.encoding=Cp1252", "--json")).contains("\"Zo\\u00EB\"");
      assertThat(listWithoutLocale("", "--payload Zoë"))
          .containsAnyOf("LC_ALL=C.UTF-8", "Found 1 ");
      succeed("delete", "--payload=Zoë", "--yes", "--save=" + folder.resolve("saved"));
      assertThat(folder.resolve("saved")).content(UTF_8).contains("\"Zoë\"");
    }
  }

  /** A script passes the options as UTF-8, whatever the locale of this JVM is. */
  private String listWithoutLocale(String javaOptions, String options) throws IOException {
    Path script =
        Files.writeString(
            folder.resolve("script"),
            "LC_ALL=C \"$1/bin/java\" -XX:TieredStopAtLevel=1 %s -cp \"$2\" %s dead-letters list \"$3\" %s %s"
                .formatted(javaOptions, Main.class.getName(), dead, options));
    Process process =
        new ProcessBuilder(
                "sh",
                script.toString(),
                System.getProperty("java.home"),
                System.getProperty("java.class.path"),
                target.get(0))
            .redirectErrorStream(true)
            .start();
    return new String(process.getInputStream().readAllBytes(), UTF_8);
  }
}
