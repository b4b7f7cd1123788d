package io.floatvalve.pulsar.internal.deadletter;

import java.util.Comparator;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;

/**
 * A place in one partition. The last or only message of an entry has the highest possible index, so
 * its position equals that of the whole entry.
 */
record Position(long ledger, long entry, int index) implements Comparable<Position> {
  static final Position START = new Position(-1, -1, Integer.MAX_VALUE);

  private static final Comparator<Position> ORDER =
      Comparator.comparingLong(Position::ledger)
          .thenComparingLong(Position::entry)
          .thenComparingInt(Position::index);

  static Position ofMessage(MessageId message) {
    MessageIdAdv id = (MessageIdAdv) message;
    return id.getBatchIndex() >= id.getBatchSize() - 1
        ? ofEntry(id)
        : new Position(id.getLedgerId(), id.getEntryId(), id.getBatchIndex());
  }

  static Position ofEntry(MessageIdAdv id) {
    return new Position(id.getLedgerId(), id.getEntryId(), Integer.MAX_VALUE);
  }

  boolean isAfter(Position other) {
    return compareTo(other) > 0;
  }

  Position orLater(Position other) {
    return isAfter(other) ? this : other;
  }

  @Override
  public int compareTo(Position other) {
    return ORDER.compare(this, other);
  }
}
