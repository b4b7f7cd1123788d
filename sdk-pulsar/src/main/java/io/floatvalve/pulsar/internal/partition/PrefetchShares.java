package io.floatvalve.pulsar.internal.partition;

import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Divides the prefetch of a consumer among its partitions. The difficulty is that each partition
 * needs a permit, and that the broker keeps the permits of one that has become idle.
 *
 * <ol>
 *   <li>Each partition gets a <b>basic share</b>. While others have messages, an idle one does not
 *       grow, and the others share the rest. With a prefetch of 100 and four partitions, of which
 *       two are idle with 5 permits, the other two get 45 each. If all are idle, or if the prefetch
 *       is fixed, the shares are equal. An idle retry topic gets one permit.
 *   <li>Among 200 partitions, that leaves one permit for each. So a partition with a small basic
 *       share and lasting traffic gets <b>extra permits</b>: 90 in all, if it supplies 90 % of the
 *       messages.
 *   <li>All permits beyond the first of each partition count towards a <b>ceiling</b>, because all
 *       partitions can become busy at once. If that holds a busy partition back, the idle ones with
 *       the most permits should give them up.
 * </ol>
 *
 * <p>Permits cannot be taken back, so about twice the prefetch can wait for a moment when other
 * partitions become busy.
 */
final class PrefetchShares {
  /** A permit outlasts the small messages that it was meant for, and may then fetch a large one. */
  private static final int BYTES_PER_EXTRA_PERMIT = 128 << 10;

  /** The prefetch covers at least 250 ms of work, so a quarter of it covers a round trip. */
  private static final double SMALL_SHARE = 0.25;

  private static final int PERMITS_PER_RECENT_MESSAGE = 4;
  private static final int PERIODS_BEFORE_EXTRA = 2; // a single batch needs no more permits
  private static final int PERIODS_BEFORE_RECLAIM = 4;
  private static final int MIN_MISSING = 8;
  private static final int MAX_RECLAIMED_PARTITIONS = 8;

  /**
   * The state of a partition. See {@link PartitionTraffic} for the last two components.
   *
   * @param size the size of its receive queue, which includes the permits at the broker
   * @param active false for an idle retry topic
   * @param hasMessages whether a message waits, or has arrived in the last second
   */
  record Load(
      int size, boolean active, boolean hasMessages, double recentlyTaken, long busyPeriods) {}

  private final List<Load> loads;
  private final int total;
  private final int equalShare;
  private final int[] shares;
  private int missing; // the permits that must end before the busy partitions can get theirs

  /**
   * Calculates the shares.
   *
   * @param total the prefetch
   * @param highest the highest prefetch so far, whose permits idle partitions may still have
   * @param fixed whether the consumer has a limit of unacknowledged messages
   * @param fitting the most messages that the receive queues may hold together
   * @param maxBytes the memory limit
   */
  PrefetchShares(
      List<Load> loads, int total, int highest, boolean fixed, int fitting, long maxBytes) {
    this.loads = loads;
    this.total = total;
    this.equalShare = total / Math.max(1, (int) loads.stream().filter(Load::active).count());
    this.shares = new int[loads.size()];
    giveBasicShares(fixed || loads.stream().noneMatch(Load::hasMessages));
    long extra = Math.max((long) (SMALL_SHARE * total), maxBytes / BYTES_PER_EXTRA_PERMIT);
    int ceiling = (int) Math.min(fitting, highest + extra);
    giveExtraPermits(fixed ? total : Math.max(total, ceiling));
  }

  private void giveBasicShares(boolean equally) {
    int rest = total;
    int sharing = 0;
    for (int i = 0; i < shares.length; i++) {
      Load load = loads.get(i);
      if (!load.active()) {
        shares[i] = 1;
      } else if (equally || load.hasMessages()) {
        sharing++;
      } else {
        shares[i] = Math.max(1, Math.min(load.size(), equalShare));
        rest -= load.size();
      }
    }
    rest = Math.max(rest, equalShare * sharing);
    int turn = 0;
    for (int i = 0; i < shares.length; i++) {
      if (shares[i] == 0) {
        shares[i] = Math.max(1, rest / sharing + (turn++ < rest % sharing ? 1 : 0));
      }
    }
  }

  private void giveExtraPermits(int ceiling) {
    double takenFromAll = 0;
    int free = ceiling;
    for (int i = 0; i < shares.length; i++) {
      takenFromAll += loads.get(i).recentlyTaken();
      free -= reserved(i) - 1; // the first permit of each partition does not count
    }
    for (int i = 0; i < shares.length; i++) {
      int wanted = wanted(loads.get(i), takenFromAll);
      boolean isSmall = shares[i] < (int) (SMALL_SHARE * total);
      if (isSmall && wanted >= 2 * shares[i]) {
        free -= raise(i, wanted, Math.max(0, free));
      }
    }
    if (missing > 0 && free < 0) {
      missing -= free; // what is beyond the ceiling already must end too
    }
  }

  /** Raises a share as far as the free permits allow, and returns how many of them it takes. */
  private int raise(int index, int wanted, int free) {
    int reserved = reserved(index);
    shares[index] = Math.min(wanted, reserved + free);
    if (isHeldBack(loads.get(index), shares[index], wanted)) {
      missing += wanted - shares[index];
    }
    return Math.max(0, shares[index] - reserved);
  }

  /** A partition wants the part of the prefetch that it supplies of the messages. */
  private int wanted(Load load, double takenFromAll) {
    if (load.busyPeriods() < PERIODS_BEFORE_EXTRA) {
      return 0;
    }
    double permitsPerMessage = Math.min(PERMITS_PER_RECENT_MESSAGE, total / takenFromAll);
    return (int) Math.round(load.recentlyTaken() * permitsPerMessage);
  }

  /**
   * Returns whether a busy partition lacks so many permits that idle ones should give theirs up.
   */
  private boolean isHeldBack(Load load, int share, int wanted) {
    return load.busyPeriods() >= PERIODS_BEFORE_RECLAIM
        && load.recentlyTaken() >= 2 * share
        && wanted - share >= Math.max(share, Math.min(MIN_MISSING, total / 2));
  }

  /** Returns the permits that a partition has, or gets as soon as all are busy. */
  private int reserved(int index) {
    return Math.max(loads.get(index).size(), due(index));
  }

  /** Returns the permits that a partition gets if all are busy. */
  private int due(int index) {
    return Math.max(shares[index], loads.get(index).active() ? equalShare : 1);
  }

  /** Returns the permits that a partition has kept from a busier time. */
  private int excess(int index) {
    return reserved(index) - due(index);
  }

  /** Returns the size that the receive queue of a partition should have; at least 1. */
  int of(int index) {
    return shares[index];
  }

  /** Returns the indexes of the idle partitions that should give up their permits. */
  List<Integer> toReclaim() {
    if (missing == 0) {
      return List.of();
    }
    List<Integer> largestFirst =
        IntStream.range(0, shares.length)
            .filter(i -> loads.get(i).busyPeriods() == 0 && excess(i) > 0)
            .boxed()
            .sorted(Comparator.comparingInt(this::excess).reversed())
            .limit(MAX_RECLAIMED_PARTITIONS)
            .toList();
    int count = 0;
    int reclaimed = 0;
    while (count < largestFirst.size() && reclaimed < missing) {
      reclaimed += excess(largestFirst.get(count++));
    }
    return largestFirst.subList(0, count);
  }
}
