package io.floatvalve.load.setups;

import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarFrame.Entry;
import java.util.List;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageIdAdv;

/**
 * A message or one of its copies, as the broker has stored it.
 *
 * @param topic the name of the partition
 * @param index the position in the batch; 0 without a batch
 */
record PulsarStored(int number, String topic, Entry entry, int index, long publishedMillis) {
  /** What Floatvalve has last done with a stored message. */
  enum Fate {
    NOT_DELIVERED,
    /** It was delivered before a restart, the end of its instance or a lost connection. */
    INTERRUPTED,
    RETURNED,
    HELD,
    ACKNOWLEDGED
  }

  static PulsarStored of(String topic, Message<?> message) {
    MessageIdAdv id = (MessageIdAdv) message.getMessageId();
    return new PulsarStored(
        Integer.parseInt(message.getProperty(PulsarOrder.NUMBER)),
        topic,
        new Entry(id.getLedgerId(), id.getEntryId()),
        Math.max(0, id.getBatchIndex()),
        message.getPublishTime());
  }

  boolean isAtOrBefore(Entry position) {
    return entry.ledger() == position.ledger()
        ? entry.entry() <= position.entry()
        : entry.ledger() < position.ledger();
  }

  /** Follows the message through the network traffic of Floatvalve. */
  Fate fateIn(List<PulsarFrame> frames) {
    Fate fate = Fate.NOT_DELIVERED;
    long consumer = -1;
    int holder = -1;
    for (PulsarFrame frame : frames) {
      int instance = Fleet.instanceOf(frame.seen().connection());
      boolean fromHolder = fate == Fate.HELD && instance == holder;
      if (frame instanceof PulsarFrame.Ack ack && ack.includes(entry, index)) {
        return Fate.ACKNOWLEDGED;
      } else if (frame instanceof PulsarFrame.Message sent && sent.entry().equals(entry)) {
        fate = Fate.HELD;
        consumer = sent.consumer();
        holder = instance;
      } else if (fromHolder && isReturnedBy(frame, consumer)) {
        fate = Fate.RETURNED;
      } else if (fromHolder && closesAConsumer(frame)) {
        fate = Fate.INTERRUPTED;
      } else if (fromHolder
          && frame instanceof PulsarFrame.Subscribe again
          && again.topic().equals(topic)) {
        fate = Fate.INTERRUPTED;
      }
    }
    return fate;
  }

  static boolean closesAConsumer(PulsarFrame frame) {
    return frame instanceof PulsarFrame.Other other && other.name().equals("CLOSE_CONSUMER");
  }

  private boolean isReturnedBy(PulsarFrame frame, long consumer) {
    return frame instanceof PulsarFrame.RedeliverUnacknowledged request
        && request.consumer() == consumer
        && (request.entries().isEmpty() || request.entries().contains(entry));
  }
}
