package io.floatvalve.internal.publish.threads;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.memory.CallbackBacklog;
import io.floatvalve.internal.publish.message.CallbackQueue;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.util.CallbackThread;
import io.floatvalve.internal.util.CallbackWaits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Completes the futures that {@code publishAsync} returned, for each publisher in the order of its
 * outcomes. That runs code of the application: the callbacks that were added with methods such as
 * {@code thenAccept}, and those of interceptors. So this class has its own threads, which start on
 * demand and end when they are idle. Only a future without callbacks is left to a thread that
 * already waits for it. With tracing, even a blocking {@code publish} has a callback, which
 * overtakes the others of its publisher.
 *
 * <p>Publishers take turns on one thread, so their callbacks run one after the other. Those whose
 * {@link CallbackQueue} is slow take turns on 16 other threads instead. The thread of a callback
 * that blocks stops counting towards these limits: at once if it waits for another publish ({@link
 * #aboutToBlock}), and otherwise when {@link #checkProgress} notices that no callback can start. So
 * it does not delay other outcomes for long, unless all of the at most 1,000 threads are blocked.
 * {@link CallbackBacklog} bounds the futures that wait meanwhile.
 */
public final class OutcomeDispatcher {
  private static final Logger LOG = LoggerFactory.getLogger(OutcomeDispatcher.class);
  private static final int MAX_WORKERS = 1_000;
  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final int MAX_SLOW_CALLBACKS = 16;
  private static final long WARN_EVERY_NANOS = TimeUnit.MINUTES.toNanos(10);
  private static final AtomicInteger NUMBERS = new AtomicInteger();

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition work = lock.newCondition();
  private final Consumer<String> onBlocked;
  private final Consumer<Thread> starter;
  private final Runnable watch;

  // guarded by lock
  private final CallbackTurns<Worker> quick = new CallbackTurns<>(1);
  private final CallbackTurns<Worker> slow = new CallbackTurns<>(MAX_SLOW_CALLBACKS);
  private final Set<Worker> running = new HashSet<>();
  private int idle;
  private boolean waking; // a thread was woken or started, and has not looked for work yet
  private long ended;
  private long warnedNanos = System.nanoTime() - WARN_EVERY_NANOS;
  private boolean closed;
  private boolean maxWorkersLogged;

  /**
   * Creates a dispatcher without threads.
   *
   * @param onBlocked gets the warning that a callback blocks, at most every 10 minutes
   * @param starter starts a thread; may throw if the process cannot have more threads
   * @param watch makes the timer call {@link #checkProgress}
   */
  OutcomeDispatcher(Consumer<String> onBlocked, Consumer<Thread> starter, Runnable watch) {
    this.watch = watch;
    this.onBlocked = onBlocked;
    this.starter = starter;
  }

  /** Returns whether the calling thread runs a callback of a publish future. */
  public static boolean isInCallback() {
    return Thread.currentThread() instanceof Worker;
  }

  /**
   * Adds decided messages of one publisher, which are linked by {@code next}. Never blocks or
   * throws.
   */
  public void add(PendingPublish first, PendingPublish last) {
    lock.lock();
    try {
      CallbackQueue queue = first.owner().callbacks();
      if (queue.isEmpty()) {
        if (queue.isSlow()) {
          queue.forgetOldCallbacks(System.nanoTime());
        }
        turnsOf(queue).add(queue);
      }
      queue.add(first, last);
      wakeWorkerIfNeeded();
    } finally {
      lock.unlock();
    }
  }

  /** Adds one publisher's messages with unfinished callbacks to {@code into}. */
  void collectUnfinished(CallbackQueue queue, List<PendingPublish> into) {
    lock.lock();
    try {
      queue.addAllTo(into);
      collectRunning(running, queue, into);
    } finally {
      lock.unlock();
    }
  }

  /** Returns one publisher's messages whose callbacks have called {@code System.exit}. */
  List<PendingPublish> exiting(CallbackQueue queue) {
    List<Worker> workers;
    lock.lock();
    try {
      workers = List.copyOf(running);
    } finally {
      lock.unlock();
    }
    List<Worker> exiting = workers.stream().filter(CallbackWaits::isExiting).toList();
    List<PendingPublish> messages = new ArrayList<>();
    lock.lock();
    try {
      collectRunning(exiting, queue, messages);
    } finally {
      lock.unlock();
    }
    return messages;
  }

  private static void collectRunning(
      Iterable<Worker> workers, CallbackQueue queue, List<PendingPublish> into) {
    for (Worker worker : workers) {
      PendingPublish p = worker.current;
      if (p != null && p.owner().callbacks() == queue) {
        into.add(p);
      }
    }
  }

  /** Returns whether futures of one publisher wait, and none of its callbacks is running. */
  boolean waitsForItsTurn(CallbackQueue queue) {
    lock.lock();
    try {
      return !queue.isEmpty()
          && running.stream()
              .noneMatch(each -> each.current != null && each.current.owner().callbacks() == queue);
    } finally {
      lock.unlock();
    }
  }

  /** Returns how long the oldest outcome of one publisher has waited for its callbacks to start. */
  public Duration waited(CallbackQueue queue, long now) {
    lock.lock();
    try {
      return Duration.ofNanos(queue.waitedNanos(now));
    } finally {
      lock.unlock();
    }
  }

  /** Returns for how many futures of all publishers the callbacks have ended. */
  long endedCount() {
    lock.lock();
    try {
      return ended;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Must be called before the calling thread waits for an outcome. If it runs a callback, another
   * thread continues with the next ones.
   */
  public void aboutToBlock() {
    if (Thread.currentThread() instanceof Worker worker && worker.owner() == this) {
      lock.lock();
      try {
        worker.turns.release(worker);
        wakeWorkerIfNeeded();
      } finally {
        lock.unlock();
      }
    }
  }

  /**
   * Called by the timer. If no callback could start since the previous call, another thread
   * continues. If a thread could not be started, this method tries again.
   *
   * @return whether it must be called again soon
   */
  boolean checkProgress(long now) {
    String warning = null;
    boolean again;
    lock.lock();
    try {
      Worker ofQuick = quick.tick();
      Worker ofSlow = slow.tick();
      Worker blocked = ofQuick == null ? ofSlow : ofQuick;
      if (blocked != null && now - warnedNanos >= WARN_EVERY_NANOS) {
        warnedNanos = now;
        warning = blocked.describeBlocking();
      }
      wakeWorkerIfNeeded();
      again = quick.needsTick() || slow.needsTick();
    } finally {
      lock.unlock();
    }
    if (warning != null) {
      onBlocked.accept(warning);
    }
    return again;
  }

  /** Ends the threads when all futures are complete. */
  void close() {
    lock.lock();
    try {
      closed = true;
      work.signalAll();
    } finally {
      lock.unlock();
    }
  }

  private CallbackTurns<Worker> turnsOf(CallbackQueue queue) {
    return queue.isSlow() ? slow : quick;
  }

  private void recordCallback(CallbackQueue queue, long nanos, long now) {
    CallbackTurns<Worker> before = turnsOf(queue);
    before.recordCallback(queue, nanos);
    queue.recordCallback(nanos, now);
    if (turnsOf(queue) != before && before.remove(queue)) {
      turnsOf(queue).add(queue);
    }
  }

  /** Wakes or starts one thread, which does the same if it leaves work for another. */
  private void wakeWorkerIfNeeded() {
    assert lock.isHeldByCurrentThread();
    boolean canStart = quick.canStart() || slow.canStart();
    if (canStart ? idle == 0 : quick.hasWaiting() || slow.hasWaiting()) {
      watch.run(); // a callback may block, or no thread may start
    }
    if (waking || !canStart) {
      return;
    }
    if (idle > 0) {
      waking = true;
      maxWorkersLogged = false;
      work.signal();
    } else if (running.size() < MAX_WORKERS) {
      startWorker();
    } else if (!maxWorkersLogged) {
      maxWorkersLogged = true;
      LOG.error(
          "All {} threads that complete publish futures are blocked by callbacks of the application."
              + " Further futures wait. A thread dump shows what the callbacks wait for",
          running.size());
    }
  }

  private void startWorker() {
    try {
      Worker worker = new Worker();
      starter.accept(Daemons.prepare(worker));
      running.add(worker);
      waking = true;
      maxWorkersLogged = false;
    } catch (Throwable e) { // `checkProgress` tries again
      LOG.warn(
          "Publish futures are completed late, because no thread can be started. Floatvalve"
              + " keeps trying. Check the memory and the thread limit of the process",
          e);
    }
  }

  private final class Worker extends Thread implements CallbackThread {
    private @Nullable PendingPublish current; // written by this thread under lock

    // used by this thread only
    private CallbackTurns<Worker> turns = quick; // from which it has taken `current`
    private boolean hadCallbacks;
    private long beganNanos;

    Worker() {
      super(null, null, "floatvalve-completion-" + NUMBERS.incrementAndGet(), 0, false);
    }

    OutcomeDispatcher owner() {
      return OutcomeDispatcher.this;
    }

    @Override
    public boolean isBottleneck() {
      return turns == slow || turns.isSaturated();
    }

    @Override
    public Runnable excludeFromFlush() {
      PendingPublish own = current;
      if (own == null || own.excludedFromFlush()) {
        return () -> {};
      }
      own.setExcludedFromFlush(true);
      return () -> own.setExcludedFromFlush(false);
    }

    String describeBlocking() {
      return "a callback of a publish future blocks thread "
          + getName()
          + ", and delays other futures. It belongs to "
          + Objects.requireNonNull(current).owner().name()
          + ". Run slow work with thenAcceptAsync and an executor of your own";
    }

    @Override
    public void run() {
      for (PendingPublish next = awaitNext(); next != null; next = awaitNext()) {
        hadCallbacks = next.getNumberOfDependents() > 0;
        beganNanos = hadCallbacks ? System.nanoTime() : 0;
        try {
          next.completeWithOutcome();
        } catch (Throwable e) { // an Error in a callback
          LOG.error("A callback of a publish future failed", Printable.cause(e));
        }
        boolean unused = Thread.interrupted(); // a callback may have interrupted this thread
      }
    }

    /** Waits for the next message. Returns null if this thread is no longer needed. */
    private @Nullable PendingPublish awaitNext() {
      long now = hadCallbacks ? System.nanoTime() : 0;
      lock.lock();
      try {
        if (current == null) {
          waking = false; // this thread has just started
        } else {
          finish(current, now);
        }
        if (awaitWork()) {
          turns = quick.canStart() ? quick : slow;
          current = turns.start(this);
          wakeWorkerIfNeeded();
        } else {
          running.remove(this);
        }
        return current;
      } finally {
        lock.unlock();
      }
    }

    private void finish(PendingPublish done, long now) {
      current = null;
      ended++;
      done.owner().callbacks().callbacksEnded(done);
      turns.release(this);
      if (hadCallbacks) {
        recordCallback(done.owner().callbacks(), now - beganNanos, now);
      }
    }

    private boolean awaitWork() {
      long left = IDLE_NANOS;
      while (!quick.canStart() && !slow.canStart()) {
        if (left <= 0 || closed) {
          return false;
        }
        idle++;
        try {
          left = work.awaitNanos(left);
        } catch (InterruptedException e) {
          left = 0; // the application wants this thread to end
        }
        idle--;
        waking = false;
      }
      return true;
    }
  }
}
