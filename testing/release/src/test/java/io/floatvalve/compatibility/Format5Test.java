package io.floatvalve.compatibility;

import static io.floatvalve.compatibility.Programs.CURRENT;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Latency;
import io.floatvalve.MessageConsumer;
import io.floatvalve.cli.Main;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The current code reads what 0.3.0 stores in addition to the earlier releases. */
@Timeout(value = 10, unit = MINUTES)
final class Format5Test {
  private static final String RELEASE = "ea48a140";
  private static final Programs programs =
      new Programs(RELEASE, FailuresBeforeUpgrade.class, LateRetryBeforeUpgrade.class);

  private final String source = "orders-" + UUID.randomUUID();

  @TempDir Path folder;

  @Test
  @NeedsRabbit
  void retryInAQueue_keepsItsPublishTime(RabbitNode node) throws Exception {
    expectPublishTime(Storage.DEFAULT_QUEUE, node.uri());
  }

  @Test
  @NeedsPulsar
  void retryInATopic_keepsItsPublishTime(PulsarNode node) throws Exception {
    expectPublishTime(Storage.TOPIC, node.serviceUrl());
  }

  private void expectPublishTime(Storage storage, String uri) throws Exception {
    run(RELEASE, LateRetryBeforeUpgrade.class, storage, uri, Duration.ofSeconds(5));
    Instant published =
        Instant.parse(Files.readString(folder.resolve(LateRetryBeforeUpgrade.PUBLISHED_FILE)));
    CompletableFuture<Instant> handled = new CompletableFuture<>();

    try (Orders orders = Orders.declare(storage, uri, source);
        MessageConsumer consumer =
            orders.consumer(source).start(each -> handled.complete(Instant.now()))) {
      Histogram endToEnd =
          eventually()
              .until(
                  () -> consumer.latency().histogram(Latency.Stage.END_TO_END),
                  each -> each.getTotalCount() > 0);

      Duration age = Duration.between(published, handled.get());
      assertThat(Duration.ofNanos(endToEnd.getMaxValue()))
          .isGreaterThan(age.minus(LateRetryBeforeUpgrade.FIRST_CALL.dividedBy(2)));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {RELEASE, CURRENT})
  @NeedsRabbit
  void seriesAboutFailures_areWrittenAlike_andReported(String writer, RabbitNode node)
      throws Exception {
    run(
        writer,
        FailuresBeforeUpgrade.class,
        Storage.DEFAULT_QUEUE,
        node.uri(),
        Duration.ofMillis(50));
    Path page = folder.resolve("report.html");

    assertThat(AfterUpgrade.countLatencies(folder))
        .containsEntry("billing.failed_calls", 2L)
        .containsEntry("billing.outage_failures", 1L)
        .containsEntry("billing.retried_messages", 1L);
    assertThat(Main.run(Map.of(), "report", folder.toString(), "--out=" + page)).isZero();
    assertThat(page).content(UTF_8).contains("failed calls", "outage failures", "retried messages");
  }

  private void run(String version, Class<?> program, Storage storage, String uri, Duration delay)
      throws Exception {
    programs.run(
        version, program, folder, storage.name(), uri, source, folder.toString(), delay.toString());
  }
}
