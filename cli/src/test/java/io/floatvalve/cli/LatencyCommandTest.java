package io.floatvalve.cli;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class LatencyCommandTest {
  @TempDir Path folder;

  @Test
  @NeedsRabbit
  void rabbit_isMeasuredOnAQueueThatIsDeleted(RabbitNode node) {
    Run run = latency(Map.of(), node.uri(), "--rate=200,100", "--max-p99=100s");

    assertThat(run.code()).as(run.toString()).isZero();
    assertThat(folder.resolve("run.html"))
        .content(StandardCharsets.UTF_8)
        .contains("Latency by rate", "100 confirmed, 100 handled", "200 confirmed, 200 handled");
    assertThat(Run.of("report", folder + "/run-200.hlog", "--out=" + folder + "/log.html").out())
        .containsPattern(" 200 .* planned: end to end");
    String queue = destination(run);
    try (RabbitMessaging rabbit = RabbitMessaging.create(node.uri())) {
      assertThatThrownBy(() -> rabbit.withChannel(channel -> channel.queueDeclarePassive(queue)))
          .hasStackTraceContaining("NOT_FOUND");
    }
  }

  @Test
  @NeedsRabbit
  void frozenBroker_isNamedByTheCommandAndByTheReport(RabbitNode node) throws Exception {
    StringWriter out = new StringWriter();
    StringWriter progress = new StringWriter();
    try (FaultProxy proxy = FaultProxy.to(node.host(), node.port())) {
      String[] args = {
        "latency",
        node.uri().replace(node.host() + ":" + node.port(), proxy.host() + ":" + proxy.port()),
        "--seconds=6",
        "--warmup=0",
        "--drain=90",
        "--out=" + folder.resolve("run.html"),
        "--csv=" + folder.resolve("run.csv")
      };
      CompletableFuture<Integer> code =
          CompletableFuture.supplyAsync(
              () -> Main.run(Map.of(), new PrintWriter(out), new PrintWriter(progress), args));
      eventually().until(() -> progress.toString().contains("handled, p50"));
      proxy.stall();
      eventually().until(() -> progress.toString().split("nothing handled", -1).length > 3);
      proxy.unstall();

      assertThat(code.get()).as(progress.toString()).isZero();
    }
    assertThat(out.toString()).contains("No message was handled for").doesNotContain("kept up");
    assertThat(folder.resolve("run.csv"))
        .content(StandardCharsets.UTF_8)
        .containsPattern("1000,planned,end_to_end,total,[^,]+,[^,]+,6000,");
    assertThat(new Logs(folder).output(folder.toString()))
        .containsSubsequence("planned: end to end", "consumer: end to end")
        .contains("cause: the broker or the network", ": Look at the broker");
  }

  @Test
  @NeedsPulsar
  void pulsarAboveMaxP99_failsAndLeavesNoSubscription(PulsarNode node) {
    Run run = latency(Map.of(), node.serviceUrl(), "--rate=100", "--max-p99=1us");

    assertThat(run.code()).isEqualTo(1);
    assertThat(run.err())
        .contains("above the limit of 0.001 ms")
        .doesNotContain("not all messages");
    assertThat(
            node.rest()
                .send(
                    "GET", "persistent/public/default/" + destination(run) + "/subscriptions", ""))
        .isEqualTo("[]");
  }

  @Test
  @NeedsRabbit
  void passwordOfTheEnvironment_isUsedAndNotPrinted(RabbitNode node) {
    Run run =
        latency(
            Map.of("FLOATVALVE_USERNAME", "nobody", "FLOATVALVE_PASSWORD", "s3cret"), node.uri());

    assertThat(run.code()).isEqualTo(1);
    assertThat(run.toString()).contains("ACCESS_REFUSED").doesNotContain("s3cret");
  }

  @ParameterizedTest
  @CsvSource({
    "--rate=0,--rate must be from 1",
    "--size=3,--size must be from 12",
    "--max-p99=50,with a unit",
    "amqp://user:s3cret@host,Unmatched argument",
    "--rate=1,must start with amqp://"
  })
  void wrongArgument_isExplainedWithoutSecrets(String argument, String explanation) {
    Run run = latency(Map.of(), "none://user:s3cret@host", argument);

    assertThat(run.code()).isEqualTo(2);
    assertThat(run.err()).contains(explanation).doesNotContain("s3cret");
  }

  private Run latency(Map<String, String> environment, String... args) {
    List<String> all =
        new ArrayList<>(
            List.of(
                "latency",
                "--seconds=1",
                "--warmup=0",
                "--drain=90",
                "--out=" + folder.resolve("run.html")));
    all.addAll(List.of(args));
    return Run.of(environment, all.toArray(String[]::new));
  }

  private static String destination(Run run) {
    return Pattern.compile("floatvalve-latency-\\S+")
        .matcher(run.out())
        .results()
        .findFirst()
        .orElseThrow()
        .group();
  }
}
