package io.floatvalve.faults.setups;

import static io.floatvalve.faults.setups.Interruptions.Kind.BUSY;
import static io.floatvalve.faults.setups.Interruptions.Kind.CUT;
import static io.floatvalve.faults.setups.Interruptions.Kind.PAUSE;
import static io.floatvalve.faults.setups.RabbitSetup.RETRY;
import static io.floatvalve.faults.setups.RabbitSetup.SOURCE;
import static io.floatvalve.testkit.FaultProxy.Direction.TO_BROKER;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.AmqpTap;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RabbitPassingOnTest {
  private final Interruptions own = new Interruptions();
  private final Interruptions other = new Interruptions();
  private final List<AmqpTap.Event> frames = new ArrayList<>();
  private boolean adapts = true;

  @Test
  void instance_mustBePausedOrBusyAtThatMoment() {
    frames.add(frame(0, 1, "basic.consume", SOURCE));
    own.add(BUSY, SECONDS.toNanos(10), SECONDS.toNanos(12));
    own.add(PAUSE, SECONDS.toNanos(20), SECONDS.toNanos(22));
    other.add(PAUSE, SECONDS.toNanos(30), SECONDS.toNanos(32));

    assertThat(List.of(9, 11, 13, 21, 23, 31))
        .filteredOn(this::explainsNackAt)
        .containsExactly(11, 21);

    adapts = false;
    assertThat(List.of(11, 21)).filteredOn(this::explainsNackAt).containsExactly(21);
  }

  @ParameterizedTest
  @ValueSource(strings = {"basic.cancel", "channel.close", "connection.close", "a cut"})
  void anotherInstance_mustConsumeTheSourceAtThatMoment(String end) {
    own.add(PAUSE, 0, Long.MAX_VALUE);
    frames.add(frame(0, 0, "basic.consume", SOURCE));
    frames.add(frame(0, 1, "basic.consume", RETRY));
    frames.add(frame(10, 1, "basic.consume", SOURCE));
    if (end.equals("a cut")) {
      other.add(CUT, SECONDS.toNanos(20), SECONDS.toNanos(21));
    } else {
      frames.add(frame(20, 1, end, SOURCE));
    }

    assertThat(List.of(9, 15, 25)).filteredOn(this::explainsNackAt).containsExactly(15);
  }

  @Test
  void instance_isBusyOnlyWithoutAFreeHandler() {
    BusyHandlers handlers = new BusyHandlers(2, own);
    handlers.callBegan();
    assertThat(isBusy()).isFalse();
    handlers.callBegan();
    assertThat(isBusy()).isTrue();
    handlers.callEnded();
    assertThat(isBusy()).isFalse();
  }

  private boolean isBusy() {
    return own.count(System.nanoTime() + 1, Long.MAX_VALUE, BUSY) > 0;
  }

  private boolean explainsNackAt(int second) {
    return new RabbitPassingOn(frames, List.of(own, other), false, adapts)
        .explains(frame(second, 0, "basic.nack", SOURCE));
  }

  private static AmqpTap.Event frame(int second, int instance, String method, String queue) {
    return new AmqpTap.Event(
        SECONDS.toNanos(second),
        Fleet.connection(instance, 1),
        TO_BROKER,
        AmqpTap.Kind.METHOD,
        1,
        method,
        Map.of("queue", queue, "consumer-tag", queue),
        Optional.empty(),
        0);
  }
}
