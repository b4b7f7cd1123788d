package io.floatvalve.load.setups;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.NeedsRabbit;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

final class SetupRunTest {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  @Test
  @Timeout(300)
  @NeedsRabbit(ownProcess = true)
  void nothingIsLost_onDrawnRabbitSetups() throws Exception {
    try (SetupBroker broker = new RabbitSetupBroker()) {
      assertThat(run(broker, List.of(5, 10, 12, 30, 34, 53, 3657))).as(this::report).isTrue();
    }
    assertThat(report()).contains("delivery-limit=", "restarts=", "found in orders.retry");
  }

  @Test
  void missingMessage_isAViolation() throws Exception {
    assertThat(runWithOneMessage(ledger -> {})).isFalse();
    assertThat(report()).contains("VIOLATION: 1 lost, first [7]");
  }

  @Test
  void changedMessage_isAViolation() throws Exception {
    byte[] longer = Arrays.copyOf(Ledger.payload(7), 1_000);
    assertThat(runWithOneMessage(ledger -> ledger.handled(longer, Ledger.headers(7)))).isFalse();
    assertThat(runWithOneMessage(ledger -> ledger.handled(Ledger.payload(7), Map.of()))).isFalse();
    assertThat(report()).contains("VIOLATION: 1 changed").doesNotContain("lost");
  }

  @Test
  void excusedMessage_isCounted() throws Exception {
    assertThat(runWithOneMessage(ledger -> ledger.excuse(7, "expired"))).isTrue();
    assertThat(report()).contains("1 excused (expired)");
  }

  @Test
  void knownLimit_isCountedUnderItsOwnName() throws Exception {
    assertThat(runWithOneMessage(ledger -> ledger.knownLimit(7, "timeouts"))).isTrue();
    assertThat(report()).contains("1 lost to a known limit (timeouts)").doesNotContain("excused");
  }

  private boolean runWithOneMessage(Consumer<Ledger> episode) throws Exception {
    return run(
        new SetupBroker() {
          @Override
          public void runEpisode(String name, Draw draw, Ledger ledger) {
            ledger.confirmed(7);
            episode.accept(ledger);
          }

          @Override
          public void close() {}
        },
        List.of(1));
  }

  private boolean run(SetupBroker broker, List<Integer> episodes) throws Exception {
    return new SetupRun(broker, 1, new PrintStream(out, true, StandardCharsets.UTF_8))
        .run(episodes, episodes.size());
  }

  private String report() {
    return out.toString(StandardCharsets.UTF_8);
  }
}
