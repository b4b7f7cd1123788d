package recipes;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@NeedsRabbit
final class OutboxTest {
  /** Events wait in memory until the kill, in each of Modulith's states. */
  private static final List<String> STUCK =
      List.of(
          "--outbox.retry=1s", "--outbox.stale=1s", "--floatvalve.publishers.orders.timeout=10m");

  /** The times of the recipe, divided by five. */
  private static final List<String> FASTER =
      List.of(
          "--outbox.retry=2s", "--outbox.stale=12s", "--floatvalve.publishers.orders.timeout=1s");

  enum Fault {
    OUTAGE,
    ALARM,
    OUTAGE_AND_KILL
  }

  private final List<String> placed = new ArrayList<>();
  @TempDir Path folder;
  private Process shop;

  @Test
  void processKilledBetweenCommitAndPublish_losesNothing(RabbitNode node) throws Exception {
    List<String> committed = IntStream.range(0, 50).mapToObj(i -> "order-" + i).toList();
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    try (var connection = factory.newConnection();
        var proxy = FaultProxy.to(node.host(), node.port())) {
      var channel = connection.createChannel();
      channel.queueDelete("orders");
      channel.queueDeclare("orders", true, false, false, null);
      start(
          node.uri().replace(node.host() + ":" + node.port(), proxy.host() + ":" + proxy.port()),
          STUCK);
      awaitOutput("Outbox: []");
      proxy.refuse();
      proxy.cut(FaultProxy.Cut.RESET);
      for (String id : committed) {
        send("place " + id + " de");
      }
      send("place invalid too-long");
      awaitOutput("Rolled back: invalid");
      // Modulith skips events in this state until they count as stale.
      awaitOutput("RESUBMITTED");

      kill();
      assertThat(channel.messageCount("orders")).isZero();
      start(node.uri(), STUCK);
      awaitOutput("Outbox: []");

      Set<String> published = new HashSet<>();
      for (GetResponse next; (next = channel.basicGet("orders", true)) != null; ) {
        published.add(next.getProps().getMessageId());
      }
      assertThat(published).containsExactlyInAnyOrderElementsOf(committed);
    }
  }

  @Tag("long")
  @DisruptsBroker
  @ParameterizedTest
  @EnumSource
  void faultOfSevenRetryPeriods_losesNothing_andRepeatsLittle(Fault fault, RabbitNode node)
      throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    try (var connection = factory.newConnection();
        var proxy = FaultProxy.to(node.host(), node.port())) {
      var channel = connection.createChannel();
      channel.queueDelete("orders");
      channel.queueDeclare("orders", true, false, false, null);
      start("amqp://127.0.0.1:" + proxy.port(), FASTER);
      awaitOutput("Outbox: []");
      placeOrdersFor(2);
      if (fault == Fault.ALARM) {
        node.setMemoryAlarm(true);
        placeOrdersFor(14);
        node.setMemoryAlarm(false);
      } else {
        proxy.refuse().cut(FaultProxy.Cut.RESET);
        placeOrdersFor(14);
        proxy.accept();
      }
      if (fault == Fault.OUTAGE_AND_KILL) {
        long before = channel.messageCount("orders");
        eventually()
            .pollInterval(Duration.ofMillis(5))
            .until(() -> channel.messageCount("orders") > before + 50);
        kill(); // while it catches up
        start(node.uri(), FASTER);
      }
      placeOrdersFor(2);
      awaitOutput("Orders: " + placed.size() + ", Outbox: []");
      eventually()
          .during(Duration.ofSeconds(1))
          .until(unchanged(() -> channel.messageCount("orders")));

      List<String> published = new ArrayList<>();
      for (GetResponse next; (next = channel.basicGet("orders", true)) != null; ) {
        published.add(next.getProps().getMessageId());
      }
      int duplicates = published.size() - Set.copyOf(published).size();
      System.out.printf("Result: %s, %d orders, %d duplicates%n", fault, placed.size(), duplicates);
      assertThat(published).hasSameElementsAs(placed);
      assertThat(duplicates).isLessThan(placed.size() / 20);
    }
  }

  /** Duplicates can still wait in memory when the table is empty. */
  private static Callable<Boolean> unchanged(Callable<Long> count) {
    var last = new AtomicLong();
    return () -> last.getAndSet(count.call()) == last.get();
  }

  private void placeOrdersFor(int seconds) throws Exception {
    for (int i = 0; i < seconds * 100; i++) {
      String id = "order-" + placed.size();
      placed.add(id);
      send("place " + id + " de");
      Thread.sleep(10);
    }
    awaitOutput("Orders: " + placed.size() + ",");
  }

  private void start(String uri, List<String> times) throws IOException {
    shop =
        ChildJvm.of(
                ShopApplication.class,
                "--floatvalve.uri=" + uri,
                // By default, H2 writes a commit to its file later.
                "--spring.datasource.url=jdbc:h2:" + folder.resolve("shop") + ";WRITE_DELAY=0")
            .arguments(times)
            .options("-XX:TieredStopAtLevel=1")
            .startWritingTo(folder.resolve("output"));
  }

  private void send(String command) throws IOException {
    shop.getOutputStream().write((command + "\n").getBytes(UTF_8));
    shop.getOutputStream().flush();
  }

  private void awaitOutput(String text) {
    eventually()
        .atMost(Duration.ofMinutes(2))
        .until(
            () -> {
              String output = new String(Files.readAllBytes(folder.resolve("output")), UTF_8);
              assertThat(shop.isAlive()).as(output).isTrue();
              send("show");
              return output;
            },
            output -> output.contains(text));
  }

  @AfterEach
  void kill() throws InterruptedException {
    if (shop != null) {
      shop.destroyForcibly().waitFor();
    }
  }
}
