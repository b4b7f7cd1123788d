package io.floatvalve.internal.flow;

/**
 * Calculates the adaptive prefetch: how many messages a consumer wants to have in memory besides
 * those in its handlers. With too few, handlers wait for the network. With too many, messages wait
 * here although another consumer is free. The result is the sum of two parts:
 *
 * <ol>
 *   <li><b>Ahead</b>: messages that can start as soon as a handler is free. This part grows while
 *       handlers wait for messages, and shrinks while messages are left over. It is at most what
 *       the handlers can finish in 500 ms minus the time of one call, though that period is never
 *       less than 250 ms. It is also limited by the {@link ArrivalRateCap}. It is only 2 while the
 *       handlers are stuck, and at most 4 for the first few messages unless many handlers are free.
 *   <li><b>Reserve</b>: space for blocked messages, which wait for their key or their retry. A free
 *       handler cannot use them, and without extra space the broker would not send the messages
 *       behind them. If a handler is free and more messages are blocked than the reserve holds, it
 *       becomes four times their number. Messages that wait for confirms are blocked too. But no
 *       other keys need to be found behind them, so they add only what arrives in 500 ms to their
 *       own number.
 * </ol>
 *
 * <p>For example, 16 handlers that take 100 ms for a message get at most 64 messages ahead. If a
 * handler is free while 50 messages wait for one key, a reserve of 200 is added.
 *
 * <p>If two and a half round trips to the broker take longer than that period, they replace it. At
 * a round trip of 200 ms, the handlers of the example get at most 80 messages ahead. The other
 * times of work in this class are extended by the travel time, which is three round trips. A round
 * trip counts as at most a second.
 *
 * <p>The result is lowered if the estimated payloads would not fit into the memory limit. This
 * class also tells when so many messages wait that the excess should be requeued: when the handlers
 * are stuck, or would need more than a second for them. Not thread-safe.
 */
public final class PrefetchRule {
  private static final long MILLISECOND = 1_000_000;
  private static final long SECOND = 1_000 * MILLISECOND;

  private static final int MIN_AHEAD = 2;
  private static final int FIRST_AHEAD = 4;
  private static final int ENOUGH_HANDLED = 8; // the first messages may be fast by chance

  /** A sixteenth of the maximum is enough for a broker nearby, so that changes are rare. */
  private static final int MAX_PER_USUAL_AHEAD = 16;

  /** Pulsar's client sends permits only when half are used, so two would be just enough. */
  private static final double ROUND_TRIPS_AHEAD = 2.5;

  /** Limits that follow the arrivals need more, because a distant broker sends in bursts. */
  private static final double ROUND_TRIPS_OF_TRAVEL = 3;

  private static final long MAX_ROUND_TRIP_NANOS = SECOND;

  private static final int FEW_HANDLERS = 16;
  private static final double MAX_AHEAD_NANOS = 500 * MILLISECOND;
  private static final double MAX_IDLE_SHARE = 0.05;
  private static final double CLEAR_IDLE_SHARE = 0.25;
  private static final double MAX_GROWTH = 8;
  private static final double RATE_DECAY = 0.75;
  private static final long GROW_EVERY_NANOS = 90 * MILLISECOND;
  private static final long SHRINK_EVERY_NANOS = SECOND;

  private static final int RESERVE_PER_BLOCKED = 4;

  /**
   * The reserve is at most 1,024 messages for each MiB of the memory limit, but that maximum is
   * never below 1,000 or above this number. Pulsar stops at 50,000 unacknowledged messages by
   * default, and AMQP at 65,535.
   */
  private static final int MAX_RESERVE = 30_000;

  private static final int LOWEST_RESERVE_LIMIT = 1_000;
  private static final int BYTES_PER_MESSAGE =
      1_024; // the heap that a message needs beside its payload

  private final int maxAhead;
  private final int usualAhead;
  private final int maxReserve;
  private final MessageSize size = new MessageSize();
  private final HandlerSpeed speed = new HandlerSpeed();

  private final ArrivalRateCap arrivalCap;
  private long maxBytes;
  private long roundTripNanos;
  private int ahead;
  private String aheadReason = "that is enough for a broker nearby";
  private int firstAhead;
  private int reserve;
  private int confirming;
  private Sample last = new Sample(0, 0, 0, false);
  private long received;
  private long handled;
  private double arrivalsPerNano; // falls slowly, because a distant broker sends in bursts

  // Since the last decision whether to grow.
  private long growNanos;
  private long receivedBefore;
  private double idleNanos;
  private double idleShare; // of the handlers that wait for a message now
  private long idleSinceNanos;
  private boolean wasIdle; // in the period before too, so that it is not a hiccup of the broker

