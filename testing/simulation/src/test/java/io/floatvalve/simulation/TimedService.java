package io.floatvalve.simulation;

import static io.floatvalve.simulation.broker.QueueRules.NO_LIMIT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.PullConsumer;
import io.floatvalve.simulation.broker.QueueRules;
import io.floatvalve.simulation.broker.SimulatedBroker;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** A service whose good and failing calls each take a fixed time. It records its calls. */
final class TimedService {
  static final String QUEUE = "q";
  static final String DEAD_LETTERS = "dead";
  static final int BATCH_SIZE = 5;
  static final double BATCH_WAIT = 0.1;

  enum Handler {
    BLOCKING,
    NON_BLOCKING,
    BATCH
  }

  /** A message, and what has happened to it. */
  static final class Job {
    final int number;
    final int key;
    final double stored = Time.now();
    double started = Double.NaN;
    boolean handled;
    int attempt;

    private Job(int number, int key) {
      this.number = number;
      this.key = key;
    }

    /** Returns how long it has waited for its first call, or is waiting. */
    double delay() {
      return (Double.isNaN(started) ? Time.now() : started) - stored;
    }
  }

  final List<Job> jobs = new ArrayList<>();

  /** Decides at the start of a call whether it fails. */
  Predicate<Job> fails = job -> false;

  Consumer<Job> onStart = job -> {};
  Consumer<Job> onSuccess = job -> {};
  int calls;
  double secondsInRetries;

  private final SimulatedBroker broker;
  private final double goodSeconds;
  private final double failingSeconds;

  TimedService(SimulatedBroker broker, double goodSeconds, double failingSeconds) {
    this.broker = broker;
    this.goodSeconds = goodSeconds;
    this.failingSeconds = failingSeconds;
  }

  /** A consumer timeout would turn all retries in memory into first attempts, so none is due. */
  static QueueRules rules(boolean singleActive, boolean retriesInMemory) {
    return new QueueRules(7 * 24 * 3_600, NO_LIMIT, singleActive, !retriesInMemory);
  }

  Job publish(int key) {
    Job job = new Job(jobs.size(), key);
    jobs.add(job);
    byte[] number = String.valueOf(job.number).getBytes(UTF_8);
    broker.store(QUEUE, Message.builder(number).key("k" + key).build());
    return job;
  }

  List<Job> deadLetters() {
    return broker.messages(DEAD_LETTERS).stream().map(this::jobOf).toList();
  }

  private Job jobOf(Message message) {
    return jobs.get(Integer.parseInt(new String(message.payload(), UTF_8)));
  }

  /** Starts a consumer, whose failing calls throw {@link RejectedExecutionException}. */
  void start(ConsumerBuilder<byte[]> builder, Handler handler) {
    var unused =
        switch (handler) {
          case BLOCKING -> builder.start(each -> call(List.of(each)));
          case NON_BLOCKING -> builder.startNonBlocking(each -> callAsync(List.of(each)));
          case BATCH -> builder.startBatch(BATCH_SIZE, Time.seconds(BATCH_WAIT), this::call);
        };
  }

  void startBatches(ConsumerBuilder<byte[]> builder, int size) {
    var unused = builder.startBatch(size, Time.seconds(BATCH_WAIT), this::call);
  }

  /** Handles the messages of a pull consumer one after the other. */
  void pollUntil(PullConsumer<byte[]> source, double end) {
    while (Time.now() < end) {
      try {
        Delivery<byte[]> next = source.poll(Time.seconds(1));
        if (next != null) {
          callAndSettle(next);
        }
      } catch (InterruptedException e) {
        throw new AssertionError(e);
      }
    }
  }

  private void callAndSettle(Delivery<?> delivery) {
    try {
      call(List.of(delivery));
      delivery.ack();
    } catch (RejectedExecutionException e) {
      delivery.retry();
    }
  }

  private void call(List<? extends Delivery<?>> batch) {
    boolean failing = begin(batch);
    Time.sleep(seconds(failing));
    end(batch, failing);
  }

  private CompletableFuture<?> callAsync(List<? extends Delivery<?>> batch) {
    boolean failing = begin(batch);
    long nanos = Time.seconds(seconds(failing)).toNanos();
    return CompletableFuture.runAsync(
        () -> end(batch, failing),
        CompletableFuture.delayedExecutor(nanos, NANOSECONDS, Runnable::run));
  }

  private double seconds(boolean failing) {
    return failing ? failingSeconds : goodSeconds;
  }

  /** Returns whether the call will fail. */
  private boolean begin(List<? extends Delivery<?>> batch) {
    boolean failing = false;
    boolean retry = false;
    for (Delivery<?> each : batch) {
      Job job = jobOf(each.message());
      job.attempt = each.attempt();
      failing |= fails.test(job);
      if (Double.isNaN(job.started)) {
        job.started = Time.now();
        onStart.accept(job);
      } else {
        retry = true;
      }
    }
    calls++;
    secondsInRetries += retry ? seconds(failing) : 0;
    return failing;
  }

  private void end(List<? extends Delivery<?>> batch, boolean failing) {
    if (failing) {
      throw new RejectedExecutionException();
    }
    for (Delivery<?> each : batch) {
      Job job = jobOf(each.message());
      job.handled = true;
      onSuccess.accept(job);
    }
  }
}
