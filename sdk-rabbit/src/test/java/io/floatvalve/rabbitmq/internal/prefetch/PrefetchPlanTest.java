package io.floatvalve.rabbitmq.internal.prefetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.rabbitmq.internal.connection.BrokerVersion;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.delivery.ConsumerKind;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties.Answer;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PrefetchPlanTest {
  /**
   * In the facts, "single" is a single active consumer, "single?" means that the broker did not
   * say, and "one-tag" that it allows only one consumer on a channel.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          QUORUM  | -                      | 4.2  | SIDE_BY_SIDE  | AS_WANTED | -
          QUORUM  | single?                | 4.3  | SIDE_BY_SIDE  | AS_WANTED | -
          QUORUM  | single                 | 3.13 | IN_LINE       | HIGH      | limit
          QUORUM  | single                 | 4.0  | FIRST_IN_LINE | HIGH      | limit
          QUORUM  | single                 | 4.2  | FIRST_IN_LINE | HIGH      | limit
          QUORUM  | single priority        | 4.2  | IN_LINE       | HIGH      | limit
          QUORUM  | single                 | 4.3  | NEVER         | CONSTANT  | limit
          QUORUM  | ordered                | 4.1  | NEVER         | CONSTANT  | limit timeout
          QUORUM  | ordered                | 4.2  | SAME_TAG      | LOW       | limit timeout
          QUORUM  | ordered one-tag        | 5.0  | SAME_TAG      | LOW       | limit timeout
          QUORUM  | ordered single?        | 4.2  | NEVER         | CONSTANT  | limit timeout
          QUORUM  | ordered single         | 4.2  | NEW_TAG       | LOW       | limit timeout
          QUORUM  | ordered single one-tag | 4.2  | NEVER         | CONSTANT  | limit timeout
          QUORUM  | ordered single         | 4.3  | NEVER         | CONSTANT  | limit timeout
          CLASSIC | -                      | 4.2  | SIDE_BY_SIDE  | AS_WANTED | -
          CLASSIC | ordered                | 4.2  | SIDE_BY_SIDE  | AS_WANTED | timeout
          CLASSIC | ordered                | 4.3  | SIDE_BY_SIDE  | AS_WANTED | -
          CLASSIC | single                 | 4.0  | IN_LINE       | HIGH      | -
          CLASSIC | single                 | 3.13 | CANCEL_FIRST  | HIGH      | -
          CLASSIC | single auto-delete     | 3.13 | NEVER         | HIGH      | -
          CLASSIC | single? auto-delete    | 3.13 | SIDE_BY_SIDE  | HIGH      | -
          CLASSIC | exclusive              | 4.2  | CANCEL_FIRST  | HIGH      | -
          CLASSIC | exclusive auto-delete  | 4.2  | NEVER         | HIGH      | -
          CLASSIC | one-tag                | 4.2  | NEVER         | HIGH      | -
          CLASSIC | one-tag switched       | 4.2  | NEVER         | CONSTANT  | -
          STREAM  | -                      | 4.2  | CANCEL_FIRST  | HIGH      | -
          UNKNOWN | -                      | 4.2  | NEVER         | HIGH      | -
          """)
  void plan_followsTheQueue_theConsumer_andTheVersion(
      QueueType type,
      String facts,
      String version,
      PrefetchPlan.Way way,
      PrefetchPlan.Start start,
      String ceilings) {
    ConsumedQueue queue = queue(type, List.of(facts.split(" ", -1)), version);

    PrefetchPlan plan = PrefetchPlan.of(queue, requestWithSmallHeap(queue.ordered(), 16, 32));

    assertThat(plan.way()).isEqualTo(way);
    assertThat(plan.start()).isEqualTo(start);
    assertThat(plan.ceilings().byDeliveryLimit()).isEqualTo(ceilings.contains("limit"));
    assertThat(plan.ceilings().byTimeout()).isEqualTo(ceilings.contains("timeout"));
  }

  @ParameterizedTest
  @CsvSource({"QUORUM,16,64,250", "QUORUM,499,600,600", "CLASSIC,16,65535,250"})
  void ceilings_riseWithTheHandlers(
      QueueType type, int handlers, int beforeFirstCall, int underLowDeliveryLimit) {
    ConsumedQueue queue = queue(type, List.of("ordered"), "4.2");

    var ceilings = PrefetchPlan.of(queue, requestWithSmallHeap(true, handlers, 32)).ceilings();

    assertThat(ceilings.beforeFirstCall()).isEqualTo(beforeFirstCall);
    assertThat(ceilings.underLowDeliveryLimit()).isEqualTo(underLowDeliveryLimit);
  }

  private static ConsumedQueue queue(QueueType type, List<String> facts, String version) {
    String[] numbers = version.split("\\.", -1);
    return new ConsumedQueue(
        "orders",
        facts.contains("exclusive"),
        facts.contains("priority") ? Map.of(ConsumedQueue.PRIORITY, 5) : Map.of(),
        new QueueProperties(type, answer(facts, "single"), answer(facts, "auto-delete"), Map.of()),
        new BrokerVersion(Integer.parseInt(numbers[0]), Integer.parseInt(numbers[1])),
        facts.contains("ordered"),
        facts.contains("one-tag"),
        facts.contains("switched") ? ConsumerKind.SWITCHED_LISTENER : ConsumerKind.OWN);
  }

  private static Answer answer(List<String> facts, String fact) {
    if (facts.contains(fact + "?")) {
      return Answer.UNKNOWN;
    }
    return facts.contains(fact) ? Answer.YES : Answer.NO;
  }

  static ReceiveRequest requestWithSmallHeap(boolean ordered, int handlers, long mebibytes) {
    return new ReceiveRequest(
        List.of(),
        null,
        ordered ? Ordering.BY_KEY : Ordering.NONE,
        handlers,
        4,
        1_000,
        4 << 20,
        mebibytes << 20,
        () -> 4 << 20,
        List.of(),
        null,
        1,
        null,
        Duration.ZERO);
  }
}
