package io.floatvalve.internal.consume.receive;

import io.floatvalve.internal.consume.failure.CrashHistory;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.spi.CrashCounter;
import io.floatvalve.internal.spi.ReceiveSession;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Dead-letters a message that keeps crashing the process. Its delivery count does not prove that,
 * because restarts and lost connections raise it too, and for all prefetched messages. So the count
 * only decides which calls get a {@link CrashCounter}:
 *
 * <ol>
 *   <li>From its fourth delivery on, a message is a suspect, and its call gets a counter. It still
 *       runs beside other calls, and in a whole batch.
 *   <li>If the counter shows a crash, the messages of the call are postponed, and then run alone.
 *   <li>If it shows four, the message is dead-lettered without a call.
 * </ol>
 *
 * <p>A counter is reset when its call ends or the consumer closes. It is also reset after 10
 * seconds, and the call then holds up no others, so that a long job neither stalls the consumer nor
 * is dead-lettered because deployments kill it. From the twelfth delivery on, that time is 60
 * seconds, because the delivery limit is then the greater danger. If about 20 instances in a row
 * end while they count, their prefetched messages reach that limit anyway.
 *
 * <p>Callers hold the consumer's lock, except for {@link #admit}.
 */
public final class CrashGuard {
  /** How soon to ask again if {@link #mayStart} has returned false. */
  static final long CHECK_NANOS = 10_000_000L;

  private static final Logger LOG = LoggerFactory.getLogger(CrashGuard.class);
  private static final int SUSPECT_DELIVERY = 4;
  private static final int ENDANGERED_DELIVERY = 12; // leaves enough of the default limit of 20
  private static final int ALWAYS_ALONE = 2; // crashes
  private static final int MAX_CRASHES = 4;
  private static final int UNSENT_ACKNOWLEDGEMENTS = 32;
  private static final int MAX_COUNTED_CALLS = 128;
  private static final long WATCH_NANOS = 10_000_000_000L;
  private static final long ENDANGERED_WATCH_NANOS = 60_000_000_000L;
  private static final long BROKER_SECONDS = 5;
  private static final FailureDecision CRASHES =
      FailureDecision.deadLetter(
          "the process crashed " + MAX_CRASHES + " times in a row while it handled this message");

  /** Static, because a crash ends the calls of all consumers, and must count for only one. */
  private static final Semaphore TURN = new Semaphore(1);

  private final String name;
  private final ConsumerState state;
  private final ReceiveSession session;
  private final UnsettledDeliveries unsettled;
  private final AtomicInteger callsToCount;
  private final List<Call> calls = new ArrayList<>(0);
  private volatile @Nullable Call alone; // has the TURN
  private volatile long firstGeneration; // of the channel of the first call
  private volatile boolean enabled;
  private final AtomicBoolean logged = new AtomicBoolean();
  private @Nullable Long aloneUntilNanos; // null until a message wants to run alone
  private long lastStartNanos = System.nanoTime();

  /** A call that is counted or runs alone. Its fields are guarded by the consumer's lock. */
  private static final class Call {
    final InboundDelivery message;
    final long untilNanos;
    long aloneUntilNanos;
    @Nullable CrashCounter counter;
    boolean deadLettered;

    Call(InboundDelivery message) {
      this.message = message;
      boolean endangered = message.received().deliveryCount() >= ENDANGERED_DELIVERY;
      untilNanos = System.nanoTime() + (endangered ? ENDANGERED_WATCH_NANOS : WATCH_NANOS);
    }

    boolean isOver(long now) {
      Stage stage = message.stage();
      boolean runs = stage == Stage.WAITING || stage == Stage.HANDLING;
      return !(runs || (deadLettered && stage == Stage.FAILED))
          || message.channel().isLost()
          || now - untilNanos > 0;
    }
  }

  public CrashGuard(ConsumerContext context, HeldMessages held, ReceiveSession session) {
    ConsumerSettings settings = context.settings();
    this.state = context.state();
    this.session = session;
    this.unsettled = held.unsettled();
    this.name = settings.name();
    enabled = settings.deadLetter() != null || settings.addsDeadLetters();
    callsToCount =
        new AtomicInteger(
            Math.min(MAX_COUNTED_CALLS, 2 * settings.concurrency() + UNSENT_ACKNOWLEDGEMENTS));
  }

  /** Returns false while another message runs alone, or this one must wait to do so. */
  boolean mayStart(InboundDelivery d, int inOpenBatch, long now) {
    Call current = alone;
    if (current != null && (current.message == d || now - current.aloneUntilNanos < 0)) {
      return current.message == d;
    }
    long left = d.crashes().runsAlone() ? nanosAlone(d, now) : 0;
    if (left <= 0) {
      lastStartNanos = now;
      return !d.crashes().runsAlone() || inOpenBatch == 0;
    }
    boolean waits = unsettled.count(Stage.HANDLING) > 0 && now - lastStartNanos < WATCH_NANOS;
    if (waits || inOpenBatch > 0 || !TURN.tryAcquire()) {
      return false;
    }
    Call call = new Call(d);
    call.aloneUntilNanos = now + left;
    lastStartNanos = now;
    calls.add(call);
    alone = call;
    return true;
  }