  // Since the last decision whether to shrink.
  private long shrinkNanos;
  private int fewestStartable = Integer.MAX_VALUE;
  private int neededReserve;

  /**
   * The state of a consumer.
   *
   * @param blocked how many received messages may not start
   * @param polledBytes the payload bytes of the polled messages that are not in handlers
   * @param bufferedBytes the payload bytes of the messages that are not polled yet
   * @param stuck whether all handlers have been busy with the same messages for long
   */
  public record Sample(int blocked, long polledBytes, long bufferedBytes, boolean stuck) {}

  /** Creates the rule for a consumer whose handlers take {@code inHandlers} messages at once. */
  public PrefetchRule(int inHandlers, int maxAhead, long maxBytes, long now) {
    this.maxAhead = maxAhead;
    this.maxBytes = maxBytes;
    arrivalCap = new ArrivalRateCap(inHandlers);
    usualAhead = Math.min(maxAhead, Math.max(maxAhead / MAX_PER_USUAL_AHEAD, 2 * inHandlers));
    maxReserve =
        (int) Math.max(LOWEST_RESERVE_LIMIT, Math.min(MAX_RESERVE, maxBytes / BYTES_PER_MESSAGE));
    ahead = usualAhead;
    firstAhead = Math.min(FIRST_AHEAD, MessageSize.maxMessagesOfUnknownSize(maxBytes));
    growNanos = now;
    shrinkNanos = now;
  }

  /** Changes the memory limit for payloads. The maximum of the reserve stays the same. */
  public void setMaxBytes(long bytes) {
    maxBytes = bytes;
  }

  /** Sets the {@link RoundTrip} to the broker. Until then, it counts as 0. */
  public void setRoundTrip(long nanos) {
    roundTripNanos = Math.min(MAX_ROUND_TRIP_NANOS, nanos);
  }

  /** Returns the time for which the prefetch must last in addition, because of the distance. */
  public double travelNanos() {
    return ROUND_TRIPS_OF_TRAVEL * roundTripNanos;
  }

  /** Returns how many messages that could start are wanted. */
  public int ahead() {
    double limit = handled < ENOUGH_HANDLED ? Math.min(ahead, firstAhead) : ahead;
    limit = Math.min(limit, arrivalCap.limit());
    if (speed.isKnown()) {
      double nanos = Math.max(MAX_AHEAD_NANOS / 2, MAX_AHEAD_NANOS - speed.handlerNanos());
      nanos = Math.max(nanos, ROUND_TRIPS_AHEAD * roundTripNanos);
      limit = Math.min(limit, Math.ceil(speed.messagesIn(nanos)));
    }
    return last.stuck ? MIN_AHEAD : (int) Math.max(MIN_AHEAD, limit);
  }

  /** Returns how many messages are wanted, of which at most {@code maxStartable} could start. */
  public int wanted(int maxStartable) {
    int startable = Math.min(ahead(), maxStartable);
    int fitting = fitting(maxBytes - last.polledBytes, Integer.MAX_VALUE / 2);
    return Math.min(startable + reserve, last.blocked + Math.max(MIN_AHEAD, fitting));
  }

  /** Returns, for the log, what decides the result of {@link #wanted}. */
  public String reason(int maxStartable) {
    int startable = Math.min(ahead(), maxStartable);
    if (wanted(maxStartable) < startable + reserve) {
      return "no more messages fit into memoryLimit";
    } else if (reserve > 0) {
      return "it includes space for messages that wait for their key, a retry or a confirm";
    } else if (maxStartable < ahead()) {
      return "the rate limit allows no more to start soon";
    } else if (last.stuck) {
      return "the handlers make no progress";
    } else if (startable == ahead) {
      return aheadReason;
    } else if (handled < ENOUGH_HANDLED) {
      return "the speed of the handlers is not known yet";
    }
    return startable == arrivalCap.limit()
        ? "it follows the rate at which messages arrive"
        : "it follows the speed of the handlers";
  }

  /** Returns how many further messages fit into {@code bytes}; from 1 to {@code max}. */
  public int fitting(long bytes, int max) {
    return last.bufferedBytes > maxBytes ? 1 : size.maxMessages(bytes, max);
  }

  /** Returns whether the consumer may look for a message behind those that are blocked. */
  public boolean mayPoll(int blocked, long polledBytes) {
    return blocked == 0 || (blocked < maxReserve && polledBytes < maxBytes);
  }

  /** Returns whether the handlers need more than a second for this many waiting messages. */
  public boolean isTooMany(int startable) {
    return startable > ahead()
        && (last.stuck
            || (speed.isKnown() && startable > speed.messagesIn(SECOND + travelNanos())));
  }

