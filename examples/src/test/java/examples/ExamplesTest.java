package examples;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs each example on a real broker and checks what it prints. */
final class ExamplesTest {
  private static final Path SOURCES = Path.of("src/main/java/examples");

  @TempDir Path folder;

  @Test
  @NeedsRabbit
  void hello_printsTheReceivedMessage(RabbitNode node) throws Exception {
    assertThat(run("Hello", node)).contains("Received: Hello World!");
  }

  @Test
  @NeedsRabbit
  void publishWithOutcomes_printsWhichOrdersAreStored(RabbitNode node) throws Exception {
    assertThat(run("PublishWithOutcomes", node))
        .contains("Order[id=1, product=pencil] is stored")
        .contains("Order[id=4, product=pencil] cannot be published: ");
  }

  @Test
  @NeedsRabbit
  void consumeWithDeadLetters_printsTheDeadLetters(RabbitNode node) throws Exception {
    assertThat(run("ConsumeWithDeadLetters", node))
        .contains("Billing Order[id=3, customer=Grace], attempt 3")
        .contains("Dead letter: Order[id=2, customer=]")
        .contains("Dead letter: Order[id=3, customer=Grace]")
        .contains("x-floatvalve-reason: order without a customer");
  }

  @Test
  @NeedsRabbit
  void moveDeadLettersBack_movesAllMessages(RabbitNode node) throws Exception {
    assertThat(run("MoveDeadLettersBack", node)).contains("Moved 3 messages back to 'invoices'");
  }

  @Test
  @NeedsRabbit
  void orderByKey_keepsTheOrderOfEachAccount(RabbitNode node) throws Exception {
    List<String> bookings = run("OrderByKey", node).lines().toList();
    for (String account : List.of("Ada", "Grace", "Edsger")) {
      assertThat(bookings)
          .filteredOn(line -> line.contains(account))
          .extracting(line -> line.substring(line.indexOf("number="), line.indexOf(']')))
          .containsExactly("number=1", "number=2", "number=3");
    }
  }

  @Test
  @NeedsRabbit
  void batchInsert_insertsAllOrders(RabbitNode node) throws Exception {
    assertThat(run("BatchInsert", node))
        .containsPattern("Inserted [0-9]{2,3} rows")
        .contains("The table has 1000 rows");
  }

  @Test
  @NeedsRabbit
  void waitOutAnOutage_printsTheLimit(RabbitNode node) throws Exception {
    assertThat(run("WaitOutAnOutage", node))
        .containsSubsequence("Service down, limit 1,", "All parcels are shipped");
  }

  @Test
  @NeedsRabbit
  void slowInstance_handlesFewerMessagesWithTheDefault(RabbitNode node) throws Exception {
    List<Integer> handled =
        Pattern.compile("the slow instance handled (\\d+) of 1000")
            .matcher(run("SlowInstance", node))
            .results()
            .map(match -> Integer.valueOf(match.group(1)))
            .toList();
    assertThat(handled).hasSize(2);
    assertThat(handled.get(0)).isLessThan(handled.get(1) * 3 / 4);
  }

  @Test
  @NeedsRabbit
  void shutdownOnSigterm_finishesRunningHandlers(RabbitNode node) throws Exception {
    List<String> lines = run("ShutdownOnSigterm", node).lines().toList();
    assertThat(lines).filteredOn(line -> line.startsWith("Begin")).isNotEmpty();
    assertThat(lines.stream().filter(line -> line.startsWith("End")).map(line -> line.substring(4)))
        .containsExactlyInAnyOrderElementsOf(
            lines.stream()
                .filter(line -> line.startsWith("Begin"))
                .map(line -> line.substring(6))
                .toList());
  }

  @Test
  @NeedsPulsar
  void consumeOnPulsar_handlesTheOrders(PulsarNode node) throws Exception {
    assertThat(run("ConsumeOnPulsar", node)).contains("Billing Order[id=3, product=pencil]");
  }

