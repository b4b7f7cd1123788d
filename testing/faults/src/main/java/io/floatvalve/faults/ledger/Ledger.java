package io.floatvalve.faults.ledger;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Judges the messages of an episode: each one that the broker has confirmed must be handled, or be
 * found at the end, with the content that it was published with. Any thread may call any method.
 */
public final class Ledger {
  // The names of the counts that other classes read.
  public static final String PUBLISHED = "published";
  public static final String CONFIRMED = "confirmed";
  public static final String DUPLICATES = "duplicates";
  public static final String FAULTS = "faults";

  /** Begins the name of a count for which a run reports the highest value instead of the sum. */
  public static final String LONGEST = "longest ";

  private static final int NUMBERS_SHOWN = 10;

  private final BitSet withoutOutcome = new BitSet();
  private final Map<Kind, BitSet> outcomes = new EnumMap<>(Kind.class);
  private final BitSet received = new BitSet();
  private final BitSet accounted = new BitSet();
  private final BitSet duplicates = new BitSet();
  private final Map<Violation, BitSet> violated = new EnumMap<>(Violation.class);
  private final Map<Integer, String> excuses = new HashMap<>();
  private final Map<String, Integer> counts = new TreeMap<>();
  private final List<String> violations = new CopyOnWriteArrayList<>();
  private volatile boolean mayBeEmpty;
  private volatile IntFunction<String> description = Integer::toString;

  /**
   * Allocates the memory for this many messages in advance, so that it does not look like a leak.
   */
  public synchronized void reserve(int messages) {
    for (BitSet set :
        List.of(withoutOutcome, with(Kind.CONFIRMED), received, accounted, duplicates)) {
      set.set(messages);
      set.clear(messages);
    }
  }

  /** Lets the episode pass without a confirmed message. */
  public void allowEmpty() {
    mayBeEmpty = true;
  }

  /** Sets what the report says about a message that violates a rule. The default is its number. */
  public void describeWith(IntFunction<String> description) {
    this.description = description;
  }

  /** Publishes a message. The result completes when its outcome is recorded. */
  public CompletableFuture<Void> publish(Publisher<byte[]> publisher, Message message) {
    int number = Messages.number(message.payload());
    published(number);
    return publisher.publishAsync(message).thenAccept(result -> outcome(number, result.kind()));
  }

  /** Records that a message must get an outcome. */
  public synchronized void published(int number) {
    withoutOutcome.set(number);
    count(PUBLISHED);
  }

  public synchronized void outcome(int number, Kind kind) {
    withoutOutcome.clear(number);
    with(kind).set(number);
    count(kind == Kind.CONFIRMED ? CONFIRMED : "not confirmed (" + kind + ")");
  }

  public void confirmed(int number) {
    outcome(number, Kind.CONFIRMED);
  }

  public synchronized @Nullable Kind outcomeOf(int number) {
    for (var each : outcomes.entrySet()) {
      if (each.getValue().get(number)) {
        return each.getKey();
      }
    }
    return null;
  }

  private BitSet with(Kind outcome) {
    return outcomes.computeIfAbsent(outcome, kind -> new BitSet());
  }

  /** Returns whether any message has an outcome other than {@code CONFIRMED}. */
  public synchronized boolean hasUnconfirmed() {
    return outcomes.keySet().stream()
        .anyMatch(kind -> kind != Kind.CONFIRMED && !with(kind).isEmpty());
  }

  /** Records that the broker has delivered a message, whatever becomes of it. */
  public synchronized void received(int number) {
    received.set(number);
  }

  /** Records that a handler has succeeded. */
  public void handled(byte[] payload, Map<String, ?> headers) {
    account("handled", payload, headers);
  }

  /** Records that a plain client has found a message in a place, such as "dead letters". */
  public void found(String place, byte[] payload, Map<String, ?> headers) {
    account("found in " + place, payload, headers);
  }

  private synchronized void account(String what, byte[] payload, Map<String, ?> headers) {
    int number = Messages.number(payload);
    if (number < 0) {
      violation("a message without a number was " + what);
      return;
    }
    boolean headersKept =
        Messages.headers(number).entrySet().stream()
            .allMatch(sent -> sent.getValue().equals(String.valueOf(headers.get(sent.getKey()))));
    if (!headersKept || !Arrays.equals(payload, Messages.payload(number))) {
      judge(number, Violation.CHANGED, true);
    }
    account(what, number);
  }