  /** Returns the average time of a call of the handler; 0 if unknown. */
  public double handlerNanos() {
    return speed.handlerNanos();
  }

  /** Records that a free handler got a message, and that {@code startable} others are waiting. */
  public void received(long now, int bytes, int startable) {
    received++;
    size.record(bytes);
    arrivalCap.received();
    fewestStartable = Math.min(fewestStartable, startable);
    setIdle(now, 0);
  }

  /** Records the time of a message in its handler, of which {@code atOnce} could run. */
  public void handled(long now, long nanos, int atOnce) {
    handled++;
    speed.record(now, nanos, atOnce);
  }

  /**
   * Records that the handlers could take {@code free} more of {@code all} messages, but none may
   * start.
   */
  public void starved(long now, int free, int all, int blocked) {
    setIdle(now, free / (double) all);
    fewestStartable = 0;
    neededReserve = Math.max(neededReserve, reserveFor(blocked));
    if (blocked > reserve) {
      reserve = Math.min(maxReserve, reserveFor(blocked));
    }
    if (handled < ENOUGH_HANDLED && free > FEW_HANDLERS && received >= firstAhead) {
      firstAhead = (int) Math.max(firstAhead, Math.min(free, MAX_GROWTH * received));
    }
  }

  /** Sets how many of the blocked messages wait for confirms. */
  public void setConfirming(int messages) {
    confirming = messages;
  }

  private int reserveFor(int blocked) {
    double arriving = arrivalsPerNano * MAX_AHEAD_NANOS;
    int forConfirms = (int) Math.min(RESERVE_PER_BLOCKED * confirming, confirming + arriving);
    return RESERVE_PER_BLOCKED * (blocked - confirming) + forConfirms;
  }

  private void setIdle(long now, double share) {
    idleNanos += idleShare * Math.max(0, now - idleSinceNanos);
    idleSinceNanos = now;
    idleShare = share;
  }

  /** Must be called about every 50 ms while messages arrive. */
  public void tick(long now, Sample sample) {
    last = sample;
    if (sample.stuck) {
      speed.forgetPeriod();
    }
    neededReserve = Math.max(neededReserve, reserveFor(sample.blocked));
    if (now - growNanos >= GROW_EVERY_NANOS) {
      grow(now);
    }
    if (now - shrinkNanos >= SHRINK_EVERY_NANOS) {
      shrink(now);
    }
  }

  /**
   * Handlers are also idle if few messages are published. So the result is at most what has really
   * arrived in half a second.
   */
  private void grow(long now) {
    setIdle(now, idleShare);
    double nanos = (double) (now - growNanos);
    double idle = idleNanos / nanos;
    long arrived = received - receivedBefore;
    arrivalsPerNano = Math.max(arrived / nanos, arrivalsPerNano * RATE_DECAY);
    int before = ahead;
    if (idle > (wasIdle ? MAX_IDLE_SHARE : CLEAR_IDLE_SHARE) && receivedBefore > 0) {
      // More than the missing share, because a broker sends more efficiently in larger groups.
      double factor = Math.min(MAX_GROWTH, Math.pow(1 - idle, -4));
      double useful = Math.min(maxAhead, arrivalsPerNano * (MAX_AHEAD_NANOS + travelNanos()));
      ahead = (int) Math.max(ahead, Math.min(ahead * factor, useful));
      aheadReason = ahead > before ? "handlers had to wait for messages" : aheadReason;
    }
    if (arrived == 0 && nanos < MAX_AHEAD_NANOS + travelNanos()) {
      return; // the broker may be far away, so the period continues
    }
    wasIdle = idle > MAX_IDLE_SHARE && arrived > 0 && ahead == before;
    growNanos = now;
    receivedBefore = received;
    idleNanos = 0;
  }

  /**
   * What arrives in the travel time is never given up. A distant broker follows a change only
   * seconds later, so the prefetch would fall too far and rise again, for ever.
   */
  private void shrink(long now) {
    if (fewestStartable != Integer.MAX_VALUE && fewestStartable > ahead / 4) {
      int travelling = (int) Math.min(ahead, arrivalsPerNano * travelNanos());
      ahead = Math.max(Math.max(usualAhead, travelling), ahead - fewestStartable / 2);
      aheadReason = "prefetched messages were left over for a whole second";
    }
    reserve = Math.min(reserve, neededReserve);
    arrivalCap.measure(now - shrinkNanos, travelNanos());
    shrinkNanos = now;
    fewestStartable = Integer.MAX_VALUE;
    neededReserve = 0;
  }
}