  @Test
  @NeedsPulsar
  void rateLimitOnPulsar_printsLatenciesWithAndWithoutALimit(PulsarNode node) throws Exception {
    assertThat(run("RateLimitOnPulsar", node))
        .contains("without a rate limit", "with a rate limit");
  }

  @Test
  @NeedsPulsar
  void slowConsumerOnPulsar_printsTheStateOfTheConsumer(PulsarNode node) throws Exception {
    assertThat(run("SlowConsumerOnPulsar", node)).contains("images");
  }

  @Test
  @NeedsRabbit
  void gettingStarted_worksOnRabbit(RabbitNode node) throws Exception {
    runGettingStarted("amqp://localhost", node.uri());
  }

  @Test
  @NeedsPulsar
  void gettingStarted_worksOnPulsar(PulsarNode node) throws Exception {
    runGettingStarted(
        "rabbitmq.RabbitMessaging", "pulsar.PulsarMessaging",
        "RabbitMessaging.create(\"amqp://localhost\")",
            "PulsarMessaging.create(\"" + node.serviceUrl() + "\")",
        "declare(\"orders\")", "declareSubscription(\"orders\", \"billing\")",
        ".deadLetter(", ".subscription(\"billing\").deadLetter(");
  }

  /**
   * Runs the program from {@code docs/getting-started.md}.
   *
   * @param replacements texts of the program that are replaced, each followed by its replacement
   */
  private void runGettingStarted(String... replacements) throws Exception {
    String page = Files.readString(Path.of("../docs/getting-started.md"));
    int start = page.indexOf("```java\n") + "```java\n".length();
    String code = page.substring(start, page.indexOf("```", start));
    for (int i = 0; i < replacements.length; i += 2) {
      assertThat(code).contains(replacements[i]);
      code = code.replace(replacements[i], replacements[i + 1]);
    }
    // Uses a separate queue, because the killed program leaves a message in it.
    code = code.replace("\"orders\"", "\"getting-started\"");
    Path source = folder.resolve("Orders.java");
    Files.writeString(source, code);
    Path output = folder.resolve("output");
    Process process = new ChildJvm(source.toString()).startWritingTo(output);
    try {
      eventually()
          .until(() -> Files.readString(output).contains("Billing Order[id=1, customer=Ada]"));
      assertThat(process.isAlive()).isTrue();
    } finally {
      process.destroyForcibly();
    }
  }

  @Test
  void examples_areShortAndUseOnlyThePublicApi() throws Exception {
    try (Stream<Path> files = Files.walk(SOURCES).filter(Files::isRegularFile)) {
      assertThat(files)
          .allSatisfy(
              file ->
                  assertThat(Files.readAllLines(file))
                      .hasSizeLessThan(100)
                      .noneMatch(line -> line.contains("floatvalve.internal")));
    }
  }

  /** Reads the sources, because a broker on the default port would not belong to this test. */
  @Test
  void examples_useLocalhostWithoutAnArgument() throws Exception {
    try (Stream<Path> files = Files.list(SOURCES).filter(Files::isRegularFile)) {
      assertThat(files)
          .isNotEmpty()
          .allSatisfy(
              file -> {
                boolean pulsar = file.toString().endsWith("OnPulsar.java");
                String uri = pulsar ? "pulsar://localhost:6650" : "amqp://localhost";
                assertThat(file)
                    .content()
                    .containsOnlyOnce("args[0]")
                    .contains("args.length > 0 ? args[0] : \"" + uri + "\"");
              });
    }
  }

  private String run(String name, RabbitNode node) throws Exception {
    Path output = folder.resolve("output");
    int exitCode = RunExample.run(name, node.uri(), Redirect.to(output.toFile()));
    return outputOf(exitCode, output);
  }

  private String run(String name, PulsarNode node) throws Exception {
    Path output = folder.resolve("output");
    int exitCode = RunExample.run(name, node, Redirect.to(output.toFile()));
    return outputOf(exitCode, output);
  }

  private static String outputOf(int exitCode, Path output) throws IOException {
    String text = Files.readString(output);
    System.out.println(text);
    assertThat(exitCode).as(text).isZero();
    return text;
  }
}
