package recipes;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@NeedsRabbit
final class OutboxTest {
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
      start(node.uri().replace(node.host() + ":" + node.port(), proxy.host() + ":" + proxy.port()));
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
      start(node.uri());
      awaitOutput("Outbox: []");

      Set<String> published = new HashSet<>();
      for (GetResponse next; (next = channel.basicGet("orders", true)) != null; ) {
        published.add(next.getProps().getMessageId());
      }
      assertThat(published).containsExactlyInAnyOrderElementsOf(committed);
    }
  }

  private void start(String uri) throws IOException {
    shop =
        ChildJvm.of(
                ShopApplication.class,
                "--floatvalve.uri=" + uri,
                "--outbox.retry=1s",
                // By default, H2 writes a commit to its file later.
                "--spring.datasource.url=jdbc:h2:" + folder.resolve("shop") + ";WRITE_DELAY=0")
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
