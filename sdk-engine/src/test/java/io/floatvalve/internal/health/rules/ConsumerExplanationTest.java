package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.rules.ConsumerRulesTest.overdue;
import static io.floatvalve.internal.health.rules.ConsumerRulesTest.thisConsumer;
import static io.floatvalve.internal.health.rules.ConsumerRulesTest.view;
import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.millis;
import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.timing;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Fact;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
import io.floatvalve.internal.health.Timing;
import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/**
 * Checks the texts, facts and state that {@code explain} derives from the snapshot of a consumer.
 */
final class ConsumerExplanationTest {
  private static final Duration THREE_SECONDS = Duration.ofSeconds(3);
  private static final Duration TEN_SECONDS = Duration.ofSeconds(10);
  private static final OptionalLong UNKNOWN = OptionalLong.empty();

  @Test
  void unackedLimit_isReported_withTheNumberOfMessagesToAck() {
    ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder().idle(THREE_SECONDS);
    builder.view =
        view()
            .withBacklog(500, 40)
            .withUnackedLimit(50)
            .withConsumers(List.of(thisConsumer(900, 40, true)));

    Finding first = builder.explain().findings().get(0);

    assertThat(first.remedy()).contains("at least 15 messages");
    assertThat(first.evidence()).contains("the limit is set at the broker");
    assertThat(first.what()).contains("40 are unacknowledged, of at most 50");
  }

  @Test
  void unacknowledgedMessage_isReportedWithItsIdAndKey() {
    ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder();
    builder.overdue = overdue(1, "customer-9", "");

    assertThat(Explanation.text("a broker", List.of(), List.of(builder.explain())))
        .contains("message 5:17", "Key: customer-9", "4 s");
    assertThat(builder.explain().text()).contains("message 5:17").doesNotContain("customer-9");
  }

  @Test
  void idleConsumer_explainsHowToAddBrokerStatistics() {
    Explanation idle = new ConsumerSnapshotBuilder().idle(TEN_SECONDS).explain();

    assertThat(idle.text())
        .contains(": idle\n", "set managementUri (RabbitMQ) or adminUrl (Pulsar)");
    assertThat(idle.state()).isEqualTo(FlowState.IDLE);
  }

  @Test
  void slowHandlers_areReportedWithTheBacklogAtTheBroker_orSayThatItIsUnknown() {
    ConsumerSnapshotBuilder slow = new ConsumerSnapshotBuilder().overloaded(THREE_SECONDS);
    slow.handling = timing(60, 400);

    assertThat(slow.explain().text())
        .contains(
            "messages that wait in memory: 4, at the broker: unknown",
            "4 messages in memory",
            "To see its backlog, set managementUri");

    slow.view = view().withBacklog(370, 20);
    assertThat(slow.explain().text())
        .contains("in memory: 4, at the broker: 350")
        .doesNotContain("managementUri");
  }

  @Test
  void numberOfConsumers_isOmitted_ifTheBrokerDoesNotReportIt() {
    ConsumerSnapshotBuilder consumer = new ConsumerSnapshotBuilder();
    consumer.view = view();

    assertThat(consumer.explain().facts().get())
        .extracting(Fact::name)
        .contains("at the broker")
        .doesNotContain("consumers");
  }

  @Test
  void explanation_containsBrokerStatistics() {
    ConsumerSnapshotBuilder builder = new ConsumerSnapshotBuilder().idle(TEN_SECONDS);
    builder.view =
        view()
            .withBacklog(12, 3)
            .withStoredBytes(5 << 20)
            .withConsumers(List.of(new Member("c1", true, OptionalLong.of(44), UNKNOWN, false)));

    assertThat(builder.explain().text())
        .contains("12 messages, unacknowledged: 3", "44 more to this consumer", "5.0 MiB");
  }

  @Test
  void explanation_containsTheStateOfTheConsumer() {
    ConsumerSnapshotBuilder stalled = new ConsumerSnapshotBuilder().idle(TEN_SECONDS);
    stalled.inHandlers = 3;
    ConsumerSnapshotBuilder begun = new ConsumerSnapshotBuilder().idle(millis(100));
    begun.inHandlers = 3;
    ConsumerSnapshotBuilder paused = new ConsumerSnapshotBuilder();
    paused.state = ConsumerStatus.State.PAUSED;
    ConsumerSnapshotBuilder lost = new ConsumerSnapshotBuilder();
    lost.state = ConsumerStatus.State.RECOVERING;

    assertThat(new ConsumerSnapshotBuilder().explain().state()).isEqualTo(FlowState.FLOWING);
    assertThat(stalled.explain().state()).isEqualTo(FlowState.STALLED);
    assertThat(begun.explain().state()).isEqualTo(FlowState.FLOWING);
    assertThat(paused.explain().state()).isEqualTo(FlowState.WAITING);
    assertThat(lost.explain().state()).isEqualTo(FlowState.DISCONNECTED);
  }

  @Test
  void outage_isNotReportedAsSlowHandlers() {
    ConsumerSnapshotBuilder waiting = new ConsumerSnapshotBuilder().overloaded(THREE_SECONDS);
    waiting.handling = Timing.NONE;
    waiting.settled = THREE_SECONDS;
    assertThat(waiting.explain().findings()).extracting(Finding::code).contains("handler-slow");

    waiting.reported = List.of(new Finding("backing-off", "down", List.of("refused"), "wait"));

    assertThat(waiting.explain().findings())
        .extracting(Finding::code)
        .containsExactly("backing-off");
  }

  @Test
  void backingOff_hidesOnlyItsOwnEffects() {
    ConsumerSnapshotBuilder busy = new ConsumerSnapshotBuilder().overloaded(THREE_SECONDS);
    busy.note("the prefetch is fixed");
    busy.reported = List.of(new Finding("backing-off", "down", List.of("refused"), "wait"));

    assertThat(busy.explain().findings())
        .extracting(Finding::code)
        .containsExactly("restricted", "backing-off");
  }

  @Test
  void combinedExplanation_containsTheFindingsOfAllParts() {
    ConsumerSnapshotBuilder busy = new ConsumerSnapshotBuilder().overloaded(THREE_SECONDS);
    ConsumerSnapshotBuilder late = new ConsumerSnapshotBuilder();
    late.overdue = overdue(1, "", "");

    List<Explanation> all = List.of(busy.explain(), late.explain());

    assertThat(all)
        .flatExtracting(Explanation::findings)
        .extracting(Finding::code)
        .containsExactly("handlers-busy", "not-acknowledged");
    assertThat(Explanation.text("a broker", List.of(), all))
        .startsWith("a broker\n")
        .contains("Orders as 'g'", all.get(0).text(), all.get(1).text());
  }

  @Test
  void adviceForALostConnection_dependsOnTheBrokersError() {
    ConsumerSnapshotBuilder consumer = new ConsumerSnapshotBuilder();
    consumer.state = ConsumerStatus.State.RECOVERING;
    consumer.lastLoss = "404 NOT_FOUND - no queue 'orders'";
    assertThat(consumer.explain().findings().get(0).remedy()).contains("address");

    consumer.openError = BrokerException.Kind.NOT_FOUND;

    assertThat(consumer.explain().findings().get(0).what()).contains("refuses", "404");
    assertThat(consumer.explain().findings().get(0).remedy())
        .contains("create the missing queue")
        .doesNotContain("address");
    consumer.openError = BrokerException.Kind.REFUSED;
    assertThat(consumer.explain().findings().get(0).remedy()).contains("permissions");
  }
}
