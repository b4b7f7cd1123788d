package io.floatvalve.rabbitmq.internal.prefetch;

/**
 * Decides the prefetch of an ordered consumer of a quorum queue, where each change interrupts the
 * deliveries. The prefetch starts low, because the size of the messages and the speed of the
 * handlers are unknown. When it is too low, it becomes twice what the handlers want, as far as that
 * fits into memory. It falls only if it is far too high, or if it was raised for requeued messages.
 * Otherwise each restart would raise it further.
 *
 * <p>Not thread-safe.
 */
public final class OrderedDemand {
  private static final int FIRST = 6;

  /** Of single active consumers in line, the queue prefers the one with the higher prefetch. */
  private static final int LOWEST = FIRST + 1;

  private static final int FAR_TOO_HIGH = 8;

  private final PrefetchDemand demand;
  private final boolean changeable;
  private final long maxBytes;
  private final long unscaledMaxBytes;
  private final int requeuedBefore;
  private boolean falling;

  /** {@code requeuedBefore} is the number of messages that the previous channel has left. */
  public OrderedDemand(
      PrefetchDemand demand,
      boolean changeable,
      long maxBytes,
      long unscaledMaxBytes,
      int requeuedBefore) {
    this.demand = demand;
    this.changeable = changeable;
    this.maxBytes = maxBytes;
    this.unscaledMaxBytes = unscaledMaxBytes;
    this.requeuedBefore = requeuedBefore;
    this.falling = requeuedBefore >= FIRST;
  }

  boolean adapts() {
    return changeable && !demand.isLimited();
  }

  /** Returns the prefetch of the first consumer; 0 before the engine has asked for messages. */
  int first() {
    int constant = demand.constant(unscaledMaxBytes);
    return constant == 0 || !adapts()
        ? constant
        : Math.max(Math.min(FIRST, constant), Math.min(requeuedBefore + 1, fitting()));
  }

  int fitting() {
    return Math.min(demand.fitting(), PrefetchCalculator.MAX_PREFETCH);
  }

  /** Returns the prefetch for a consumer that is replaced anyway. */
  int suitable() {
    return Math.min(fitting(), demand.needed() <= LOWEST ? LOWEST : 2 * demand.wanted());
  }

  /**
   * Returns a higher prefetch, or 0.
   *
   * @param total how many unacknowledged messages the channel can have now
   * @param addsUp whether these stay beside the messages of the new prefetch
   */
  int raised(int total, boolean addsUp) {
    int next = addsUp ? Math.min(suitable(), fitting() - total) : suitable();
    int nextTotal = addsUp ? next + Math.min(demand.blocked(), total) : next;
    if (demand.needed() <= total || nextTotal <= (1 + PrefetchDemand.RESIZE_BY) * total) {
      return 0;
    }
    falling = false;
    return next;
  }

  /** Returns a lower prefetch, or 0. */
  int lowered(int current) {
    int enough = Math.min(fitting(), Math.max(LOWEST, demand.wanted()));
    falling |= current > FAR_TOO_HIGH * enough || current > 2 * fitting();
    falling &= current > enough;
    return falling ? enough : 0;
  }

  /**
   * Returns how many further messages to fetch in order to find the last requeued one, or 0 if they
   * do not fit. Beyond twice the memory limit, the steps are small. They end at three times that
   * limit, or later for the messages of a constant prefetch if the heap has space for them.
   *
   * @param held how many messages the channel has received
   * @param bytes the size of those that wait
   */
  int furtherRequeued(int held, long bytes) {
    boolean fits =
        bytes / 3 < maxBytes
            || (held <= demand.constant(unscaledMaxBytes)
                && bytes < Runtime.getRuntime().maxMemory() / 3);
    if (!fits || !adapts()) {
      return 0;
    }
    falling = true;
    // The first step finds the end of what a slow consumer has left, and fetches little more.
    int wanted = held <= LOWEST ? suitable() + 1 - held : 3 * held;
    int step = Math.max(1 + held / 16, Math.min(wanted, fitting() - held));
    return Math.max(0, Math.min(step, PrefetchCalculator.MAX_PREFETCH - held));
  }
}
