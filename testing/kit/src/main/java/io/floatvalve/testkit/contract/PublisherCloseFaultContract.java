package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.GRACE;
import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static io.floatvalve.testkit.contract.Waits.timeOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A publisher closes in time while the network fails. */
interface PublisherCloseFaultContract {

  @ParameterizedTest
  @EnumSource(Direction.class)
  default void close_reportsAllOutcomes_whileTheNetworkStalls(Direction stalled, Fixture fixture)
      throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().maxInFlight(10).timeout(LIMIT).open();
    fixture.proxy.stall(stalled);
    Load load = new Load();
    List<CompletableFuture<PublishOutcome>> futures = load.publish(publisher, "m", 1_010);
    fixture.waitUntil(() -> fixture.publisherMetric("in.flight") == 10);

    long began = System.nanoTime();
    boolean complete = fixture.messaging().close(Duration.ofSeconds(1));
    Duration took = Duration.ofNanos(System.nanoTime() - began);

    assertThat(complete).isFalse();
    assertThat(took).isBetween(Duration.ofMillis(900), Duration.ofSeconds(1).plus(GRACE));
    load.awaitOutcomes();
    for (CompletableFuture<PublishOutcome> future : futures) {
      PublishOutcome outcome = outcome(future);
      if (outcome instanceof Unknown unknown) {
        assertThat(unknown.reason()).isEqualTo(Reason.CLOSED);
      } else {
        assertThat(((NotSent) outcome).reason()).isEqualTo(Reason.CLOSED);
      }
    }
    assertThat(futures.subList(0, 10)).allMatch(each -> each.join() instanceof Unknown);
    assertThat(load.count(Kind.NOT_SENT)).isEqualTo(1_000);
    fixture.proxy.unstall();
    List<String> stored = fixture.stored();
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
  }

  @ParameterizedTest
  @EnumSource(Direction.class)
  default void closeDuringAStall_leavesTheConnectionUsable(Direction stalled, Fixture fixture)
      throws Exception {
    Duration timeout = Duration.ofSeconds(1);
    Publisher<byte[]> publisher = fixture.publisher().timeout(timeout).open();
    fixture.proxy.stall(stalled);
    Load load = new Load();
    load.publish(publisher, "m", 1_000);

    assertThat(timeOf(publisher::close)).isLessThan(timeout.plus(GRACE));

    load.awaitOutcomes();
    fixture.proxy.unstall();
    assertThat(outcome(load.publish(fixture.publisher().open(), "later-0")).kind())
        .isEqualTo(Kind.CONFIRMED);
    List<String> stored = fixture.stored();
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
  }

  @Test
  default void close_returnsInTime_withoutAConnection(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    fixture.proxy.refuse();
    fixture.proxy.cut(Cut.RESET);
    fixture.waitUntil(() -> fixture.publisherMetric("disconnected") == 1);
    Load load = new Load();
    load.publish(publisher, "m", 100);

    long began = System.nanoTime();
    boolean complete = fixture.messaging().close(Duration.ofSeconds(2));
    Duration took = Duration.ofNanos(System.nanoTime() - began);

    assertThat(complete).isFalse();
    assertThat(took).isBetween(Duration.ofMillis(900), Duration.ofSeconds(6).plus(GRACE));
    load.assertAllOutcomes(Kind.NOT_SENT, 100);
    assertThat(fixture.stored()).isEmpty();
  }
}
