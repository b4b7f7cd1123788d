package io.floatvalve.simulation.time;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Runs a task, and all threads that it starts, in simulated time.
 *
 * <p>The threads are real, but only the one that has the <em>turn</em> runs. It passes the turn on
 * when it waits or ends, and sometimes before it uses shared data. A seed chooses who is next, so
 * the same seed gives the same run. When all threads wait, the clock jumps to the end of the
 * shortest wait.
 */
public final class World {
  static final long NEVER = Long.MAX_VALUE;

  private static final long CLOCK_READ_NANOS = 200; // so that a loop on the clock ends
  private static final long LONGEST_TURN_NANOS = 1_000_000;
  private static final long LONGEST_DELAY_NANOS = 20_000_000;
  private static final int SWITCHES_PER_DELAY = 20;

  private static volatile @Nullable World active;

  /** The code that runs in a world. */
  public interface Task {
    void run() throws Throwable;
  }

  final SplittableRandom random;

  /** The first value of {@code System.nanoTime()}, which can be any number. */
  final long origin;

  /** Replaces the threads of {@code CompletableFuture}, which belong to the whole JVM. */
  final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1);

  private final double switchChance;
  private final long timeLimit;
  private final Map<Long, Member> members = new ConcurrentHashMap<>(); // by the id of the thread
  private final List<Member> ready = new ArrayList<>();
  private final TreeSet<Member> waiting =
      new TreeSet<>(
          Comparator.<Member>comparingLong(each -> each.wakeAt)
              .thenComparingInt(each -> each.number));
  private final CountDownLatch ended = new CountDownLatch(1);
  private volatile @Nullable Member turn;
  private @Nullable Throwable failure;
  private long now;
  private String lateThreads = "";
  private long lateNanos;
  private long turnBegan;
  private long fingerprint;

  private World(long seed, double switchChance, Duration timeLimit) {
    this.timeLimit = timeLimit.toNanos();
    this.random = new SplittableRandom(seed);
    this.origin = random.nextLong();
    this.switchChance = switchChance;
    timer.setRemoveOnCancelPolicy(true);
  }

  /**
   * Runs a task, and throws what it or one of its threads throws. Also fails if all threads wait
   * for ever, or if one is left a minute after the task. The threads of a failed run never end.
   *
   * @param switchChance how likely a thread loses its turn before it uses shared data. It is then
   *     sometimes delayed for up to 20 ms, as on a busy machine
   * @param timeLimit the simulated time after which the run fails
   * @return a hash of which thread ran when
   */
  public static synchronized long run(long seed, double switchChance, Duration timeLimit, Task task)
      throws Throwable {
    World world = new World(seed, switchChance, timeLimit);
    Thread first = new Thread(() -> world.runToTheEnd(task), "scenario");
    world.turn = world.add(first);
    active = world;
    first.start();
    world.awaitEnd();
    if (world.failure != null) {
      throw world.failure;
    }
    return world.fingerprint;
  }

  /** Returns the simulated seconds since the world of this thread began. */
  public static double seconds() {
    return ofThisThread().now / 1e9;
  }

  /** From now on, the threads with this name wake up late from each wait that runs out. */
  public static void wakeLate(String threadName, Duration delay) {
    World world = ofThisThread();
    world.lateThreads = threadName;
    world.lateNanos = delay.toNanos();
  }

  /** Returns how often the threads whose names begin with this text have been given the turn. */
  public static long turnsOf(String threadName) {
    return ofThisThread().members.values().stream()
        .filter(each -> each.thread.getName().startsWith(threadName))
        .mapToLong(each -> each.turns)
        .sum();
  }

  private static World ofThisThread() {
    Member me = current();
    if (me == null) {
      throw new IllegalStateException("this thread does not run in simulated time");
    }
    return me.world;
  }

  private void runToTheEnd(Task task) {
    try {
      task.run();
      timer.shutdownNow();
      requireThatOthersEnd();
      end(null);
    } catch (Throwable e) {
      end(e);
    }
  }

  private void requireThatOthersEnd() throws InterruptedException {
    for (int seconds = 0; ready.size() + waiting.size() > 0; seconds++) {
      if (seconds == 60) {
        throw problem("threads are left a minute after the end");
      }
      Hooks.sleep(1_000);
    }
  }

  private void awaitEnd() throws InterruptedException {
    long seen = fingerprint;
    while (!ended.await(1, TimeUnit.MINUTES)) {
      if (seen == fingerprint) {
        end(problem("a thread keeps its turn, so it spins or waits for something real"));
      }
      seen = fingerprint;
    }
  }

  private void end(@Nullable Throwable cause) {
    failure = cause;
    turn = null;
    ended.countDown();
  }

  private AssertionError problem(String what) {
    AssertionError problem = new AssertionError(what + ", at " + now / 1e9 + " s");
    for (Member each : members.values()) {
      if (each.state != Thread.State.TERMINATED) {
        Throwable stack = new Throwable("the thread " + each.thread.getName() + " is here");
        stack.setStackTrace(each.thread.getStackTrace());
        problem.addSuppressed(stack);
      }
    }
    return problem;
  }

  // --- threads ---

  /** Returns the calling thread as a member, or null if it runs in real time. */
  static @Nullable Member current() {
    World world = active;
    Member running = world == null ? null : world.turn;
    return running != null && running.thread == Thread.currentThread() ? running : null;
  }

  /** Returns a thread as a member, or null if it does not belong to the latest world. */
  static @Nullable Member memberOf(@Nullable Thread thread) {
    World world = active;
    return world == null || thread == null ? null : world.members.get(thread.getId());
  }

  private Member add(Thread thread) {
    Member member = new Member(this, thread, members.size());
    members.put(thread.getId(), member);
    thread.setUncaughtExceptionHandler((dying, e) -> end(e));
    return member;
  }

  void started(Thread thread) {
    ready.add(add(thread));
  }

  void exited(Member me) {
    me.state = Thread.State.TERMINATED;
    waiting.stream().filter(each -> each.joins == me).toList().forEach(this::wake);
    passTurn(me);
  }

  // --- the clock and the turn ---

  /** Returns the nanoseconds since the world began. */
  long now() {
    return now;
  }

  long readClock() {
    now += CLOCK_READ_NANOS;
    return now;
  }

  long timeAfter(long nanos) {
    return nanos >= NEVER - now ? NEVER : now + nanos;
  }

  /** Lets others run until this time, or until one of them wakes this thread. */
  void waitUntil(Member me, long time) {
    me.state = Thread.State.TIMED_WAITING;
    boolean late = time < timeLimit && me.thread.getName().equals(lateThreads);
    me.wakeAt = late ? time + lateNanos : time;
    waiting.add(me);
    passTurn(me);
  }

  void wake(Member member) {
    if (waiting.remove(member)) {
      member.state = Thread.State.RUNNABLE;
      ready.add(member);
    }
  }

  /**
   * Sometimes lets another thread run. A thread with a lock keeps its turn, because another one
   * could block on a monitor, where the world cannot take the turn from it.
   */
  void maybeSwitch(Member me) {
    boolean byChance = random.nextDouble() < switchChance;
    if ((!byChance && now - turnBegan < LONGEST_TURN_NANOS) || me.holdsALock()) {
      return;
    }
    if (byChance && random.nextInt(SWITCHES_PER_DELAY) == 0) {
      waitUntil(me, now + (random.nextLong(LONGEST_DELAY_NANOS) >> random.nextInt(10)));
    } else {
      ready.add(me);
      passTurn(me);
    }
  }

  private void passTurn(Member me) {
    if (ready.isEmpty()) {
      now = Math.max(now, waiting.first().wakeAt);
    }
    if (now > timeLimit) {
      end(problem(now == NEVER ? "all threads wait for ever" : "the scenario does not end"));
    } else {
      giveTurnToAReadyThread();
    }
    if (me.state != Thread.State.TERMINATED) {
      awaitTurn(me);
    }
  }

  private void giveTurnToAReadyThread() {
    while (!waiting.isEmpty() && waiting.first().wakeAt <= now) {
      wake(waiting.first());
    }
    Member next = ready.remove(random.nextInt(ready.size()));
    fingerprint = (fingerprint * 31 + next.number) * 31 + now;
    turnBegan = now;
    next.turns++;
    turn = next;
    if (next.thread != Thread.currentThread()) {
      LockSupport.unpark(next.thread);
    }
  }

  void awaitTurn(Member me) {
    boolean interrupted = false;
    while (turn != me) {
      LockSupport.park();
      interrupted |= Thread.interrupted(); // otherwise park would no longer wait
    }
    if (interrupted) {
      me.thread.interrupt();
    }
  }
}
