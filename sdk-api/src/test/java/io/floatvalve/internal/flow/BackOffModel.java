package io.floatvalve.internal.flow;

import io.floatvalve.internal.flow.BackOffRule.Refusal;
import io.floatvalve.internal.flow.BackOffRule.Result;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;

/**
 * A queue, its retries, and consumers that follow the {@link BackOffRule}, in simulated time. The
 * retry delays and the number of attempts are the defaults.
 */
final class BackOffModel {
  static final long MS = 1_000_000;
  static final long SECOND = 1_000 * MS;
  private static final long[] DELAYS = {SECOND, 10 * SECOND, 60 * SECOND, 300 * SECOND};

  record Answer(Result result, long nanos, long retryAfter) {
    static final Answer DONE = new Answer(Result.SUCCEEDED, 20 * MS, 0);
    static final Answer REFUSED = new Answer(Result.REFUSED, MS, 0);
    static final Answer WITHOUT_A_CALL = new Answer(Result.SUCCEEDED, MS / 10, 0);
  }

  interface Service {
    Answer call(int instance, int message);
  }

  private record Event(long nanos, long order, Runnable action) {}

  static final class Job implements BackOffRule.Member {
    int number;
    int attempts;
    boolean blamed;
    Result result;
    Refusal refusal;

    @Override
    public Result result() {
      return result;
    }

    @Override
    public int attempt() {
      return attempts + 1;
    }

    @Override
    public Refusal refusal() {
      return refusal;
    }

    @Override
    public void refused(Refusal refusal, boolean blamed) {
      this.refusal = refusal;
      this.blamed = blamed;
    }
  }

  final Random random;
  final List<BackOffRule> instances = new ArrayList<>();
  final List<Integer> handled = new ArrayList<>();
  final List<Integer> dead = new ArrayList<>();
  Service service = (instance, message) -> Answer.DONE;

  long refusedDelay = DELAYS[0];
  long now;
  long lastHandled;
  int refusals;
  int accepted; // the running calls that will succeed

  private final PriorityQueue<Event> events =
      new PriorityQueue<>(Comparator.comparingLong(Event::nanos).thenComparingLong(Event::order));
  private final Queue<Job> source = new ArrayDeque<>();
  private final Queue<Job> retries = new ArrayDeque<>();
  private final int[] running;
  private long order;
  private int published;
  private boolean retryNext;

  BackOffModel(long seed, int processes, int concurrency) {
    random = new Random(seed);
    running = new int[processes];
    for (int i = 0; i < processes; i++) {
      instances.add(new BackOffRule(concurrency, random, 0));
    }
    tick();
  }

  private void tick() {
    instances.forEach(each -> each.tick(now));
    after(50 * MS, this::tick);
  }

  void publish(int messages, long interval) {
    int first = published;
    published += messages;
    after(0, () -> arrive(first, first + messages, interval));
  }

  /** Schedules one arrival at a time, because a long queue of events is slow. */
  private void arrive(int number, int end, long interval) {
    Job job = new Job();
    job.number = number;
    source.add(job);
    if (number + 1 < end) {
      after(interval, () -> arrive(number + 1, end, interval));
    }
  }

  private void after(long nanos, Runnable action) {
    events.add(new Event(now + nanos, order++, action));
  }

  /** Ends early when all messages are handled or dead letters. */
  void run(long nanos) {
    long end = now + nanos;
    while (events.element().nanos <= end && handled.size() + dead.size() < published) {
      Event next = events.remove();
      now = next.nanos;
      next.action.run();
      for (int i = 0; i < running.length; i++) {
        startCalls((int) ((i + order) % running.length));
      }
    }
  }

  /** Returns the share of the calls that were refused. */
  double refusedShare() {
    return refusals / (double) (refusals + handled.size());
  }

  /** Returns the messages that were handled in a second. */
  double rate() {
    return handled.size() * (double) SECOND / now;
  }

  private void startCalls(int instance) {
    BackOffRule rule = instances.get(instance);
    while (rule.pauseLeft(now) == 0 && running[instance] < rule.limit()) {
      retryNext = !retryNext;
      Job job = (source.isEmpty() || (retryNext && !retries.isEmpty()) ? retries : source).poll();
      if (job == null) {
        return;
      }
      call(instance, job);
    }
  }

  private void call(int instance, Job job) {
    BackOffRule rule = instances.get(instance);
    Answer answer = service.call(instance, job.number);
    int succeeds = answer.result == Result.SUCCEEDED ? 1 : 0;
    long started = now;
    running[instance]++;
    accepted += succeeds;
    rule.callStarted(now);
    after(
        (long) (answer.nanos * random.nextDouble(0.9, 1.1)),
        () -> {
          running[instance]--;
          accepted -= succeeds;
          job.result = answer.result;
          rule.callEnded(started, now);
          rule.pause(answer.retryAfter, now);
          rule.judge(List.of(job), started, now);
          if (rule.pauseLeft(now) > 0) {
            after(rule.pauseLeft(now), () -> {});
          }
          settle(job);
        });
  }

  private void settle(Job job) {
    if (job.result == Result.SUCCEEDED) {
      handled.add(job.number);
      lastHandled = now;
      return;
    }
    refusals++;
    if (job.blamed && ++job.attempts > DELAYS.length) {
      dead.add(job.number);
    } else {
      after(job.blamed ? DELAYS[job.attempts - 1] : refusedDelay, () -> retries.add(job));
    }
  }
}
