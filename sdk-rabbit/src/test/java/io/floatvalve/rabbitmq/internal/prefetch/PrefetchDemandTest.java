package io.floatvalve.rabbitmq.internal.prefetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PrefetchDemandTest {
  private static final ConsumedQueue QUEUE =
      new ConsumedQueue(
          "orders",
          false,
          Map.of(),
          QueueProperties.of(QueueDeclaration.durable("orders", "quorum")),
          4,
          true,
          false,
          true,
          false);
  private final PrefetchDemand demand = new PrefetchDemand(16, 1_000, () -> 32 << 20);

  @Test
  void constantPrefetch_doesNotFallWithTheHeap() {
    PrefetchDemand small = new PrefetchDemand(16, 1_000, () -> 4 << 20);
    small.setWaiting(4, 0, 0);

    assertThat(
            new OrderedDemand(small, new PrefetchCeiling(QUEUE, 16), false, 4 << 20, 32 << 20, 0)
                .first())
        .isEqualTo(64);
  }

  @Test
  void unknownMessageSize_countsAsOneMebibyte() {
    demand.setWaiting(1_000, 0, 0);

    assertThat(demand.first(false)).isEqualTo(64);
  }

  @Test
  void hugeMessages_lowerThePrefetchToOne() {
    demand.setWaiting(1_000, 0, 0);
    demand.updateMessageSize(100 << 20);

    assertThat(demand.next(64, 0, 0)).isEqualTo(1);
    assertThat(demand.nextIfCostly(64, 0)).isEqualTo(1);
  }

  @Test
  void blockedMessages_countAgainstTheTotal_untilTheyHaveDrained() {
    demand.updateMessageSize(100);
    demand.setWaiting(920, 300, 30_000); // 1,000 with handlers and acknowledgements

    assertThat(demand.next(200, 100, 0)).isEqualTo(700);
    assertThat(demand.next(700, 250, 0)).isZero();
    assertThat(demand.next(700, 0, 0)).isEqualTo(1_000);
    assertThat(demand.next(1_000, 0, 0)).isZero();
  }

  @Test
  void smallBlockedMessages_leaveRoomForLargeOnes() {
    demand.updateMessageSize(1 << 20);
    demand.setWaiting(3_000, 1_000, 1 << 20);

    assertThat(demand.next(600, 400, 0)).isEqualTo(63);
  }

  @Test
  void prefetch_isLoweredOnlyWhileReplacedConsumersHaveFewMessages() {
    demand.updateMessageSize(100);
    demand.setWaiting(920, 0, 0);

    assertThat(demand.next(1_500, 501, 0)).isZero();
    assertThat(demand.next(1_500, 500, 0)).isEqualTo(1_000);
  }
}
