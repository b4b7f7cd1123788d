package examples.invoicing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class InvoicingTest {
  @TempDir Path folder;

  @Test
  @NeedsRabbit
  void outageOnRabbit_leavesOnlyInvalidOrdersAsDeadLetters(RabbitNode node) throws Exception {
    assertSurvivesAnOutage(node.uri());
  }

  @Test
  @NeedsPulsar
  void outageOnPulsar_leavesOnlyInvalidOrdersAsDeadLetters(PulsarNode node) throws Exception {
    assertSurvivesAnOutage(node.serviceUrl());
  }

  private void assertSurvivesAnOutage(String uri) throws Exception {
    OutageRun.Result result = OutageRun.run(uri, folder, Duration.ofSeconds(1));

    assertThat(result.invoices()).isEqualTo(result.orders() - SteadyOrders.INVALID.size());
    assertThat(result.deadLetters())
        .map(each -> JsonCodec.of(Order.class).decode(each.message()).id())
        .containsExactlyInAnyOrderElementsOf(SteadyOrders.INVALID);
    assertThat(folder.resolve("latency")).isDirectoryContaining("glob:**.hlog");
    assertThat(folder.resolve("service.log")).content(UTF_8).contains("Shutdown completed");
  }
}
