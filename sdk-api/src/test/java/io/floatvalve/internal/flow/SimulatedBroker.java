package io.floatvalve.internal.flow;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.function.IntSupplier;
import java.util.function.LongPredicate;
import java.util.function.LongToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * Simulates a broker, its network and its publishers in virtual time. The same seed gives the same
 * results.
 *
 * <p>The broker processes waiting messages in batches, and then confirms them. A batch takes a
 * fixed time, and additional time for each message and byte. All times are in nanoseconds.
 */
final class SimulatedBroker {
  static final long MS = 1_000_000;
  static final long SECOND = 1_000 * MS;

  /**
   * The behaviour of the broker. By default, it needs 40 µs for each message, and confirms each
   * batch.
   */
  static final class Model {
    double messageNanos = 40_000;
    double byteNanos = 5;
    double jitter = 0.5; // share of the processing time that varies randomly
    double commitNanos; // fixed time for each batch
    int batch = 8; // largest number of messages in a batch
    boolean fair; // if true, takes one message of each publisher in turn
    int messagesPerConfirm = 1; // one confirm for this many messages; fewer if no others wait
    double confirmIntervalNanos; // sends confirms only at multiples of this time
    LongToDoubleFunction rttNanos = now -> 0;
    LongToDoubleFunction slowness = now -> 1; // the factor by which processing is slower
    long freezeAt = Long.MAX_VALUE;
    long freezeNanos;
    long lateConfirmEvery; // one in this many messages of a publisher is confirmed late
    double lateConfirmNanos;
    LongPredicate neverConfirmed = sequence -> false; // messages that are never confirmed
  }

  private record Event(long time, long order, Runnable action) {}

  private record Sent(SimulatedPublisher publisher, long sequence, long sentAt, int bytes) {}

