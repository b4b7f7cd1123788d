package io.floatvalve.faults.load;

import io.floatvalve.PublishOutcome;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.load.EpisodeSettings.LastFailure;
import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Records when the messages of a {@link LoadEpisode} are published and attempted, for the rules
 * that depend on the time of a fault. What becomes of a message goes to the {@link Ledger}. Times
 * are milliseconds since this object was created. Thread-safe.
 */
class Timeline {
  /** The queue in which the test has found a message. */
  enum Place {
    /** The dead-letter queue. */
    DEAD_LETTERS,
    /** The source queue or the retry queue. */
    QUEUE,
    /** A queue that the test has read and then deleted. */
    DELETED
  }

  /** The result of an attempt to handle a message. */
  enum End {
    HANDLED,
    FAILED,
    /** The handler asked to discard the message. */
    DISCARDED,
    /** The handler asked to move the message to the dead letters. */
    DEAD_LETTERED,
    /** The handler has left the message unacknowledged for ever. */
    FORGOTTEN
  }

  /** An observation about a message. {@link MessageRules} decides whether it is a violation. */
  enum Mark {
    DISCARDED,
    DEAD_LETTERED,
    FORGOTTEN,
    /** Two handlers had the message at the same time. */
    CONCURRENT,
    /** A handler had the message while another handler had a message with the same key. */
    SHARED_KEY,
    /** A later message with the same key was handled before this message. */
    OVERTAKEN,
    /** The SDK reported an attempt number other than the number of failed attempts plus one. */
    MISCOUNTED,
    /** The SDK reported an attempt number that is higher than the number of all attempts. */
    OVERCOUNTED,
    /** A handler has settled the delivery twice, and the SDK has accepted both calls. */
    SETTLED_TWICE,
    /** The SDK has called the handler on an interrupted thread. */
    INTERRUPTED
  }

  /**
   * Represents a reconnect. It is recorded like a fault, because a client can detect a lost
   * connection long after the fault that caused it.
   */
  private static final Fault CONNECTED = new Fault("clients connected", true, () -> {});

  /** The test regards the consumers as stopped if no handler was called for this long. */
  private static final int STOPPED_MILLIS = 600_000;

  private final LongSupplier nanoTime;
  private final long start;
  private final EpisodeSettings settings;
  final Ledger ledger;
  private final byte[] attempts;
  private final byte[] failures;
  private final byte[] successes;
  private final int[] publishedAt; // 0 if not published
  private final int[] outcomeAt;
  private final int[] firstAttemptAt; // 0 if no handler has received the message
  private final int[] lastAttemptAt; // when the latest attempt ended
  private final Map<Place, BitSet> places = new EnumMap<>(Place.class);
  private final Map<Mark, BitSet> marks = new EnumMap<>(Mark.class);
  private final BitSet inHandler = new BitSet();
  private final int[] inHandlerByKey = new int[MessagePlan.KEYS]; // message + 1, or 0 for none
  private final int[] latestByKey = new int[MessagePlan.KEYS]; // message + 1, or 0 for none
  private final FaultHistory faults = new FaultHistory();

  private boolean anyFailed; // whether any attempt has failed
  private int finished; // the number of confirmed messages that will not be handled again
  private int attemptedAt; // the latest time at which an attempt has started or ended
  // The latest time at which an attempt has started or ended, or at which a fault has ended.
  private int activeAt;

  Timeline(int messages, EpisodeSettings settings, Ledger ledger, LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.settings = settings;
    start = nanoTime.getAsLong();
    this.ledger = ledger;
    attempts = new byte[messages];
    failures = new byte[messages];
    successes = new byte[messages];
    publishedAt = new int[messages];
    outcomeAt = new int[messages];
    firstAttemptAt = new int[messages];
    lastAttemptAt = new int[messages];
  }

  /**
   * Returns the milliseconds since this object was created, plus 1, because 0 means that an event
   * did not happen.
   */
  int now() {
    return 1 + (int) TimeUnit.NANOSECONDS.toMillis(nanoTime.getAsLong() - start);
  }

  synchronized void recordPublished(int message) {
    publishedAt[message] = now();
    ledger.published(message);
  }

