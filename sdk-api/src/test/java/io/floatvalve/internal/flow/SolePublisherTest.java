package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedBroker.MS;
import static io.floatvalve.internal.flow.SimulatedBroker.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.SimulatedBroker.Model;
import io.floatvalve.internal.flow.SimulatedBroker.SimulatedPublisher;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The window of a publisher that has its connection for itself, in virtual time. */
final class SolePublisherTest {
  private final Model model = new Model();
  private final SimulatedBroker broker = new SimulatedBroker(model, 1);
  private final ConnectionSharing connection = new ConnectionSharing(0);

  private SimulatedPublisher start(ConnectionSharing on, long at) {
    SimulatedPublisher publisher = broker.adaptive(at, 0);
    publisher.connection = on;
    return publisher;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void brokerWithSlowCommits_isUsedFully(int commitMillis) {
    model.commitNanos = (double) commitMillis * MS;
    model.batch = Integer.MAX_VALUE;
    SimulatedPublisher publisher = start(connection, 0);

    broker.run(10 * SECOND);

    assertThat(publisher.perSecond(0, 10 * SECOND))
        .isGreaterThan(0.9 * SECOND / model.messageNanos);
  }

  @Test
  void window_shrinksWhenTheSendQueueStaysEmpty() {
    SimulatedPublisher publisher = start(connection, 0);
    broker.run(2 * SECOND);
    assertThat(publisher.algorithm().size()).isGreaterThan(1_000);

    publisher.slowDown(MS);
    broker.run(3 * SECOND);

    assertThat(publisher.algorithm().size()).isLessThan(100);
  }

  @Test
  void secondPublisherOfTheConnection_getsALowLatencyUntilItStops() {
    SimulatedPublisher bulk = start(connection, 0);
    SimulatedPublisher light = start(connection, 2 * SECOND);
    light.intervalNanos = 100 * MS;
    light.stopNanos = 5 * SECOND;

    broker.run(12 * SECOND);

    assertThat(light.p50Millis(3 * SECOND, 5 * SECOND)).isBetween(0.01, 10.0);
    assertThat(bulk.algorithm().size()).isGreaterThan(1_000);
  }

  @Test
  void publishersOfTwoConnections_shareTheBroker() {
    SimulatedPublisher first = start(connection, 0);
    SimulatedPublisher second = start(new ConnectionSharing(0), 2 * SECOND);

    broker.run(20 * SECOND);

    assertThat(
            second.perSecond(10 * SECOND, 20 * SECOND) / first.perSecond(10 * SECOND, 20 * SECOND))
        .isBetween(0.5, 2.0);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 50, 300, 600})
  void publisherOfASharedConnection_isNotStarved(int clockOffsetMillis) {
    SimulatedPublisher sole = start(connection, 0);
    SimulatedPublisher other = broker.adaptive(2 * SECOND, clockOffsetMillis * MS);

    broker.run(20 * SECOND);

    assertThat(other.perSecond(10 * SECOND, 20 * SECOND) / sole.perSecond(10 * SECOND, 20 * SECOND))
        .isBetween(0.33, 3.0);
  }
}
