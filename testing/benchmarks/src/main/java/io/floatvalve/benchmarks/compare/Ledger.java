package io.floatvalve.benchmarks.compare;

import java.util.BitSet;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.IntStream;

/** Records what becomes of each message of a run. Times count from its start. Thread-safe. */
final class Ledger {
  private final Row row;
  private final BitSet answered = new BitSet();
  private final BitSet confirmed = new BitSet();
  private final BitSet handled = new BitSet();
  private final BitSet arrived = new BitSet();
  private final Map<String, Integer> highestOfKey = new HashMap<>();
  private final int[] endMillis;
  private int doubled;
  private int overtaken;

  Ledger(Row row) {
    this.row = row;
    endMillis = new int[row.messages];
    if (row.publishing == Row.Publishing.BACKLOG) {
      answered.set(0, row.messages);
      confirmed.set(0, row.messages);
    }
  }

  synchronized void recordOutcome(int number, boolean isConfirmed, int millis) {
    answered.set(number);
    confirmed.set(number, isConfirmed);
    endMillis[number] = Math.max(endMillis[number], millis);
  }

  synchronized void recordHandled(int number, int millis) {
    if (!handled.get(number)) {
      handled.set(number);
      endMillis[number] = millis;
    }
    arrive(number);
  }

  /** Records a message that a plain client has found in the broker after the run. */
  synchronized void recordStored(int number) {
    arrive(number);
  }

  private void arrive(int number) {
    if (arrived.get(number)) {
      doubled++;
    } else if (row.promisesOrder()
        && highestOfKey.merge(String.valueOf(row.key(number)), number, Math::max) > number) {
      overtaken++;
    }
    arrived.set(number);
  }

  synchronized boolean isHalfHandled() {
    return handled.cardinality() >= row.messages / 2;
  }

  synchronized boolean isComplete() {
    return answered.nextClearBit(0) == row.messages && notHandled() == 0;
  }

  private long notHandled() {
    return row.consuming == Row.Consuming.NONE ? 0 : confirmedButNotIn(handled);
  }

  private long confirmedButNotIn(BitSet others) {
    BitSet rest = (BitSet) confirmed.clone();
    rest.andNot(others);
    return rest.cardinality();
  }

  synchronized Map<Figure, Long> figures() {
    Map<Figure, Long> figures = new EnumMap<>(Figure.class);
    figures.put(Figure.NOT_CONFIRMED, (long) row.messages - confirmed.cardinality());
    figures.put(Figure.NOT_HANDLED, notHandled());
    figures.put(Figure.LOST, confirmedButNotIn(arrived));
    figures.put(Figure.DOUBLED, (long) doubled);
    figures.put(Figure.OVERTAKEN, (long) overtaken);
    figures.put(Figure.TIME, (long) timed().map(this::endOf).max().orElse(0));
    if (row.plannedMillis.applyAsInt(row.messages - 1) > 0) {
      int[] latencies =
          timed().map(each -> endOf(each) - row.plannedMillis.applyAsInt(each)).sorted().toArray();
      figures.put(Figure.LATENCY, (long) latencies[latencies.length / 2]);
    }
    return figures;
  }

  /** A message that is not finished has waited at least until the row's limit. */
  private int endOf(int number) {
    boolean needsAHandler = row.consuming != Row.Consuming.NONE && confirmed.get(number);
    boolean finished = needsAHandler ? handled.get(number) : answered.get(number);
    return finished ? endMillis[number] : (int) row.limit().toMillis();
  }

  /** A failing key must wait anyway. What matters is how long the other keys take. */
  private IntStream timed() {
    return IntStream.range(0, row.messages).filter(each -> !row.hasFailingKey(each));
  }
}
