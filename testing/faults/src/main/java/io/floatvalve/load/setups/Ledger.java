package io.floatvalve.load.setups;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/**
 * Judges the messages of an episode: each one that the broker has confirmed must be handled, or be
 * found at the end, with the content that it was published with. Any thread may call any method.
 */
final class Ledger {
  private static final int MAX_PADDING = 300;
  private static final int NUMBERS_SHOWN = 10;

  private final BitSet confirmed = new BitSet();
  private final BitSet accounted = new BitSet();
  private final BitSet changed = new BitSet();
  private final Map<Integer, String> excuses = new HashMap<>();
  private final Map<String, Integer> counts = new TreeMap<>();
  private final List<String> violations = new ArrayList<>();

  /** Returns the payload to publish for a message. Numbers start at 0. */
  static byte[] payload(int number) {
    Random random = new Random(number);
    byte[] payload = new byte[Integer.BYTES + random.nextInt(MAX_PADDING)];
    random.nextBytes(payload);
    return ByteBuffer.wrap(payload).putInt(number).array();
  }

  /** Returns the headers to publish for a message. */
  static Map<String, String> headers(int number) {
    return Map.of("customer", "Zoë " + number);
  }

  /** Returns the number in a payload, or a negative value if it has none. */
  static int number(byte[] payload) {
    return payload.length < Integer.BYTES ? -1 : ByteBuffer.wrap(payload).getInt();
  }

  synchronized void confirmed(int number) {
    confirmed.set(number);
    count("confirmed");
  }

  /** Records that a handler has succeeded. */
  void handled(byte[] payload, Map<String, ?> headers) {
    account("handled", payload, headers);
  }

  /** Records that a plain client has found a message in a place, such as "dead letters". */
  void found(String place, byte[] payload, Map<String, ?> headers) {
    account("found in " + place, payload, headers);
  }

  private synchronized void account(String what, byte[] payload, Map<String, ?> headers) {
    int number = number(payload);
    if (number < 0) {
      violation("a message without a number was " + what);
      return;
    }
    boolean headersKept =
        headers(number).entrySet().stream()
            .allMatch(sent -> sent.getValue().equals(String.valueOf(headers.get(sent.getKey()))));
    if (!headersKept || !Arrays.equals(payload, payload(number))) {
      changed.set(number);
    }
    account(what, number);
  }

  /** Records the outcome of a message whose content the caller has compared. */
  synchronized void account(String what, int number) {
    count(accounted.get(number) ? "duplicates" : what);
    accounted.set(number);
  }

  /**
   * Allows a message to be missing, because the broker takes it from a plain client too. The excuse
   * is counted only if the message is missing.
   */
  synchronized void excuse(int number, String reason) {
    excuses.putIfAbsent(number, "excused (" + reason + ")");
  }

  /** Allows a message to be missing that a plain client would keep, because the manual says so. */
  synchronized void knownLimit(int number, String name) {
    excuses.putIfAbsent(number, "lost to a known limit (" + name + ")");
  }

  /** Counts something that has happened, for the report. */
  synchronized void count(String what) {
    count(what, 1);
  }

  synchronized void count(String what, int times) {
    if (times > 0) {
      counts.merge(what, times, Integer::sum);
    }
  }

  synchronized void violation(String text) {
    violations.add(text);
  }

  /** Returns the confirmed messages that are neither handled nor found so far, excused or not. */
  synchronized List<Integer> missing() {
    return confirmed.stream().filter(number -> !accounted.get(number)).boxed().toList();
  }

  /** Returns the missing messages that have no excuse. */
  synchronized List<Integer> lost() {
    return missing().stream().filter(number -> !excuses.containsKey(number)).toList();
  }

  synchronized Map<String, Integer> counts() {
    Map<String, Integer> all = new TreeMap<>(counts);
    for (int number : missing()) {
      all.merge(excuses.getOrDefault(number, "lost"), 1, Integer::sum);
    }
    return all;
  }

  synchronized List<String> violations() {
    List<String> all = new ArrayList<>(violations);
    if (confirmed.isEmpty()) {
      all.add("no message was confirmed");
    }
    addIfAny(all, "lost", lost());
    addIfAny(all, "changed", changed.stream().boxed().toList());
    return all;
  }

  private static void addIfAny(List<String> violations, String what, List<Integer> numbers) {
    if (!numbers.isEmpty()) {
      violations.add(
          numbers.size()
              + " "
              + what
              + ", first "
              + numbers.stream().limit(NUMBERS_SHOWN).toList());
    }
  }
}
