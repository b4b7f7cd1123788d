package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;

import java.util.ArrayDeque;
import java.util.Queue;

/**
 * A publisher that follows a {@link ConfirmWindow}, and its broker, in steps of a millisecond.
 * Unless a test says otherwise, the broker is nearby and stores 30,000 small messages a second.
 */
final class SimulatedPublisher {
  enum Broker {
    RABBIT,
    PULSAR
  }

  /**
   * What happened in a run.
   *
   * @param longestConfirmSeconds the longest time from sending a message to its confirm
   * @param hadToWait whether any message found the window full
   */
  record Run(int confirmed, double longestConfirmSeconds, boolean hadToWait) {}

  private record Confirm(long sent, long arrives) {}

  private static final int MAX_IN_FLIGHT = 100_000;

  final ConfirmWindow window;
  private final Queue<Long> unread = new ArrayDeque<>(); // when each message was sent
  private final Queue<Confirm> confirms = new ArrayDeque<>();
  private int publishedPerSecond;
  private double waiting;
  private int bytes = 100;
  private long delayNanos = MILLI;
  private double storedPerSecond = 30_000;
  private boolean readsWholeBursts;
  private double mayStore;
  private long longestConfirm;
  private long now = START;

  SimulatedPublisher(Broker broker) {
    this(broker, 30);
  }

  SimulatedPublisher(Broker broker, int timeoutSeconds) {
    window =
        new ConfirmWindow(MAX_IN_FLIGHT, timeoutSeconds * SECOND, broker == Broker.PULSAR, now);
  }

  /** Publishes evenly from now on, and drops the messages that wait. */
  SimulatedPublisher steady(int perSecond) {
    waiting = 0;
    publishedPerSecond = perSecond;
    return this;
  }

  SimulatedPublisher burst(int messages) {
    waiting += messages;
    return this;
  }

  /** Publishes as fast as the window allows. */
  SimulatedPublisher loop() {
    return burst(Integer.MAX_VALUE);
  }

  SimulatedPublisher messageBytes(int size) {
    bytes = size;
    return this;
  }

  /** Sets the time from storing a message until its confirm arrives. */
  SimulatedPublisher delayMillis(int millis) {
    delayNanos = millis * MILLI;
    return this;
  }

  /** Lets the broker store messages evenly, as behind a slow link. At 0, it is stalled. */
  SimulatedPublisher brokerRate(double perSecond) {
    storedPerSecond = perSecond;
    return this;
  }

  /** Lets the broker store all that has arrived, and then pause until the quota has recovered. */
  SimulatedPublisher quota(int perSecond) {
    readsWholeBursts = true;
    return brokerRate(perSecond);
  }

  int unconfirmed() {
    return unread.size() + confirms.size();
  }

  long now() {
    return now;
  }

  Run runSeconds(double seconds) {
    int confirmed = 0;
    boolean hadToWait = false;
    longestConfirm = 0;
    for (long end = now + (long) (seconds * SECOND); now < end; now += MILLI) {
      confirmed += receiveConfirms();
      send();
      store();
      hadToWait |= waiting >= 1;
    }
    return new Run(confirmed, longestConfirm / 1e9, hadToWait);
  }

  private int receiveConfirms() {
    int count = 0;
    long latencies = 0;
    for (; !confirms.isEmpty() && confirms.peek().arrives <= now; count++) {
      long latency = now - confirms.remove().sent;
      latencies += latency;
      longestConfirm = Math.max(longestConfirm, latency);
    }
    if (count > 0) {
      window.record(now, count, (long) count * bytes, latencies / count, waiting >= 1);
    }
    return count;
  }

  private void send() {
    waiting += publishedPerSecond / 1_000.0;
    while (waiting >= 1 && window.maySend(unconfirmed(), (long) unconfirmed() * bytes)) {
      if (unconfirmed() == 0) {
        window.sendingFirst(now);
      }
      if (unconfirmed() >= MAX_IN_FLIGHT) {
        throw new AssertionError("The window is above maxInFlight");
      }
      unread.add(now);
      waiting--;
    }
  }

  private void store() {
    mayStore += storedPerSecond / 1_000;
    boolean readsAll = readsWholeBursts && mayStore > 0;
    for (; !unread.isEmpty() && (readsAll || mayStore >= 1); mayStore--) {
      confirms.add(new Confirm(unread.remove(), now + delayNanos));
    }
    if (unread.isEmpty()) {
      mayStore = Math.min(0, mayStore); // idle time is not saved for later
    }
  }
}
