package io.floatvalve.faults.setups;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarFrame.Entry;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class PulsarExcusesTest {
  private static final String TOPIC = "orders";
  private static final Entry ENTRY = new Entry(7, 3);
  private static final PulsarFrame.Seen SEEN =
      new PulsarFrame.Seen(1, FaultProxy.Direction.FROM_BROKER, 0);
  private static final PulsarFrame DELIVERY = new PulsarFrame.Message(SEEN, 0, ENTRY, 2, 0, 10);

  private final PulsarDeletions deletions = new PulsarDeletions(3);
  private final List<PulsarStored> stored =
      new ArrayList<>(List.of(new PulsarStored(0, TOPIC, ENTRY, 1, 0)));
  private final Interruptions instance = new Interruptions();
  private boolean mayPassOn = true;

  private boolean isExcused(PulsarFrame... frames) {
    Ledger ledger = new Ledger();
    ledger.confirmed(0);
    new PulsarExcuses(stored, deletions, List.of(frames), List.of(instance), mayPassOn, false)
        .judge(ledger);
    return ledger.lost().isEmpty();
  }

  @Test
  void messageThatVanishesBeforeItsTtl_needsAnEvictionInItsTopic() {
    deletions.recordPosition(TOPIC, ENTRY, 2_999);
    deletions.recordPosition(TOPIC, ENTRY, 9_000);
    deletions.recordEviction("other");
    assertThat(isExcused()).isFalse();

    deletions.recordEviction(TOPIC);
    assertThat(isExcused()).isTrue();
  }

  @Test
  void newestCopy_mustBeGone() {
    deletions.recordPosition(TOPIC, ENTRY, 3_000);
    assertThat(isExcused()).isTrue();

    stored.add(new PulsarStored(0, "orders-RETRY", new Entry(5, 0), 0, 1));
    deletions.recordPosition("orders-RETRY", new Entry(5, -1), 9_000);
    assertThat(isExcused()).isFalse();
  }

  @Test
  void expiredMessage_isNotExcused_ifAcknowledged() {
    deletions.recordPosition(TOPIC, ENTRY, 3_000);

    assertThat(isExcused(ack(Map.of()))).isFalse();
    assertThat(isExcused(ack(Map.of(ENTRY, Set.of(0))))).isFalse();
    assertThat(isExcused(ack(Map.of(ENTRY, Set.of(1))))).isTrue();
  }

  @Test
  void expiredMessage_isNotExcused_ifTheConsumerHeldIt() {
    deletions.recordPosition(TOPIC, ENTRY, 3_000);
    PulsarFrame reconnect = new PulsarFrame.Subscribe(SEEN, 0, TOPIC, "s", "Shared");

    assertThat(isExcused(reconnect, DELIVERY)).isFalse();
    assertThat(isExcused(DELIVERY, reconnect)).isTrue();
  }

  @Test
  void returnedMessage_needsABusyInstance_thatCannotSeeThePolicy() {
    deletions.recordPosition(TOPIC, ENTRY, 3_000);
    PulsarFrame request = new PulsarFrame.RedeliverUnacknowledged(SEEN, 0, List.of(ENTRY));
    assertThat(isExcused(DELIVERY, request)).isFalse();

    instance.add(Interruptions.Kind.BUSY, -15_000_000, 0);
    assertThat(isExcused(DELIVERY, request)).as("one quick call").isFalse();

    instance.add(Interruptions.Kind.BUSY, -1_000_000_000, -15_000_000);
    assertThat(isExcused(DELIVERY, request)).isTrue();

    mayPassOn = false;
    assertThat(isExcused(DELIVERY, request)).isFalse();
  }

  @Test
  void returnedMessage_isAKnownLimit_justAfterAFailover() {
    deletions.recordPosition(TOPIC, ENTRY, 3_000);
    PulsarFrame change = new PulsarFrame.Other(SEEN, "ACTIVE_CONSUMER_CHANGE");
    var later = new PulsarFrame.Seen(1, FaultProxy.Direction.TO_BROKER, 10_000_000_000L);

    assertThat(
            isExcused(
                DELIVERY, change, new PulsarFrame.RedeliverUnacknowledged(SEEN, 0, List.of())))
        .isTrue();
    assertThat(
            isExcused(
                DELIVERY, change, new PulsarFrame.RedeliverUnacknowledged(later, 0, List.of())))
        .isFalse();
  }

  @Test
  void closedConsumer_isAnExcuseOnlyIfTheApplicationClosedIt() {
    deletions.recordPosition(TOPIC, ENTRY, 3_000);
    PulsarFrame close =
        new PulsarFrame.CloseConsumer(
            new PulsarFrame.Seen(1, FaultProxy.Direction.TO_BROKER, 0), 0);
    assertThat(isExcused(DELIVERY, close)).isFalse();

    instance.add(Interruptions.Kind.RESTART, 0, 1);
    assertThat(isExcused(DELIVERY, close)).isTrue();
  }

  private static PulsarFrame ack(Map<Entry, Set<Integer>> remaining) {
    return new PulsarFrame.Ack(SEEN, 0, false, List.of(ENTRY), remaining);
  }
}
