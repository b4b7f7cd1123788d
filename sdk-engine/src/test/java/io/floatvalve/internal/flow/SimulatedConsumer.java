package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;

import io.floatvalve.internal.flow.PrefetchRule.Sample;
import java.util.ArrayDeque;
import java.util.IntSummaryStatistics;
import java.util.Queue;

/**
 * A consumer that follows a {@link PrefetchRule}, and its broker, in steps of a millisecond. The
 * broker sends one message for each permit, which arrives a round trip after the permit was given.
 * Unless a test says otherwise, the broker is nearby and has an endless backlog of small messages.
 */
final class SimulatedConsumer {
  static final int MAX_PREFETCH = 1_000;
  static final int MEMORY_LIMIT = 32 << 20;
  static final int NO_RATE_LIMIT = Integer.MAX_VALUE;

  /**
   * What happened in a run.
   *
   * @param busyShare the share of their time in which the handlers had a message
   * @param hadExcess whether the rule ever asked to requeue messages
   */
  record Run(double busyShare, int lowestPrefetch, int highestPrefetch, boolean hadExcess) {}

  private record Call(long began, long ends) {}

  final PrefetchRule rule;
  private final int handlers;
  private final Queue<Long> permits = new ArrayDeque<>(); // when each can bring a message
  private final Queue<Call> calls = new ArrayDeque<>();
  private long callNanos;
  private long roundTripNanos = MILLI;
  private boolean groupsPermits;
  private int bytes = 100;
  private int publishedPerSecond;
  private double atBroker = Double.POSITIVE_INFINITY;
  private long brokerResumes = START;
  private int waiting;
  private long now = START;

  SimulatedConsumer(int handlers, int callMillis) {
    this.handlers = handlers;
    callNanos = callMillis * MILLI;
    rule = new PrefetchRule(handlers, MAX_PREFETCH, MEMORY_LIMIT, now);
  }

  SimulatedConsumer callMillis(int millis) {
    callNanos = millis * MILLI;
    return this;
  }

  SimulatedConsumer roundTripMillis(int millis) {
    roundTripNanos = millis * MILLI;
    return this;
  }

  /** Gives permits only when half of them are used, as Pulsar's client does. */
  SimulatedConsumer groupPermits() {
    groupsPermits = true;
    return this;
  }

  SimulatedConsumer messageBytes(int size) {
    bytes = size;
    return this;
  }

  /** Replaces the backlog by messages that are published evenly. */
  SimulatedConsumer traffic(int perSecond) {
    atBroker = 0;
    publishedPerSecond = perSecond;
    return this;
  }

  SimulatedConsumer backlog() {
    atBroker = Double.POSITIVE_INFINITY;
    return this;
  }

  SimulatedConsumer pauseBroker(int millis) {
    brokerResumes = now + millis * MILLI;
    return this;
  }

  int prefetch() {
    return rule.wanted(NO_RATE_LIMIT);
  }

  String reason() {
    return rule.reason(NO_RATE_LIMIT);
  }

  long now() {
    return now;
  }

  /** Tells the rule that all handlers hang. The next run ends that. */
  void reportStuckHandlers() {
    rule.tick(now, new Sample(0, 0, 0, true));
  }

  Run runSeconds(double seconds) {
    var busy = new IntSummaryStatistics();
    var prefetch = new IntSummaryStatistics();
    boolean hadExcess = false;
    for (long end = now + (long) (seconds * SECOND); now < end; now += MILLI) {
      deliver();
      handle();
      if (now % (50 * MILLI) == 0) {
        rule.setRoundTrip(roundTripNanos);
        rule.tick(now, new Sample(0, 0, (long) waiting * bytes, false));
        hadExcess |= rule.isTooMany(waiting);
      }
      int wanted = prefetch();
      givePermits(wanted);
      prefetch.accept(wanted);
      busy.accept(calls.size());
    }
    return new Run(busy.getAverage() / handlers, prefetch.getMin(), prefetch.getMax(), hadExcess);
  }

  private void deliver() {
    atBroker += publishedPerSecond / 1_000.0;
    while (now >= brokerResumes && atBroker >= 1 && !permits.isEmpty() && permits.peek() <= now) {
      permits.remove();
      atBroker--;
      waiting++;
    }
  }

  private void handle() {
    while (!calls.isEmpty() && calls.peek().ends <= now) {
      rule.handled(now, now - calls.remove().began, handlers);
    }
    while (calls.size() < handlers && waiting > 0) {
      rule.received(now, bytes, --waiting);
      calls.add(new Call(now, now + callNanos));
    }
    if (calls.size() < handlers) {
      rule.starved(now, handlers - calls.size(), handlers, 0);
    }
  }

  private void givePermits(int prefetch) {
    if (prefetch > MAX_PREFETCH) {
      throw new AssertionError("The prefetch of " + prefetch + " is above its maximum");
    }
    int missing = prefetch - waiting - permits.size();
    if (!groupsPermits || missing >= prefetch / 2) {
      for (int i = 0; i < missing; i++) {
        permits.add(now + roundTripNanos);
      }
    }
  }
}
