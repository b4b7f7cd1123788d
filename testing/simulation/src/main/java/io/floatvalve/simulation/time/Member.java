package io.floatvalve.simulation.time;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** A thread of a {@link World}. Only the thread that has the turn uses these fields. */
final class Member {
  private static final int MAX_REMEMBERED_LOCKS = 16;

  final World world;
  final Thread thread;

  /** Counts the threads of the world in the order of their starts. */
  final int number;

  /** TIMED_WAITING stands for every wait; one without a limit ends at {@link World#NEVER}. */
  Thread.State state = Thread.State.RUNNABLE;

  long wakeAt;

  /** How often this thread has been given the turn. */
  long turns;

  /** The permit of {@code LockSupport}. */
  boolean permit;

  /** The thread whose end this one waits for. */
  @Nullable Member joins;

  /** Locks and monitors that this thread has taken, and may still hold. */
  private final List<Object> locks = new ArrayList<>();

  Member(World world, Thread thread, int number) {
    this.world = world;
    this.thread = thread;
    this.number = number;
  }

  @SuppressWarnings("ReferenceEquality") // equal objects are different monitors
  void takes(Object lock) {
    for (int i = 0; i < locks.size(); i++) {
      if (locks.get(i) == lock) {
        return;
      }
    }
    if (locks.size() > MAX_REMEMBERED_LOCKS) {
      locks.removeIf(Member::isReleased);
    }
    locks.add(lock);
  }

  boolean holdsALock() {
    locks.removeIf(Member::isReleased);
    return !locks.isEmpty();
  }

  private static boolean isReleased(Object lock) {
    return lock instanceof ReentrantLock reentrant
        ? !reentrant.isHeldByCurrentThread()
        : !Thread.holdsLock(lock);
  }
}
