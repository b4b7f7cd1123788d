package io.floatvalve.rabbitmq.internal.prefetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.rabbitmq.internal.connection.BrokerVersion;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.delivery.ConsumerKind;
import io.floatvalve.rabbitmq.internal.prefetch.PrefetchCeiling.Limit;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PrefetchDemandTest {
  private final PrefetchDemand demand = new PrefetchDemand(16, 1_000, 64, () -> 32 << 20);

  private static ConsumedQueue quorumQueue(boolean ordered, boolean switched) {
    var properties = QueueProperties.of(QueueDeclaration.durable("orders", "quorum"));
    return new ConsumedQueue(
        "orders",
        false,
        Map.of(),
        properties,
        new BrokerVersion(4, 2),
        ordered,
        false,
        switched ? ConsumerKind.SWITCHED_LISTENER : ConsumerKind.OWN);
  }

  @ParameterizedTest
  @CsvSource({
    "true,false,32,16,64",
    "true,false,256,16,512",
    "false,false,32,16,64",
    "false,false,256,16,250",
    "false,false,32,499,600",
    "true,true,32,1,250",
    "false,true,32,4,250",
    "true,true,256,1,512",
    "true,true,8,1,16"
  })
  void constantPrefetch_followsTheSettings_butNotTheHeap(
      boolean ordered, boolean switched, long mebibytes, int handlers, int expected) {
    var smallHeap = PrefetchPlanTest.requestWithSmallHeap(ordered, handlers, mebibytes);

    assertThat(PrefetchPlan.of(quorumQueue(ordered, switched), smallHeap).constant())
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"LOW,0", "HIGH,7"})
  void requeuedMessagesBeyondTheCeiling_waitForThePolicy(Limit limit, int further) {
    PrefetchPlan plan =
        PrefetchPlan.of(
            quorumQueue(true, false), PrefetchPlanTest.requestWithSmallHeap(true, 16, 32));
    PrefetchCeiling ceiling = new PrefetchCeiling(plan);
    OrderedDemand sizes = new OrderedDemand(demand, ceiling, plan, 32 << 20, 0);
    demand.setWaiting(4, 0, 0);
    ceiling.update(Duration.ZERO, Duration.ofMinutes(30), Limit.AWAITED);
    assertThat(sizes.awaitsPolicy(249)).isFalse();
    assertThat(sizes.awaitsPolicy(250)).isTrue();

    assertThat(ceiling.update(Duration.ZERO, Duration.ofMinutes(30), limit)).isTrue();

    assertThat(sizes.awaitsPolicy(250)).isFalse();
    assertThat(sizes.furtherRequeued(250, 1_000, 1)).isEqualTo(further);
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