  synchronized void recordOutcome(int message, PublishOutcome.Kind kind) {
    ledger.outcome(message, kind);
    outcomeAt[message] = now();
    if (kind == PublishOutcome.Kind.CONFIRMED) {
      finished += isFinished(message) ? 1 : 0;
    }
  }

  /**
   * Records that a handler has received a message.
   *
   * @param attempt the attempt number that the SDK reports
   * @param key the ordering key of the message, or -1 if it has none
   * @return the number of earlier attempts that have failed
   */
  synchronized int recordAttemptStart(int message, int attempt, int key) {
    if (inHandler.get(message)) {
      setMark(message, Mark.CONCURRENT);
    }
    inHandler.set(message);
    ledger.received(message);
    if (attempt != failures[message] + 1) {
      setMark(message, Mark.MISCOUNTED);
    }
    increment(attempts, message);
    if (attempt > attempts[message] && attempts[message] < Byte.MAX_VALUE) {
      setMark(message, Mark.OVERCOUNTED);
    }
    if (key >= 0) {
      markIfOutOfOrder(message, key);
    }
    attemptedAt = now();
    activeAt = attemptedAt;
    if (firstAttemptAt[message] == 0) {
      firstAttemptAt[message] = attemptedAt;
    }
    return failures[message];
  }

  private void markIfOutOfOrder(int message, int key) {
    int other = inHandlerByKey[key];
    if (other != 0 && other != message + 1) {
      setMark(message, Mark.SHARED_KEY);
    }
    inHandlerByKey[key] = message + 1;
    if (firstAttemptAt[message] == 0) {
      if (latestByKey[key] > message + 1) {
        setMark(message, Mark.OVERTAKEN);
      }
      latestByKey[key] = message + 1;
    }
  }

  /** Returns how many attempts to handle a message have failed. */
  synchronized int failures(int message) {
    return failures[message];
  }

  /**
   * Records the end of an attempt. Call this method before the handler returns, throws or settles
   * the delivery. Otherwise, the next attempt could start before the end of this attempt is
   * recorded.
   *
   * @param key the ordering key of the message, or -1 if it has none
   */
  synchronized void recordAttemptEnd(int message, End end, int key) {
    boolean wasFinished = isFinished(message);
    inHandler.clear(message);
    if (key >= 0 && inHandlerByKey[key] == message + 1) {
      inHandlerByKey[key] = 0;
    }
    switch (end) {
      case HANDLED -> {
        increment(successes, message);
        ledger.account("handled", message);
      }
      case FAILED -> {
        increment(failures, message);
        anyFailed = true;
      }
      case DISCARDED -> setMark(message, Mark.DISCARDED);
      case DEAD_LETTERED -> setMark(message, Mark.DEAD_LETTERED);
      case FORGOTTEN -> setMark(message, Mark.FORGOTTEN);
    }
    attemptedAt = now();
    activeAt = attemptedAt;
    lastAttemptAt[message] = attemptedAt;
    countIfFinished(message, wasFinished);
  }

  private static void increment(byte[] counts, int message) {
    counts[message] = (byte) Math.min(Byte.MAX_VALUE, counts[message] + 1);
  }

  synchronized void setMark(int message, Mark mark) {
    marks.computeIfAbsent(mark, each -> new BitSet()).set(message);
  }

  /** Returns whether any message has this mark. */
  synchronized boolean isMarked(Mark mark) {
    return marks.containsKey(mark);
  }

  /** Returns whether any attempt has failed. */
  synchronized boolean hasFailures() {
    return anyFailed;
  }

  /** Returns a reader that records each message as found in a place. */
  Broker.Reader finder(Place place) {
    return (payload, headers) -> recordFound(Messages.number(payload, headers), place);
  }

  synchronized void recordFound(int message, Place place) {
    ledger.account("found in " + place.name().toLowerCase(Locale.ROOT).replace('_', ' '), message);
    boolean wasFinished = isFinished(message);
    places.computeIfAbsent(place, each -> new BitSet()).set(message);
    countIfFinished(message, wasFinished);
  }

  private void countIfFinished(int message, boolean wasFinished) {
    if (!wasFinished
        && isFinished(message)
        && ledger.outcomeOf(message) == PublishOutcome.Kind.CONFIRMED) {
      finished++;
    }
  }