  /** Records the outcome of a message whose content the caller has compared. */
  public synchronized void account(String what, int number) {
    count(accounted.get(number) ? DUPLICATES : what);
    duplicates.set(number, accounted.get(number));
    accounted.set(number);
    received(number);
  }

  /**
   * Allows a message to be missing, because it was deleted on purpose, or a plain client loses it
   * too. The excuse is counted only if the message is missing.
   */
  public synchronized void excuse(int number, String reason) {
    excuses.putIfAbsent(number, "excused (" + reason + ")");
  }

  /** Allows a message to be missing that a plain client would keep, because the manual says so. */
  public synchronized void knownLimit(int number, String name) {
    excuses.putIfAbsent(number, "lost to a known limit (" + name + ")");
  }

  /** Counts something that has happened, for the report. */
  public synchronized void count(String what) {
    count(what, 1);
  }

  public synchronized void count(String what, int times) {
    if (times > 0) {
      counts.merge(what, times, Integer::sum);
    }
  }

  public synchronized int total(String what) {
    return counts.getOrDefault(what, 0);
  }

  /** Records whether a message violates a rule that only its scenario can check. */
  public synchronized void judge(int number, Violation rule, boolean violates) {
    violated.computeIfAbsent(rule, each -> new BitSet()).set(number, violates);
  }

  public synchronized void violation(String text) {
    violations.add(text);
  }

  /** Returns the confirmed messages that are neither handled nor found so far, excused or not. */
  public synchronized List<Integer> missing() {
    return with(Kind.CONFIRMED).stream().filter(number -> !accounted.get(number)).boxed().toList();
  }

  /** Returns the numbers from {@code from} to {@code to - 1} that are neither handled nor found. */
  public synchronized BitSet unaccounted(int from, int to) {
    BitSet numbers = new BitSet();
    numbers.set(from, to);
    numbers.andNot(accounted);
    return numbers;
  }

  /** Returns whether each message has an outcome, and none is missing. */
  public synchronized boolean isSettled() {
    return withoutOutcome.isEmpty() && missing().isEmpty();
  }

  /** Returns the messages that were handled or found more than once. */
  public synchronized List<Integer> duplicates() {
    return duplicates.stream().boxed().toList();
  }

  /** Returns the missing messages that have no excuse. */
  public synchronized List<Integer> lost() {
    return missing().stream().filter(number -> !excuses.containsKey(number)).toList();
  }

  public synchronized Map<String, Integer> counts() {
    Map<String, Integer> all = new TreeMap<>(counts);
    for (int number : missing()) {
      all.merge(excuses.getOrDefault(number, "lost"), 1, Integer::sum);
    }
    return all;
  }

  /** Returns the messages that violate each rule. */
  public synchronized Map<Violation, List<Integer>> violated() {
    Map<Violation, List<Integer>> all = new EnumMap<>(Violation.class);
    violated.forEach((rule, numbers) -> all.put(rule, numbers.stream().boxed().toList()));
    all.put(Violation.LOST, lost());
    all.put(Violation.NO_OUTCOME, withoutOutcome.stream().boxed().toList());
    IntStream notStored =
        IntStream.concat(with(Kind.NOT_SENT).stream(), with(Kind.RETURNED).stream());
    all.put(Violation.STORED, notStored.filter(received::get).boxed().toList());
    all.values().removeIf(List::isEmpty);
    return all;
  }

  /** Describes all violations. It holds no lock, because a description may need another one. */
  public List<String> violations() {
    List<String> all = new ArrayList<>(violations);
    if (total(CONFIRMED) == 0 && !mayBeEmpty) {
      all.add("no message was confirmed");
    }
    for (var each : violated().entrySet()) {
      var shown = each.getValue().stream().limit(NUMBERS_SHOWN).map(description::apply).toList();
      all.add(each.getValue().size() + " " + each.getKey().text + ", first " + shown);
    }
    return all;
  }
}
