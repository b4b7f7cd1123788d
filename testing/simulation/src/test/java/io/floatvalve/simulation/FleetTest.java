package io.floatvalve.simulation;

import static io.floatvalve.simulation.Shop.Answer.DONE;
import static io.floatvalve.simulation.Shop.Answer.REFUSED;
import static io.floatvalve.simulation.Shop.Answer.WITHOUT_A_CALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.Shop.Answer;
import io.floatvalve.simulation.broker.Instance;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * What one of three instances keeps, as {@code docs/flow-control.md} promises. Each has 4 handlers.
 */
final class FleetTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final Shop shop = new Shop(time.broker);

  private Instance start() {
    return shop.start(each -> each.concurrency(4));
  }

  /** Returns the first instance, when all have worked on a backlog for two seconds. */
  private Instance startThree() {
    shop.publish(6_000);
    start();
    start();
    start();
    Time.sleep(2);
    return shop.instances.get(0);
  }

  /**
   * Returns the most messages that the first instance holds, from 3 to 8 s after it has changed.
   */
  private int mostHeldAfterAChangeTo(Answer answer) {
    Instance first = startThree();
    shop.service = (instance, message) -> instance == 0 ? answer : DONE;
    Time.sleep(3);
    int most = 0;
    for (int i = 0; i < 50; i++) {
      most = Math.max(most, first.network.unacknowledged());
      Time.sleep(0.1);
    }
    shop.service = (instance, message) -> DONE;
    shop.assertAllHandledOnce();
    return most;
  }

  @Test
  void roundTrip_isAGauge() {
    Instance far = time.broker.connect();
    far.network.setRoundTrip(0.3);
    far.consumer("other").start(each -> {});
    for (int i = 0; i < 500; i++) {
      time.broker.store("other", Message.builder(new byte[1]).build());
      Time.sleep(0.01);
    }

    assertThat(far.metrics())
        .filteredOn(each -> each.name().equals("floatvalve.consumer.round.trip.seconds"))
        .singleElement()
        .satisfies(gauge -> assertThat(gauge.value()).isBetween(0.29, 0.35));
  }

  @Test
  void slowInstance_keepsTheWorkOfHalfASecond() {
    assertThat(mostHeldAfterAChangeTo(Answer.doneAfter(0.4))).isBetween(4, 4 + 5);
  }

  @Test
  void instanceWhoseHandlersHang_keepsTwoMessages() {
    assertThat(mostHeldAfterAChangeTo(Answer.doneAfter(20))).isBetween(4, 4 + 2);
  }

  @Test
  void instanceInAnOutage_keepsOneMessage() {
    assertThat(mostHeldAfterAChangeTo(REFUSED)).isLessThanOrEqualTo(1);
  }

  @Test
  void pausedInstance_keepsNothing() {
    Instance first = startThree();

    assertThat(first.pause(Duration.ofSeconds(1))).isTrue();
    Time.sleep(1);

    assertThat(first.network.unacknowledged()).isZero();
    shop.assertAllHandledOnce();
  }

  @Test
  void instancesThatJoin_getTheirShareOfLongJobs() {
    shop.publish(400);
    shop.service = (instance, message) -> Answer.doneAfter(0.5);
    start();
    Time.sleep(3);

    start();
    start();

    shop.assertAllHandledOnce();
    assertThat(shop.lastHandled).isLessThan(1.1 * (3 + (400 - 24) / 24.0));
  }

  @Test
  void distantInstance_keepsItsHandlersBusy() {
    shop.publish(4_000);

    start().network.setRoundTrip(0.1);

    shop.assertAllHandledOnce();
    assertThat(shop.rate()).isGreaterThan(0.9 * 200);
  }

  @Test
  void instanceHalfASecondAway_keepsItsHandlersBusy() {
    shop.publish(16_000);

    start().network.setRoundTrip(0.5);

    shop.assertAllHandledOnce();
    assertThat(shop.rate()).isGreaterThan(0.95 * 200);
  }

  @Test
  void distantInstance_reachesItsRateLimit() {
    shop.publish(8_000);

    shop.start(each -> each.concurrency(4).rateLimit(RateLimit.messagesPerSecond(100)))
        .network
        .setRoundTrip(0.8);

    shop.assertAllHandledOnce();
    assertThat(shop.rate()).isGreaterThan(0.85 * 100);
  }

  @Test
  void slowNetwork_isNotTakenForADistantBroker() {
    for (int i = 0; i < 3_000; i++) {
      time.broker.store("large", Message.builder(new byte[10_000]).build());
    }
    Instance instance = time.broker.connect();
    instance.network.setSpeed(1e6);

    instance.consumer("large").start(delivery -> {});
    Time.sleep(20);

    assertThat(instance.explain()).containsPattern("prefetch:? +32 messages");
  }

  @Test
  void workThatTurnsSlow_goesToAnInstanceThatJoinsLater() {
    AtomicInteger slowCalls = new AtomicInteger();
    shop.service = (instance, message) -> WITHOUT_A_CALL;
    shop.publish(6_000);
    shop.start(each -> each.concurrency(2));
    shop.awaitTheEnd();
    shop.service = (instance, message) -> instance == 0 ? slowly(slowCalls) : WITHOUT_A_CALL;
    shop.publish(200);
    assertThat(Time.within(10, () -> slowCalls.get() > 4)).isTrue();

    shop.start(each -> each.concurrency(2));

    shop.assertAllHandledOnce();
    assertThat(slowCalls).hasValueLessThan(12);
  }

  @Test
  void dueRetriesOfABusyInstance_goToOneThatJoinsLater() {
    AtomicInteger slowCalls = new AtomicInteger();
    Set<Integer> failed = new HashSet<>();
    shop.service =
        (instance, message) -> {
          if (failed.add(message)) {
            throw new IllegalStateException("fails once");
          }
          return instance == 0 ? slowly(slowCalls) : WITHOUT_A_CALL;
        };
    shop.publish(300);
    shop.start(each -> each.concurrency(2).retryDelays(Time.seconds(2)));
    assertThat(Time.within(10, () -> slowCalls.get() > 2)).isTrue();

    shop.start(each -> each.concurrency(2));

    shop.assertAllHandledOnce();
    assertThat(slowCalls).hasValueLessThan(12);
  }

  private static Answer slowly(AtomicInteger calls) {
    calls.incrementAndGet();
    return Answer.doneAfter(0.5);
  }
}