  /**
   * A kill leaves a counter for every running call, so messages with one crash run alone only in
   * the 10 seconds after the first such counter was found, and then side by side. After a second
   * crash, each runs alone, because the deadly one must be found before the delivery limit deletes
   * them all. That is slow: 16 jobs of 50 seconds can take 13 minutes.
   */
  private long nanosAlone(InboundDelivery d, long now) {
    if (aloneUntilNanos == null) {
      aloneUntilNanos = now + WATCH_NANOS;
    }
    return d.crashes().count() >= ALWAYS_ALONE ? Long.MAX_VALUE / 2 : aloneUntilNanos - now;
  }

  /**
   * Must be called before the messages of a call are decoded. Returns false if the application must
   * not get them. Waits for the broker if the call is counted, which takes five round trips and can
   * make {@code poll} exceed its timeout.
   *
   * <p>So only the first suspects after a start are counted: twice the concurrency plus 32, and at
   * most 128. That is usually enough, because a message that was in a handler returns near the head
   * of the queue, but it misses one that comes after dozens of failing ones. Counting also ends at
   * a lost channel, an alarm, or a counter that fails.
   */
  public boolean admit(List<InboundDelivery> messages) {
    if (!enabled) {
      return true;
    }
    long generation = messages.get(0).channel().generation();
    if (firstGeneration == 0) {
      firstGeneration = generation;
    }
    // What a later channel redelivers comes from a lost connection, which this process survived.
    for (int i = 0; i < messages.size() && generation == firstGeneration; i++) {
      InboundDelivery d = messages.get(i);
      if (d.crashes().runsAlone() || isSuspect(d)) {
        // Handled messages must not return after a crash, or they would use up the counted calls.
        int unused = d.channel().link().flush(Duration.ZERO);
        boolean counted =
            d.crashes().runsAlone() || callsToCount.getAndUpdate(n -> Math.max(0, n - 1)) > 0;
        return !counted || admitCounted(d, messages);
      }
    }
    return true;
  }

  private static boolean isSuspect(InboundDelivery d) {
    if (!d.received().redelivered()
        || d.received().deliveryCount() < SUSPECT_DELIVERY
        || !d.channel().link().traits().limitsDeliveries()) {
      return false;
    }
    d.channel().awaitAddedDeadLetters();
    return d.hasLastAttempt();
  }

  private boolean admitCounted(InboundDelivery d, List<InboundDelivery> messages) {
    Call current = alone;
    Call call = current != null && current.message == d ? current : new Call(d);
    boolean isAlone = call == current;
    int ceiling = d.crashes().runsAlone() ? ALWAYS_ALONE : 1;
    if (isAlone && d.crashes().count() >= ALWAYS_ALONE) {
      ceiling = Integer.MAX_VALUE;
    }
    CrashCounter counter = session.raiseCrashCounter(d.received(), ceiling);
    int crashes = counter == null ? 0 : await(counter);
    boolean deadly = crashes < ceiling && crashes >= MAX_CRASHES;
    watch(call, counter, deadly);
    if (deadly) {
      d.decide(CRASHES);
      return false;
    }
    if (crashes >= ceiling) {
      logFirstCrash(d);
      for (InboundDelivery each : messages) {
        // The first crash is counted for a whole batch, and later ones for one message.
        CrashHistory known = each.crashes();
        int count = each == d ? crashes : known.count();
        each.setCrashes(new CrashHistory(count, known.runsAlone(), each == d || crashes == 1));
        boolean unused = each.decide(FailureDecision.POSTPONED);
      }
      return false;
    }
    return !d.channel().isLost();
  }

  private void logFirstCrash(InboundDelivery d) {
    if (logged.compareAndSet(false, true)) {
      LOG.warn(
          "Consumer '{}': a process crashed or was killed while it handled {}. To find out whether"
              + " a message causes that, such messages are handled one at a time: for about 10 s after one crash, and all of them after two",
          name,
          d.describe());
    }
  }

  /** If the broker cannot count, the consumer continues without counters. */
  private int await(CrashCounter counter) {
    try {
      return counter.earlierCrashes().get(BROKER_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      enabled = false;
    }
    var unused = counter.reset();
    return 0;
  }

  private void watch(Call call, @Nullable CrashCounter counter, boolean deadLettered) {
    state.lock();
    try {
      call.counter = counter;
      call.deadLettered = deadLettered;
      if (!calls.contains(call)) {
        calls.add(call);
      }
      endCalls(System.nanoTime());
    } finally {
      state.unlock();
    }
  }

  /** Resets the counters of the calls that are over, and all of them if the consumer stops. */
  public void endCalls(long now) {
    for (int i = calls.size() - 1; i >= 0; i--) {
      if (calls.get(i).isOver(now) || state.isStopped()) {
        end(calls.remove(i));
      }
    }
  }

  /** The next message waits for the reset, so that its crash does not count for this one. */
  private void end(Call call) {
    CompletableFuture<?> reset =
        call.counter == null ? CompletableFuture.completedFuture(null) : call.counter.reset();
    if (call == alone) {
      var unused =
          reset
              .copy()
              .orTimeout(BROKER_SECONDS, TimeUnit.SECONDS)
              .whenComplete(
                  (result, failure) -> {
                    alone = null;
                    TURN.release();
                  });
    }
  }
}
