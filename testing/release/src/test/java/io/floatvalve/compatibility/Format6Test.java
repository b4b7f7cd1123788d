package io.floatvalve.compatibility;

import static io.floatvalve.compatibility.Programs.CURRENT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import io.floatvalve.cli.Main;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The current code reads what 782ec432 stores in addition to the earlier releases. */
@Timeout(value = 10, unit = MINUTES)
final class Format6Test {
  private static final String RELEASE = "782ec432";
  private static final Programs programs = new Programs(RELEASE, ReturnsBeforeUpgrade.class);

  private final String source = "orders-" + UUID.randomUUID();

  @TempDir Path folder;

  @ParameterizedTest
  @ValueSource(strings = {RELEASE, CURRENT})
  @NeedsRabbit
  void logAndQueue_areWrittenAlike_andRead(String writer, RabbitNode node) throws Exception {
    programs.run(writer, ReturnsBeforeUpgrade.class, folder, node.uri(), source, folder.toString());

    expectNameOfTheProcess();
    expectReturnedMessages();
    expectQueue(node);
  }

  private void expectNameOfTheProcess() throws IOException {
    try (var logs = Files.newDirectoryStream(folder, "latency-*.hlog")) {
      assertThat(logs.iterator().next())
          .content(UTF_8)
          .containsPattern("#\\[Process: \\S+ \\(pid \\d+\\)]");
    }
  }

  private void expectReturnedMessages() throws IOException {
    Path page = folder.resolve("report.html");

    assertThat(AfterUpgrade.countLatencies(folder))
        .containsEntry("unbound.unconfirmed_messages", (long) Orders.COUNT)
        .containsEntry("unbound.returned_messages", (long) Orders.COUNT);
    assertThat(Main.run(Map.of(), "report", folder.toString(), "--out=" + page)).isZero();
    assertThat(page).content(UTF_8).contains("no queue was bound for the messages");
  }

  private void expectQueue(RabbitNode node) throws Exception {
    try (RabbitMessaging messaging = RabbitMessaging.create(node.uri())) {
      messaging.declare(ReturnsBeforeUpgrade.queue(source));
      try (PullConsumer<byte[]> consumer = messaging.consumer(source).pull()) {
        AfterUpgrade.expectEachOnce(consumer, List.of(ReturnsBeforeUpgrade.ID), Delivery::ack);
      }
    }
  }
}