  private final Model model;
  private final Random random;
  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::time).thenComparingLong(Event::order));
  private final List<SimulatedPublisher> publishers = new ArrayList<>();
  private final Deque<Sent> queue = new ArrayDeque<>();

  private long now;
  private long order;
  private boolean busy;
  private boolean wakeUpPlanned;
  private int nextPublisher;

  SimulatedBroker(Model model, long seed) {
    this.model = model;
    this.random = new Random(seed);
  }

  /** A publisher with an adaptive or a fixed window. */
  final class SimulatedPublisher {
    private final @Nullable AdaptiveWindow algorithm;
    private final IntSupplier limit;
    private final long clockOffset;
    long intervalNanos; // time between messages; 0 to publish as fast as possible
    IntSupplier bytes = () -> 100;
    long stopNanos = Long.MAX_VALUE;
    @Nullable ConnectionSharing connection; // null if it is always shared
    private final Deque<Sent> waiting = new ArrayDeque<>();
    private final List<Sent> unconfirmed = new ArrayList<>();
    private long sent;
    private long confirmedCount;
    private long startedAt;
    private long lastMessageArrival;
    private long lastConfirmArrival;
    private boolean sending;

    /** The arrival time of the confirm and the round-trip time, for each confirmed message. */
    private final List<long[]> samples = new ArrayList<>();

    /** The arrival time and the new window size, for each confirm. */
    private final List<long[]> windows = new ArrayList<>();

    private SimulatedPublisher(@Nullable AdaptiveWindow algorithm, int fixed, long offset) {
      this.algorithm = algorithm;
      this.limit = algorithm == null ? () -> fixed : algorithm::limit;
      this.clockOffset = offset;
    }

    AdaptiveWindow algorithm() {
      return Objects.requireNonNull(algorithm);
    }

    /** From now on, publishes one message in each interval. */
    void slowDown(long interval) {
      intervalNanos = interval;
      startedAt = now - sent * interval;
    }

    private long available() {
      return intervalNanos == 0 ? Long.MAX_VALUE : (now - startedAt) / intervalNanos;
    }

    private void sendIfPossible() {
      if (sending || now >= stopNanos || sent - confirmedCount >= limit.getAsInt()) {
        return;
      }
      if (sent >= available()) {
        sending = true;
        schedule(startedAt + (sent + 1) * intervalNanos, this::sendNextMessage);
        return;
      }
      sending = true;
      schedule(now + 8_000, this::sendNextMessage); // a publisher needs 8 µs to send a message
    }

    private void callAlgorithmRegularly() {
      algorithm().restoreIfUnanswered(now + clockOffset, sent);
      sendIfPossible();
      schedule(now + 20 * MS, this::callAlgorithmRegularly);
    }

    private void sendNextMessage() {
      sending = false;
      if (sent - confirmedCount < limit.getAsInt()) {
        Sent message = new Sent(this, ++sent, now, bytes.getAsInt());
        lastMessageArrival =
            Math.max(lastMessageArrival + 1, now + (long) (model.rttNanos.applyAsDouble(now) / 2));
        schedule(lastMessageArrival, () -> receiveMessage(message));
      }
      sendIfPossible();
    }

    private void receiveConfirm(List<Sent> messages) {
      double sum = 0;
      boolean backlog = sent < available();
      for (Sent message : messages) {
        long rtt = now - message.sentAt;
        sum += rtt;
        samples.add(new long[] {now, rtt});
      }
      confirmedCount += messages.size();
      if (algorithm != null) {
        algorithm.setAlone(connection != null && connection.answeredAlone(this, now));
        algorithm.answered(now + clockOffset, messages.size(), sum, sent, confirmedCount, backlog);
        windows.add(new long[] {now, algorithm.limit()});
      }
      sendIfPossible();
    }

    double perSecond(long from, long to) {
      return samples.stream().filter(s -> s[0] >= from && s[0] < to).count() * 1e9 / (to - from);
    }

    double p50Millis(long from, long to) {
      long[] rtts =
          samples.stream().filter(s -> s[0] >= from && s[0] < to).mapToLong(s -> s[1]).toArray();
      Arrays.sort(rtts);
      return rtts.length == 0 ? 0 : rtts[rtts.length / 2] / 1e6;
    }

    long medianWindow(long from, long to) {
      long[] all =
          windows.stream().filter(s -> s[0] >= from && s[0] < to).mapToLong(s -> s[1]).toArray();
      Arrays.sort(all);
      return all.length == 0 ? limit.getAsInt() : all[all.length / 2];
    }

    /**
     * Splits a period into intervals of this length. Returns the rate of the slowest one, in
     * messages per second.
     */
    double lowestRate(long from, long to, long intervalLength) {
      double lowest = Double.MAX_VALUE;
      for (long t = from; t + intervalLength <= to; t += intervalLength / 2) {
        lowest = Math.min(lowest, perSecond(t, t + intervalLength));
      }
      return lowest;
    }
  }

  long now() {
    return now;
  }

  /** Adds a publisher with the adaptive window. */
  SimulatedPublisher adaptive() {
    return adaptive(0, 0);
  }

  /**
   * Adds a publisher with the adaptive window. It starts at {@code startsAt}, and its clock is
   * ahead by {@code clockOffset}.
   */
  SimulatedPublisher adaptive(long startsAt, long clockOffset) {
    return start(new SimulatedPublisher(new AdaptiveWindow(10_000), 0, clockOffset), startsAt);
  }

  /** Adds a publisher with a fixed window. */
  SimulatedPublisher fixed(int window) {
    return fixed(window, 0);
  }

  SimulatedPublisher fixed(int window, long startsAt) {
    return start(new SimulatedPublisher(null, window, 0), startsAt);
  }

  private SimulatedPublisher start(SimulatedPublisher publisher, long startsAt) {
    publishers.add(publisher);
    publisher.startedAt = startsAt;
    schedule(startsAt, publisher::sendIfPossible);
    if (publisher.algorithm != null) {
      schedule(startsAt, publisher::callAlgorithmRegularly);
    }
    return publisher;
  }

  /** Continues the simulation until this time. */
  void run(long until) {
    while (!events.isEmpty() && events.peek().time <= until) {
      Event event = events.poll();
      now = event.time;
      event.action.run();
    }
    now = until;
  }

  private void schedule(long time, Runnable action) {
    events.add(new Event(Math.max(time, now), order++, action));
  }

  private void receiveMessage(Sent message) {
    if (model.fair) {
      message.publisher.waiting.add(message);
    } else {
      queue.add(message);
    }
    processNextBatch();
  }

  private @Nullable Sent poll() {
    if (!model.fair) {
      return queue.poll();
    }
    for (int i = 0; i < publishers.size(); i++) {
      Sent next = publishers.get(nextPublisher++ % publishers.size()).waiting.poll();
      if (next != null) {
        return next;
      }
    }
    return null;
  }

  private void processNextBatch() {
    if (busy) {
      return;
    }
    if (now >= model.freezeAt && now < model.freezeAt + model.freezeNanos) {
      if (!wakeUpPlanned) {
        wakeUpPlanned = true;
        schedule(model.freezeAt + model.freezeNanos, this::processNextBatch);
      }
      return;
    }
    List<Sent> batch = new ArrayList<>();
    double time = model.commitNanos;
    while (batch.size() < model.batch) {
      Sent next = poll();
      if (next == null) {
        break;
      }
      batch.add(next);
      double one = model.messageNanos + next.bytes * model.byteNanos;
      time += one * (1 - model.jitter - model.jitter * Math.log(1 - random.nextDouble()));
    }
    if (batch.isEmpty()) {
      return;
    }
    busy = true;
    schedule(now + (long) (time * model.slowness.applyAsDouble(now)), () -> finishBatch(batch));
  }

  private void finishBatch(List<Sent> batch) {
    busy = false;
    for (Sent message : batch) {
      if (model.neverConfirmed.test(message.sequence)) {
        continue;
      }
      if (model.lateConfirmEvery > 0 && message.sequence % model.lateConfirmEvery == 0) {
        schedule(
            now + (long) model.lateConfirmNanos,
            () -> sendConfirm(message.publisher, List.of(message)));
      } else {
        message.publisher.unconfirmed.add(message);
      }
    }
    processNextBatch();
    for (SimulatedPublisher publisher : publishers) {
      if (!publisher.unconfirmed.isEmpty()
          && (publisher.unconfirmed.size() >= model.messagesPerConfirm || !busy)) {
        List<Sent> messages = List.copyOf(publisher.unconfirmed);
        publisher.unconfirmed.clear();
        if (model.confirmIntervalNanos > 0) {
          long tick =
              (long) (Math.ceil(now / model.confirmIntervalNanos) * model.confirmIntervalNanos);
          schedule(tick, () -> sendConfirm(publisher, messages));
        } else {
          sendConfirm(publisher, messages);
        }
      }
    }
  }

  private void sendConfirm(SimulatedPublisher publisher, List<Sent> messages) {
    publisher.lastConfirmArrival =
        Math.max(
            publisher.lastConfirmArrival + 1, now + (long) (model.rttNanos.applyAsDouble(now) / 2));
    schedule(publisher.lastConfirmArrival, () -> publisher.receiveConfirm(messages));
  }
}
