package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.compare.Journal.Outcome;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.faults.ledger.Ledger;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Judges the messages of a run that has ended, by its journal and by what is in the broker. */
final class MessageFigures {
  private final Row row;
  private final Journal journal;
  private final Ledger ledger = new Ledger();
  private final List<Integer> stored = new ArrayList<>();
  private final BitSet dead = new BitSet();

  MessageFigures(Row row, Journal journal) {
    this.row = row;
    this.journal = journal;
    numbers(this::isConfirmed).forEach(ledger::confirmed);
    // A message that is forwarded has arrived only when it is found in the next queue.
    for (int number = 0; number < row.messages && !row.forwards; number++) {
      for (long i = 0; i < journal.timesHandled(number); i++) {
        ledger.account("handled", number);
      }
    }
  }

  /** Records a message that a plain client has found in the broker. */
  void recordStored(int number) {
    stored.add(number);
    ledger.account("found", number);
  }

  void recordDeadLetter(int number) {
    dead.set(number);
    ledger.account("found", number);
  }

  Map<Figure, Long> figures() {
    Map<Figure, Long> figures = new EnumMap<>(Figure.class);
    figures.put(Figure.NOT_CONFIRMED, numbers(each -> !isConfirmed(each)).count());
    figures.put(Figure.NO_OUTCOME, numbers(this::lacksItsOutcome).count());
    figures.put(
        Figure.NOT_HANDLED,
        numbers(each -> isConfirmed(each) && !journal.isFinished(each)).count());
    figures.put(Figure.LOST, (long) ledger.lost().size());
    figures.put(Figure.DEAD_LETTERS, (long) dead.cardinality());
    figures.put(Figure.DOUBLED, (long) ledger.total(Ledger.DUPLICATES));
    figures.put(Figure.OVERTAKEN, row.promisesOrder() ? overtaken() : 0);
    int[] timed = timed();
    if (timed.length > 0) {
      figures.put(Figure.TIME, (long) IntStream.of(timed).map(this::endOf).max().orElseThrow());
      figures.put(Figure.STANDSTILL, longestStandstill(timed));
      if (planned(row.messages - 1) > 0) {
        int[] latencies =
            IntStream.of(timed).map(each -> endOf(each) - planned(each)).sorted().toArray();
        figures.put(Figure.LATENCY, (long) latencies[latencies.length / 2]);
      }
    }
    return figures;
  }

  /** The order among the messages that a consumer has left is up to the next consumer. */
  private long overtaken() {
    Stream<Integer> handled =
        numbers(each -> journal.timesHandled(each) > 0)
            .boxed()
            .sorted(Comparator.comparingLong(journal::rank));
    Stream<Integer> left =
        row.consuming == Consuming.NONE ? stored.stream() : stored.stream().sorted();
    Map<String, Integer> highestOfKey = new HashMap<>();
    long overtaken = 0;
    for (int number : Stream.concat(handled, left).distinct().toList()) {
      if (highestOfKey.merge(String.valueOf(row.key(number)), number, Math::max) > number) {
        overtaken++;
      }
    }
    return overtaken;
  }

  /** Returns the longest time in which a message was due, and none was finished. */
  private long longestStandstill(int[] timed) {
    List<Integer> byEnd =
        IntStream.of(timed).boxed().sorted(Comparator.comparingInt(this::endOf)).toList();
    int longest = 0;
    int firstDue = Integer.MAX_VALUE;
    for (int i = byEnd.size() - 1; i >= 0; i--) {
      firstDue = Math.min(firstDue, planned(byEnd.get(i)));
      int previousEnd = i == 0 ? 0 : endOf(byEnd.get(i - 1));
      longest = Math.max(longest, endOf(byEnd.get(i)) - Math.max(previousEnd, firstDue));
    }
    return longest;
  }

  /**
   * A failing key must wait anyway, so only the other keys are timed. Nor are the messages that
   * more time would not have finished, which other figures count.
   */
  private int[] timed() {
    BitSet gone = (BitSet) dead.clone();
    ledger.lost().stream().filter(each -> !journal.isFinished(each)).forEach(gone::set);
    return numbers(each -> !row.hasFailingKey(each) && !gone.get(each))
        .filter(each -> journal.outcome(each) != Outcome.NEVER_REPORTED)
        .filter(each -> journal.outcome(each) != Outcome.NOT_PUBLISHED || !row.endsAtSigterm())
        .toArray();
  }

  /** A message that is not finished counts as if it had waited until the row's limit. */
  private int endOf(int number) {
    return journal.isFinished(number) ? journal.endMillis(number) : (int) row.limit().toMillis();
  }

  private int planned(int number) {
    return row.plannedMillis.applyAsInt(number);
  }

  private boolean isConfirmed(int number) {
    return journal.outcome(number) == Outcome.CONFIRMED;
  }

  private boolean lacksItsOutcome(int number) {
    Outcome outcome = journal.outcome(number);
    return outcome == Outcome.PENDING || outcome == Outcome.NEVER_REPORTED;
  }

  private IntStream numbers(IntPredicate condition) {
    return IntStream.range(0, row.messages).filter(condition);
  }
}