  synchronized void recordFault(FaultHistory.Occurrence occurrence) {
    faults.recordFault(occurrence);
    if (now() - attemptedAt < STOPPED_MILLIS) {
      activeAt = now(); // After a fault, the clients need time to connect again.
    }
  }

  synchronized void recordReconnect() {
    recordFault(new FaultHistory.Occurrence(CONNECTED, now(), now()));
  }

  /**
   * Records that the process with the publishers and consumers has ended. The outcome of the
   * messages that were not confirmed yet is unknown.
   */
  synchronized void recordProcessEnd() {
    inHandler.clear();
    Arrays.fill(inHandlerByKey, 0);
    for (int m = 0; m < capacity(); m++) {
      if (publishedAt[m] != 0 && ledger.outcomeOf(m) == null) {
        recordOutcome(m, PublishOutcome.Kind.UNKNOWN);
      }
    }
  }

  FaultHistory faults() {
    return faults;
  }

  /** Returns the publish time of the oldest message that handlers may still receive. */
  synchronized int oldestUnfinished() {
    int oldest = Integer.MAX_VALUE;
    for (int m = 0; m < publishedAt.length; m++) {
      boolean expected =
          ledger.outcomeOf(m) == null || ledger.outcomeOf(m) == PublishOutcome.Kind.CONFIRMED;
      if (publishedAt[m] != 0 && publishedAt[m] < oldest && expected && !isFinished(m)) {
        oldest = publishedAt[m];
      }
    }
    return oldest;
  }

  /** Returns whether no confirmed message waits for a handler or for a retry. */
  synchronized boolean isComplete() {
    for (int m = 0; m < capacity(); m++) {
      if (ledger.outcomeOf(m) == PublishOutcome.Kind.CONFIRMED
          && !isFinished(m)
          && !mayBeDeleted(m)) {
        return false;
      }
    }
    return true;
  }

  private boolean mayBeDeleted(int m) {
    return failures[m] > 0 && faults.mayHaveDeleted(lastAttemptAt[m], false);
  }

  /** Returns how many confirmed messages still wait for a handler or for a retry. */
  synchronized int unfinishedCount() {
    return ledger.total(Ledger.CONFIRMED) - finished;
  }

  /** Returns how many confirmed messages will not be handled again. */
  synchronized int finishedCount() {
    return finished;
  }

  synchronized boolean isPublished(int message) {
    return publishedAt[message] != 0;
  }

  /** Returns the milliseconds since a handler has last started or ended, or a fault has ended. */
  synchronized int quietMillis() {
    return now() - activeAt;
  }

  synchronized String progress() {
    return String.format(
        Locale.ROOT,
        "%,d published, %,d confirmed, %,d finished",
        ledger.total(Ledger.PUBLISHED),
        ledger.total(Ledger.CONFIRMED),
        finished);
  }

  private boolean isFinished(int m) {
    return successes[m] > 0
        || (failures[m] >= settings.maxAttempts() && settings.lastFailure() != LastFailure.RETRY)
        || has(places, Place.DELETED, m)
        || has(marks, Mark.DISCARDED, m)
        || has(marks, Mark.DEAD_LETTERED, m)
        || has(marks, Mark.FORGOTTEN, m);
  }

  private static <E> boolean has(Map<E, BitSet> sets, E element, int message) {
    BitSet set = sets.get(element);
    return set != null && set.get(message);
  }

  /** Returns the maximum number of messages. */
  int capacity() {
    return publishedAt.length;
  }

  /** Returns the records of one message, or null if it was not published. */
  synchronized @Nullable MessageHistory history(int m) {
    if (publishedAt[m] == 0) {
      return null;
    }
    Set<Place> found = EnumSet.noneOf(Place.class);
    places.forEach((place, messages) -> addIf(messages.get(m), found, place));
    Set<Mark> marked = EnumSet.noneOf(Mark.class);
    marks.forEach((mark, messages) -> addIf(messages.get(m), marked, mark));
    return new MessageHistory(
        m,
        ledger.outcomeOf(m),
        publishedAt[m],
        outcomeAt[m],
        firstAttemptAt[m],
        lastAttemptAt[m],
        failures[m],
        successes[m],
        found,
        marked);
  }

  private static <E> void addIf(boolean condition, Set<E> set, E element) {
    if (condition) {
      set.add(element);
    }
  }
}
