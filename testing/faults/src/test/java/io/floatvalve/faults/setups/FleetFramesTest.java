package io.floatvalve.faults.setups;

import static io.floatvalve.testkit.FaultProxy.Direction.FROM_BROKER;
import static io.floatvalve.testkit.FaultProxy.Direction.TO_BROKER;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import io.floatvalve.faults.setups.RabbitDeliveries.End;
import io.floatvalve.faults.setups.RabbitDeliveries.Stored;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarFrame;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class FleetFramesTest {
  private static final Stored ORDER = new Stored(RabbitSetup.SOURCE, "7");
  private static final PulsarFrame.Entry ENTRY = new PulsarFrame.Entry(3, 7);

  private final List<AmqpTap.Event> amqp = new ArrayList<>();
  private final List<PulsarFrame> pulsar = new ArrayList<>();
  private boolean again;
  private long nanos;
  private int tag = 1;
  private String messageId = ORDER.messageId();
  private boolean hasReason = true;

  @Test
  void message_isKeptUntilItsInstanceReturnsIt() {
    deliver(1);
    assertThat(deliveries().keptBy(0)).isEmpty();
    assertThat(deliveries().keptBy(1)).containsExactly(ORDER);
    assertThat(new PulsarReturns(pulsar).keptBy(0)).isEmpty();
    assertThat(new PulsarReturns(pulsar).keptBy(1)).containsExactly(ENTRY);

    returnMessage(1);
    assertThat(deliveries().keptBy(1)).isEmpty();
    assertThat(new PulsarReturns(pulsar).keptBy(1)).isEmpty();
  }

  @Test
  void secondReturn_countsOnlyForTheSameInstance() {
    for (int instance : List.of(0, 1)) {
      deliver(instance);
      returnMessage(instance);
    }
    assertThat(deliveries().requeuedTwice()).isEmpty();
    assertThat(new PulsarReturns(pulsar).returnedTwice()).isEmpty();

    deliver(1);
    returnMessage(1);
    assertThat(deliveries().requeuedTwice()).containsExactly(ORDER);
    assertThat(new PulsarReturns(pulsar).returnedTwice()).containsExactly(ENTRY);
  }

  @Test
  void requestForAnAcknowledgedEntry_isNoReturn() {
    deliver(1);
    returnMessage(1);
    deliver(1);
    pulsar.add(new PulsarFrame.Ack(seen(1, TO_BROKER), 0, false, List.of(ENTRY), Map.of()));
    returnMessage(1);

    assertThat(new PulsarReturns(pulsar).returnedTwice()).isEmpty();
  }

  @Test
  void entry_isKeptUntilItsOwnConsumerCloses() {
    deliver(1);
    pulsar.add(new PulsarFrame.CloseConsumer(seen(1, TO_BROKER), 5));
    assertThat(new PulsarReturns(pulsar).keptBy(1)).containsExactly(ENTRY);

    pulsar.add(new PulsarFrame.CloseConsumer(seen(1, TO_BROKER), 0));

    assertThat(new PulsarReturns(pulsar).keptBy(1)).isEmpty();
  }

  @Test
  void partlyAcknowledgedBatch_mayStayInItsInstance() {
    deliver(1);
    var remaining = Map.of(ENTRY, Set.of(5));
    pulsar.add(new PulsarFrame.Ack(seen(1, TO_BROKER), 0, false, List.of(ENTRY), remaining));

    assertThat(new PulsarReturns(pulsar).keptBy(1)).isEmpty();
  }

  @Test
  void nack_passesOnOnlyAFirstDelivery_andOnlyWithAReason() {
    deliver(0);
    returnMessage(0);
    again = true;
    deliver(1);
    returnMessage(1);

    assertThat(ends()).containsExactly(End.PASSED_ON, End.REQUEUED);

    hasReason = false;
    assertThat(ends()).containsOnly(End.REQUEUED);
  }

  @Test
  void message_wasHeldBack_ifOnlyALaterOneHadACall() {
    deliver(0);
    tag = 2;
    messageId = "8";
    deliver(0);
    nanos = 5_000_000_000L;
    add(0, TO_BROKER, AmqpTap.Kind.METHOD, "channel.close");

    assertThat(deliveries().wasHeldBack(ORDER, Map.of("8", 1L))).isTrue();
    assertThat(deliveries().wasHeldBack(ORDER, Map.of("8", 1L, "7", 2L))).isFalse();
    assertThat(deliveries().wasHeldBack(ORDER, Map.of("8", nanos + 1))).isFalse();
    assertThat(deliveries().wasHeldBack(new Stored(ORDER.queue(), "8"), Map.of("7", 1L))).isFalse();
  }

  @Test
  void closedChannel_isExplainedOnlyByTheBrokersCancelOnIt() {
    deliver(0);
    deliver(1);
    add(0, FROM_BROKER, AmqpTap.Kind.METHOD, "basic.cancel");
    add(1, TO_BROKER, AmqpTap.Kind.METHOD, "basic.cancel");
    add(0, TO_BROKER, AmqpTap.Kind.METHOD, "channel.close");
    add(1, TO_BROKER, AmqpTap.Kind.METHOD, "channel.close");

    assertThat(ends()).containsExactly(End.CLOSED_AFTER_CANCEL, End.REQUEUED);
  }

  @Test
  void batch_mayStayOnlyWhileItsConsumerHoldsAFailedMessage() {
    deliver(1);
    assertThat(mayStay(0, 5)).isTrue();
    assertThat(mayStay(0, 1)).as("no batch").isFalse();
    assertThat(mayStay(1, 5)).as("another partition").isFalse();

    pulsar.add(new PulsarFrame.Ack(seen(1, TO_BROKER), 0, false, List.of(ENTRY), Map.of()));
    assertThat(mayStay(0, 5)).isFalse();
  }

  /** Delivers a new entry to the instance in which {@link #ENTRY} has failed. */
  private boolean mayStay(long consumer, int messages) {
    var entry = new PulsarFrame.Entry(4, pulsar.size());
    pulsar.add(new PulsarFrame.Message(seen(1, FROM_BROKER), consumer, entry, messages, 0, 10));
    return new PulsarReturns(pulsar).isBatchBesideFailure(entry, ENTRY::equals);
  }

  private List<End> ends() {
    return deliveries().ends(ORDER.queue(), 7, Long.MIN_VALUE, Long.MAX_VALUE);
  }

  private RabbitDeliveries deliveries() {
    return new RabbitDeliveries(
        amqp, List.of(new Interruptions(), new Interruptions()), nack -> hasReason);
  }

  private void deliver(int instance) {
    add(instance, FROM_BROKER, AmqpTap.Kind.METHOD, "basic.deliver");
    add(instance, FROM_BROKER, AmqpTap.Kind.HEADER, "");
    pulsar.add(new PulsarFrame.Message(seen(instance, FROM_BROKER), 0, ENTRY, 1, 0, 10));
  }

  private void returnMessage(int instance) {
    add(instance, TO_BROKER, AmqpTap.Kind.METHOD, "basic.nack");
    pulsar.add(
        new PulsarFrame.RedeliverUnacknowledged(seen(instance, TO_BROKER), 0, List.of(ENTRY)));
  }

  private void add(int instance, FaultProxy.Direction direction, AmqpTap.Kind kind, String method) {
    var properties = new AMQP.BasicProperties.Builder().messageId(messageId).build();
    Map<String, String> arguments =
        switch (method) {
          case "basic.deliver" ->
              Map.of(
                  "delivery-tag",
                  "" + tag,
                  "routing-key",
                  ORDER.queue(),
                  "redelivered",
                  "" + again);
          case "basic.nack" -> Map.of("delivery-tag", "" + tag, "requeue", "true");
          default -> Map.of();
        };
    int connection = Fleet.connection(instance, 1);
    amqp.add(
        new AmqpTap.Event(
            nanos, connection, direction, kind, 1, method, arguments, Optional.of(properties), 0));
  }

  private static PulsarFrame.Seen seen(int instance, FaultProxy.Direction direction) {
    return new PulsarFrame.Seen(Fleet.connection(instance, 1), direction, 0);
  }
}
