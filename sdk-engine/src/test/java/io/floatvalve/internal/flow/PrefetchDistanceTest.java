package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a distant broker gets enough permits, and a nearby one no more than it needs. */
final class PrefetchDistanceTest {
  @ParameterizedTest(name = "{0} handlers of {1} ms, {2} ms away")
  @CsvSource({
    "16,1,1",
    "16,1,20",
    "16,5,200",
    "16,20,20",
    "1,1,100",
    "1,50,20",
    "1000,100,20",
    "200,2000,20",
    "4,50,80",
    "16,300,150"
  })
  void backlog_keepsTheHandlersBusy(int handlers, int callMillis, int roundTripMillis) {
    var consumer = new SimulatedConsumer(handlers, callMillis).roundTripMillis(roundTripMillis);
    consumer.runSeconds(3);

    var run = consumer.runSeconds(20);

    assertThat(run.busyShare()).isGreaterThan(0.95);
    assertThat(run.hadExcess()).isFalse();
  }

  @ParameterizedTest(name = "{0} handlers of {1} ms, {2} ms away")
  @CsvSource({
    "16,20,20",
    "4,50,80",
    "16,300,150",
    "16,20,150",
    "16,50,300",
    "4,50,500",
    "16,20,500",
    "16,300,500",
    "1,300,500",
    "1,20,500"
  })
  void permitsInGroups_keepTheHandlersBusy(int handlers, int callMillis, int roundTripMillis) {
    var consumer =
        new SimulatedConsumer(handlers, callMillis).roundTripMillis(roundTripMillis).groupPermits();
    consumer.runSeconds(10);

    var run = consumer.runSeconds(20);

    assertThat(run.busyShare()).isGreaterThan(0.95);
    assertThat(run.hadExcess()).isFalse();
  }

  @Test
  void prefetch_grows_whenTheBrokerMovesAway() {
    var consumer = new SimulatedConsumer(16, 10);
    consumer.runSeconds(3);

    consumer.roundTripMillis(150).runSeconds(3);

    assertThat(consumer.runSeconds(5).busyShare()).isGreaterThan(0.95);
  }

  @Test
  void prefetch_shrinks_whenTheBrokerComesCloser() {
    var consumer = new SimulatedConsumer(16, 1).roundTripMillis(30);
    consumer.runSeconds(3);
    assertThat(consumer.prefetch()).isGreaterThan(450);

    var run = consumer.roundTripMillis(1).runSeconds(10);

    assertThat(consumer.prefetch()).isLessThan(100);
    assertThat(consumer.reason()).contains("left over");
    assertThat(run.busyShare()).isGreaterThan(0.95);
  }

  @Test
  void handlersThatWaitALittleAllTheTime_getMore() {
    var consumer = new SimulatedConsumer(16, 4).roundTripMillis(10);
    consumer.runSeconds(3);

    consumer.roundTripMillis(19).runSeconds(0.5);

    assertThat(consumer.reason()).contains("handlers had to wait");
    assertThat(consumer.runSeconds(1).busyShare()).isGreaterThan(0.95);
  }

  @Test
  void shortPauseOfANearbyBroker_doesNotRaiseThePrefetch() {
    var consumer = new SimulatedConsumer(16, 1);
    consumer.runSeconds(5);
    int before = consumer.prefetch();

    assertThat(consumer.pauseBroker(15).runSeconds(1).highestPrefetch()).isEqualTo(before);
  }

  @Test
  void burstsAfterRareGarbageCollections_areNotTakenForDistance() {
    var consumer = new SimulatedConsumer(16, 5).traffic(400);
    consumer.runSeconds(5);
    int before = consumer.prefetch();

    for (int pause = 0; pause < 5; pause++) {
      assertThat(consumer.pauseBroker(100).runSeconds(3).highestPrefetch())
          .isCloseTo(before, withinPercentage(10));
    }
  }

  @Test
  void distantBroker_keepsItsPrefetchThroughAnIdleTime() {
    var consumer = new SimulatedConsumer(16, 5).roundTripMillis(100);
    consumer.runSeconds(5.9);
    consumer.traffic(0).runSeconds(10);

    assertThat(consumer.backlog().runSeconds(1).busyShare()).isGreaterThan(0.9);
  }

  @Test
  void distantBroker_getsASteadyPrefetch() {
    var consumer = new SimulatedConsumer(16, 20).roundTripMillis(500);
    consumer.runSeconds(10);

    assertThat(consumer.runSeconds(20).lowestPrefetch()).isGreaterThan(2 * 400); // two round trips
  }

  @Test
  void roundTrip_countsAsAtMostASecond() {
    var consumer = new SimulatedConsumer(4, 500).roundTripMillis(3_000);

    assertThat(consumer.runSeconds(60).highestPrefetch()).isEqualTo(20); // 2.5 s of work
  }

  @Test
  void slowInstanceFarAway_takesAtMostHalfASecondOfWork() {
    var consumer = new SimulatedConsumer(16, 5).roundTripMillis(150);
    consumer.runSeconds(3);

    assertThat(consumer.callMillis(1_000).runSeconds(5).hadExcess()).isTrue();
    assertThat(consumer.prefetch()).isLessThanOrEqualTo(8);
  }

  @ParameterizedTest
  @ValueSource(ints = {30, 500})
  void largeMessages_stayWithinTheMemoryLimit_atAnyDistance(int roundTripMillis) {
    var consumer =
        new SimulatedConsumer(16, 1).messageBytes(1 << 20).roundTripMillis(roundTripMillis);

    assertThat(consumer.runSeconds(5).highestPrefetch()).isEqualTo(32);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 500})
  void rareMessages_doNotRaiseThePrefetch_atAnyDistance(int roundTripMillis) {
    var consumer = new SimulatedConsumer(16, 1).traffic(5).roundTripMillis(roundTripMillis);

    assertThat(consumer.runSeconds(10).highestPrefetch()).isEqualTo(32);
  }
}
