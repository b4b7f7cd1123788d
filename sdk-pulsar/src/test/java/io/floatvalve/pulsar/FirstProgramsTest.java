package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What small programs log, and when their JVM ends if they never call {@code close}. */
@NeedsPulsar
final class FirstProgramsTest {
  private static final String WARM_UP = "-warm-up";

  private final String topic = BrokerFixture.topic("first");
  private final PulsarNode node;
  @TempDir Path folder;
  private Process process;

  FirstProgramsTest(PulsarNode node) {
    this.node = node;
  }

  @AfterEach
  void stop() {
    process.destroyForcibly();
  }

  private void start(Class<?> program, String variant) throws IOException {
    process =
        ChildJvm.of(program, node.serviceUrl(), topic, variant)
            .options("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
            .startWritingTo(folder.resolve("output"));
  }

  private String output() throws IOException {
    return Files.readString(folder.resolve("output"));
  }

  private int run(Class<?> program) throws Exception {
    start(program, "");
    assertThat(process.waitFor(60, SECONDS)).as("the JVM has ended").isTrue();
    return process.exitValue();
  }

  @Test
  void mainThatOnlyPublishes_ends_whenItsMessagesAreStored() throws Exception {
    assertThat(run(OnlyPublishes.class)).as(output()).isZero();

    assertThat(node.rest().topicStats(topic).number("msgInCounter")).isEqualTo(201);
  }

  @Test
  void publisherOfAMissingTopic_endsWithOnlyItsOwnError() throws Exception {
    assertThat(run(PublishesFirst.class)).isOne();

    assertThat(output())
        .contains("does not exist", "declareSubscription")
        .doesNotContain("at org.apache.pulsar", "WARN org.apache.pulsar");
  }

  @ParameterizedTest
  @ValueSource(strings = {"start", "pull"})
  void consumer_keepsTheJvmRunning(String variant) throws Exception {
    start(Consumes.class, variant);
    eventually().untilAsserted(() -> assertThat(output()).contains("main has ended"));

    BrokerFixture.send(node, topic, 0, 1);

    eventually().untilAsserted(() -> assertThat(output()).contains("received"));
    assertThat(process.isAlive()).isTrue();
  }

  @Test
  void declaringTheSubscriptionOfAnOrderedConsumer_logsNoWarning() throws Exception {
    node.rest().createPartitionedTopic(topic, 4);
    node.rest().createPartitionedTopic(topic + WARM_UP, 2);
    try (var other = BrokerFixture.messaging(node)) {
      BrokerFixture.from(other, topic).orderedBy(Message::key).start(delivery -> {});

      assertThat(run(Declares.class)).isZero();
    }

    assertThat(output()).contains(WARM_UP + " has ended");
    assertThat(
            output()
                .lines()
                .dropWhile(line -> !line.equals(WARM_UP + " has ended"))
                .filter(line -> line.matches(".* (WARN|ERROR) .*")))
        .noneMatch(line -> line.contains(topic) || line.contains("from server"));
  }

  static final class OnlyPublishes {
    private OnlyPublishes() {}

    public static void main(String[] args) {
      var messaging = PulsarMessaging.create(args[0]);
      messaging.declareSubscription(args[1], "s");
      var orders = messaging.publisher(args[1]).rateLimit(RateLimit.messagesPerSecond(200)).open();
      orders.publish(new byte[1]);
      for (int i = 0; i < 200; i++) {
        var unused = orders.publishAsync(new byte[1]);
      }
    }
  }

  static final class PublishesFirst {
    private PublishesFirst() {}

    public static void main(String[] args) {
      PulsarMessaging.create(args[0]).publisher(args[1]).open().publish(new byte[1]);
    }
  }

  static final class Declares {
    private Declares() {}

    public static void main(String[] args) {
      try (var messaging = PulsarMessaging.create(args[0])) {
        // On a busy machine, loading the client takes longer than a declaration waits. A publisher
        // waits for it in any case.
        messaging.declareSubscription(args[1] + WARM_UP, "s");
        messaging.publisher(args[1] + WARM_UP).open().publish(new byte[1]);
        System.out.println(WARM_UP + " has ended");
        messaging.declareSubscription(args[1], "s");
      }
    }
  }

  static final class Consumes {
    private Consumes() {}

    public static void main(String[] args) {
      var messaging = PulsarMessaging.create(args[0]);
      messaging.declareSubscription(args[1], "s");
      var consumer = messaging.consumer(args[1]).subscription("s");
      if (args[2].equals("start")) {
        consumer.start(delivery -> System.out.println("received"));
      } else {
        var pull = consumer.pull();
        inDaemon(() -> pull.poll(TIMEOUT) == null ? "nothing" : "received");
      }
      Thread main = Thread.currentThread();
      inDaemon(
          () -> {
            main.join();
            return "main has ended";
          });
    }

    private static void inDaemon(Callable<String> line) {
      Callable<Boolean> print =
          () -> {
            System.out.println(line.call());
            return true;
          };
      Thread thread = new Thread(new FutureTask<>(print));
      thread.setDaemon(true);
      thread.start();
    }
  }
}
