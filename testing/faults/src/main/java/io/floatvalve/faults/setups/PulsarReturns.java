package io.floatvalve.faults.setups;

import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarFrame.Entry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/** Reads from the frames of a fleet which entries each instance has kept or returned. */
final class PulsarReturns {
  private record Return(int connection, long consumer, Entry entry) {}

  private record Holder(int connection, long consumer) {}

  private final Set<Entry> delivered = new HashSet<>();
  private final Map<Entry, Holder> heldSinceFirstDelivery = new HashMap<>();
  private final Map<Entry, Holder> unfinished = new HashMap<>();
  private final Set<Entry> batches = new HashSet<>();
  private final Set<Holder> closed = new HashSet<>();
  private final Set<Return> deliveredAgain = new HashSet<>();
  private final Set<Return> returns = new HashSet<>();
  private final List<Entry> returnedTwice = new ArrayList<>();

  PulsarReturns(List<PulsarFrame> frames) {
    frames.forEach(this::read);
  }

  private void read(PulsarFrame frame) {
    int connection = frame.seen().connection();
    if (frame instanceof PulsarFrame.Message sent) {
      unfinished.put(sent.entry(), new Holder(connection, sent.consumer()));
      if (sent.messages() > 1) {
        batches.add(sent.entry());
      }
      Return earlier = new Return(connection, sent.consumer(), sent.entry());
      if (returns.contains(earlier)) {
        deliveredAgain.add(earlier);
      }
      if (delivered.add(sent.entry()) && sent.redeliveries() == 0) {
        heldSinceFirstDelivery.put(sent.entry(), new Holder(connection, sent.consumer()));
      } else {
        heldSinceFirstDelivery.remove(sent.entry());
      }
    } else if (frame instanceof PulsarFrame.Ack ack) {
      for (Entry entry : ack.entries()) {
        heldSinceFirstDelivery.remove(entry);
        if (ack.remaining().getOrDefault(entry, Set.of()).isEmpty()) {
          unfinished.remove(entry);
          deliveredAgain.remove(
              new Return(connection, ack.consumer(), entry)); // nothing is left to return
        }
      }
    } else if (frame instanceof PulsarFrame.CloseConsumer close
        && close.seen().direction() == Direction.TO_BROKER) {
      closed.add(new Holder(connection, close.consumer())); // the broker takes its entries back
    } else if (frame instanceof PulsarFrame.RedeliverUnacknowledged request) {
      for (Entry entry : request.entries()) {
        unfinished.remove(entry);
        heldSinceFirstDelivery.remove(entry);
        // The messages of a batch can be returned one after the other, which is one return.
        Return current = new Return(connection, request.consumer(), entry);
        returns.add(current);
        if (deliveredAgain.remove(current)) {
          returnedTwice.add(entry);
        }
      }
    }
  }

  /**
   * An entry that was delivered before is left out, because it may have been returned already. So
   * is a partly acknowledged batch, which the broker might redeliver as a whole.
   */
  List<Entry> keptBy(int instance) {
    return heldSinceFirstDelivery.entrySet().stream()
        .filter(held -> Fleet.instanceOf(held.getValue().connection()) == instance)
        .filter(held -> !closed.contains(held.getValue()))
        .map(Map.Entry::getKey)
        .toList();
  }

  /**
   * Returns whether this entry is a batch whose consumer also holds a failed message. That consumer
   * cannot subscribe again, which is how it releases polled batches. The manual names this limit.
   */
  boolean isBatchBesideFailure(Entry entry, Predicate<Entry> hasFailed) {
    Holder holder = unfinished.get(entry);
    return batches.contains(entry)
        && unfinished.entrySet().stream()
            .anyMatch(held -> held.getValue().equals(holder) && hasFailed.test(held.getKey()));
  }

  int returned() {
    return returns.size();
  }

  List<Entry> returnedTwice() {
    return returnedTwice;
  }
}
