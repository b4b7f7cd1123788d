package io.floatvalve.rabbitmq.internal.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.spi.Rejection;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker.Commands;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker.ConsumerDeliveries;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker.Entry;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DeliveryTrackerTest {
  private final DeliveryTracker deliveries = new DeliveryTracker();
  private final ConsumerDeliveries consumer = new ConsumerDeliveries();
  private final Commands commands = new Commands();

  private List<Entry> deliver(int count) {
    List<Entry> entries = new ArrayList<>();
    for (int i = 1; i <= count; i++) {
      Entry entry = new Entry(i, consumer);
      deliveries.track(entry);
      entries.add(entry);
    }
    return entries;
  }

  private List<String> collectCommands(boolean all) {
    commands.clear();
    deliveries.collectCommands(all, commands);
    List<String> sent = new ArrayList<>();
    for (int i = 0; i < commands.count(); i++) {
      String kind =
          switch (commands.kind(i)) {
            case Commands.ACK -> "ack ";
            case Commands.ACK_UP_TO -> "ack up to ";
            case Commands.REJECT -> "reject ";
            case Commands.COUNTED_REQUEUE -> "counted requeue ";
            default -> "requeue ";
          };
      sent.add(kind + commands.tag(i));
    }
    return sent;
  }

  @Test
  void releasedDeliveries_areOnlyCounted() {
    deliveries.ack(deliver(3).get(0));

    deliveries.releaseAllButHighest(each -> -each.tag());

    assertThat(deliveries.all()).extracting(Entry::tag).containsExactly(2L);
    assertThat(collectCommands(true)).isEmpty();
    assertThat(deliveries.outstanding()).isEqualTo(3);
  }

  @Test
  void acknowledgementThatWaits_doesNotKeepItsMessage() {
    List<Entry> entries = deliver(4);
    deliveries.suspend(consumer);

    Stream.of(0, 3, 1).map(entries::get).forEach(deliveries::ack);

    assertThat(deliveries.all()).filteredOn(entries::contains).containsExactly(entries.get(2));
    assertThat(deliveries.ack(entries.get(1))).isFalse();
    deliveries.resume(consumer);
    assertThat(collectCommands(true)).containsExactly("ack up to 2", "ack 4");
  }

  @Test
  void rejections_areSentWithTheirKind_beforeTheAcks() {
    List<Entry> entries = deliver(3);
    deliveries.reject(entries.get(0), Rejection.REJECT);
    deliveries.reject(entries.get(1), Rejection.COUNTED_REQUEUE);
    deliveries.ack(entries.get(2));

    assertThat(collectCommands(true)).containsExactly("reject 1", "counted requeue 2", "ack 3");
    assertThat(deliveries.outstanding()).isZero();
  }

  @Test
  void acksOfConsecutiveMessages_areSentAsOneMultipleAck() {
    List<Entry> entries = deliver(5);
    for (int i : new int[] {2, 0, 1, 4}) {
      deliveries.ack(entries.get(i));
    }

    assertThat(deliveries.leadingAcks()).isEqualTo(3);
    assertThat(collectCommands(false)).containsExactly("ack up to 3");
    assertThat(deliveries.unsent()).isEqualTo(1);
    assertThat(deliveries.outstanding()).isEqualTo(2);
    assertThat(collectCommands(false)).isEmpty();
    assertThat(collectCommands(true)).containsExactly("ack 5");
  }

  @Test
  void requeues_areSentBeforeAcks_andOneByOne() {
    List<Entry> entries = deliver(4);
    deliveries.ack(entries.get(0));
    deliveries.requeue(entries.get(1));
    deliveries.requeue(entries.get(2));
    deliveries.ack(entries.get(3));

    assertThat(collectCommands(false)).containsExactly("requeue 2", "requeue 3", "ack up to 4");
    assertThat(deliveries.outstanding()).isZero();
  }

  @Test
  void secondAckOfAMessage_isIgnored() {
    Entry entry = deliver(1).get(0);

    assertThat(deliveries.ack(entry)).isTrue();
    assertThat(deliveries.ack(entry)).isFalse();
    assertThat(collectCommands(true)).containsExactly("ack 1");
    assertThat(deliveries.requeue(entry)).isFalse();
    assertThat(collectCommands(true)).isEmpty();
  }

  @Test
  void suspendedConsumer_sendsNoAcks_untilItIsResumed() {
    List<Entry> entries = deliver(3);
    ConsumerDeliveries other = new ConsumerDeliveries();
    Entry later = new Entry(4, other);
    deliveries.track(later);
    entries.forEach(deliveries::ack);
    deliveries.ack(later);

    deliveries.suspend(consumer);

    assertThat(deliveries.leadingAcks()).isZero();
    assertThat(collectCommands(true)).containsExactly("ack 4");
    assertThat(consumer.outstanding()).isEqualTo(3);
    deliveries.resume(consumer);
    assertThat(collectCommands(false)).containsExactly("ack up to 3");
    assertThat(consumer.outstanding()).isZero();
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void randomAcksAndRequeues_reachTheBroker(long seed) {
    Random random = new Random(seed);
    // The command that the broker must receive for each delivery tag, or "unsettled".
    TreeMap<Long, String> expectedCommands = new TreeMap<>();
    List<Entry> unsettled = new ArrayList<>();
    ConsumerDeliveries[] consumers = {
      new ConsumerDeliveries(), new ConsumerDeliveries(), new ConsumerDeliveries()
    };
    Set<ConsumerDeliveries> suspended = new HashSet<>();
    long tag = 0;
    for (int step = 0; step < 20_000; step++) {
      int choice = random.nextInt(100);
      if (choice < 40 && expectedCommands.size() < 60) {
        Entry entry = new Entry(++tag, consumers[random.nextInt(3)]);
        deliveries.track(entry);
        unsettled.add(entry);
        expectedCommands.put(tag, "unsettled");
      } else if (choice < 85 && !unsettled.isEmpty()) {
        Entry entry = unsettled.remove(Math.min(random.nextInt(8), unsettled.size() - 1));
        String command = choice < 75 ? "ack" : "requeue";
        boolean accepted =
            command.equals("ack") ? deliveries.ack(entry) : deliveries.requeue(entry);
        assertThat(accepted).isTrue();
        expectedCommands.put(entry.tag(), command);
      } else if (choice < 88) {
        ConsumerDeliveries consumer = consumers[random.nextInt(3)];
        if (suspended.add(consumer)) {
          deliveries.suspend(consumer);
        }
      } else if (choice < 91) {
        ConsumerDeliveries consumer = consumers[random.nextInt(3)];
        if (suspended.remove(consumer)) {
          deliveries.resume(consumer);
        }
      } else {
        checkCommands(expectedCommands, random.nextBoolean());
      }
      assertThat(deliveries.outstanding()).isEqualTo(expectedCommands.size());
      assertThat(
              consumers[0].outstanding() + consumers[1].outstanding() + consumers[2].outstanding())
          .isEqualTo(expectedCommands.size());
    }
    suspended.forEach(deliveries::resume);
    checkCommands(expectedCommands, true);
    assertThat(expectedCommands.values()).allMatch("unsettled"::equals).hasSize(unsettled.size());
    assertThat(deliveries.unsent()).isZero();
  }

  private void checkCommands(NavigableMap<Long, String> expectedCommands, boolean all) {
    for (String sent : collectCommands(all)) {
      long tag = Long.parseLong(sent.substring(sent.lastIndexOf(' ') + 1));
      String kind = sent.substring(0, sent.lastIndexOf(' '));
      if (kind.equals("ack up to")) {
        assertThat(expectedCommands.headMap(tag, true).values())
            .isNotEmpty()
            .allMatch("ack"::equals);
        expectedCommands.headMap(tag, true).clear();
      } else {
        assertThat(expectedCommands.remove(tag)).isEqualTo(kind);
      }
    }
  }
}
