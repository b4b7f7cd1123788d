package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import io.floatvalve.Outages;
import io.floatvalve.PullConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.PlainPulsar;
import io.floatvalve.benchmarks.library.Usage;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The runs that consume a backlog with a handler that only counts. */
final class Reading {
  private static final int BATCH = 100;

  private interface Start<T> {
    void consume(ConsumerBuilder<T> builder, Progress progress) throws Exception;
  }

  private Reading() {}

  static Progress plain(Trial trial, Usage usage) throws Exception {
    Library plain = trial.plain(usage);
    Progress progress = trial.progress();
    plain.consume(trial.queue, progress);
    return progress;
  }

  static Progress start(Trial trial) throws Exception {
    return measure(trial, Reading::count);
  }

  /** No limit is ever reached, so the run shows what checking them costs. */
  static Progress guarded(Trial trial) throws Exception {
    return measure(
        trial,
        (builder, progress) ->
            count(
                builder
                    .handlerTimeout(Trial.LIMIT)
                    .backOffOn(Outages.database())
                    .rateLimit(RateLimit.messagesPerSecond(10_000_000)),
                progress));
  }

  static Progress onAnotherThread(Trial trial) throws Exception {
    Executor other = anotherThread(trial);
    return measure(
        trial,
        (builder, progress) ->
            builder.startNonBlocking(
                delivery -> CompletableFuture.runAsync(() -> progress.countMessage(), other)));
  }

  static Progress plainOnAnotherThread(Trial trial) throws Exception {
    PlainPulsar plain = (PlainPulsar) trial.plain(new Usage().acknowledgeSooner());
    Progress progress = trial.progress();
    plain.consumeWithoutBlocking(trial.queue, progress, anotherThread(trial));
    return progress;
  }

  private static Executor anotherThread(Trial trial) {
    ExecutorService other = Executors.newSingleThreadExecutor();
    trial.closeLater(other::shutdown);
    return other;
  }

  static Progress batches(Trial trial) throws Exception {
    return measure(
        trial,
        (builder, progress) ->
            builder.startBatch(
                BATCH,
                Duration.ofMillis(5),
                batch -> batch.forEach(delivery -> progress.countMessage())));
  }

  static Progress pull(Trial trial) throws Exception {
    return measure(
        trial,
        (builder, progress) -> {
          PullConsumer<byte[]> consumer = builder.pull();
          for (int i = 0; i < trial.messages; i++) {
            Objects.requireNonNull(consumer.poll(Trial.LIMIT), "A message is missing").ack();
            progress.countMessage();
          }
        });
  }

  static Progress orderedByKey(Trial trial) throws Exception {
    return measure(trial, (builder, progress) -> count(builder.orderedBy(Message::key), progress));
  }

  /** A queue with a single active consumer needs the concurrency to be named. */
  static Progress inAnyOrder(Trial trial) throws Exception {
    return measure(
        trial,
        (builder, progress) -> count(builder.concurrency(Consuming.UNORDERED.handlers), progress));
  }

  static Progress observed(Trial trial) throws Exception {
    return measure(trial, trial.consumer(trial.connectObserved(), Codec.bytes()), Reading::count);
  }

  private static <T> void count(ConsumerBuilder<T> builder, Progress progress) {
    builder.start(
        delivery -> {
          Objects.requireNonNull(delivery.value());
          progress.countMessage();
        });
  }

  private static Progress measure(Trial trial, Start<byte[]> start) throws Exception {
    return measure(trial, trial.consumer(trial.connect(), Codec.bytes()), start);
  }

  private static <T> Progress measure(Trial trial, ConsumerBuilder<T> builder, Start<T> start)
      throws Exception {
    Progress progress = trial.progress();
    start.consume(builder, progress);
    progress.awaitAllMessages();
    return progress;
  }
}
