package io.floatvalve.cli.internal.latency;

import com.sun.management.OperatingSystemMXBean;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.common.Progress;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.HdrHistogram.Histogram;

/**
 * Publishes messages at fixed rates and measures their latencies. The latency of a message starts
 * at its planned send time, so it includes delays of the publisher.
 *
 * <p>Messages that are still missing after {@code --drain} count with the time that they have
 * waited, and higher rates are left out.
 */
final class LatencyRun {
  private static final long SECOND = 1_000_000_000;

  private final OperatingSystemMXBean system =
      ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
  private final TemporaryDestination destination;
  private final Publisher<byte[]> publisher;
  private final MessageConsumer consumer;
  private final ProblemEvents problems;
  private final Progress progress;
  private final int bytes;
  private final long drainNanos;
  private volatile Schedule current = new Schedule(1, 0, 0);

  LatencyRun(
      TemporaryDestination destination,
      ProblemEvents problems,
      Progress progress,
      int bytes,
      Duration drain) {
    this.destination = destination;
    this.problems = problems;
    this.progress = progress;
    this.bytes = bytes;
    drainNanos = drain.toNanos();
    consumer =
        destination.consume(delivery -> current.handled(delivery.value(), System.nanoTime()));
    publisher = destination.publisher();
  }

  /** Publishes without measuring. Throws if the broker does not store the first message. */
  void warmUp(int rate, int seconds) throws InterruptedException {
    progress.show("Warming up");
    publisher.publish(new byte[bytes]);
    Schedule schedule = new Schedule(rate, seconds, System.nanoTime());
    current = schedule;
    publish(schedule, schedule.dueTime(schedule.planned()));
    drain(schedule, System.nanoTime() + drainNanos);
  }

  LatencyResult measure(int rate, int seconds, Path log)
      throws IOException, InterruptedException, ExecutionException {
    try (IntervalWriter writer = new IntervalWriter(log, publisher, consumer)) {
      system.getCpuLoad(); // The next call returns the load since this one.
      Schedule schedule = new Schedule(rate, seconds, System.nanoTime());
      FutureTask<?> sending = start(schedule);
      for (long second = 1; !endsBefore(sending, schedule.dueTime(0) + second * SECOND); second++) {
        Histogram interval = schedule.nextInterval();
        writer.write(interval);
        problems.check(destination.health());
        progress.show(
            String.format(
                Locale.ROOT, "%,d/s, %d of %d s: %s", rate, second, seconds, describe(interval)));
        if (second * SECOND >= seconds * SECOND + drainNanos) {
          break;
        }
      }
      Schedule.Counts counts = schedule.end(System.nanoTime());
      writer.write(schedule.nextInterval());
      LatencyResult result =
          new LatencyResult(
              rate, counts, writer.recording(), problems.remove(), system.getCpuLoad());
      sending.cancel(true); // The thread may wait for space in the send queue.
      return result;
    } finally {
      progress.clear();
    }
  }

  private static String describe(Histogram interval) {
    return interval.getTotalCount() == 0
        ? "nothing handled"
        : String.format(
            Locale.ROOT,
            "%,d handled, p50 %s ms, p99 %s ms",
            interval.getTotalCount(),
            Html.millis(interval.getValueAtPercentile(50) / 1e6),
            Html.millis(interval.getValueAtPercentile(99) / 1e6));
  }

  private FutureTask<?> start(Schedule schedule) {
    current = schedule;
    long deadline = schedule.dueTime(schedule.planned()) + drainNanos;
    FutureTask<?> sending =
        new FutureTask<>(
            () -> {
              publish(schedule, deadline);
              drain(schedule, deadline);
              return schedule;
            });
    Thread thread = new Thread(sending, "floatvalve-latency");
    thread.setDaemon(true);
    thread.start();
    return sending;
  }

  private static boolean endsBefore(FutureTask<?> task, long time)
      throws InterruptedException, ExecutionException {
    try {
      task.get(time - System.nanoTime(), TimeUnit.NANOSECONDS);
      return true;
    } catch (TimeoutException e) {
      return false;
    }
  }

  private void publish(Schedule schedule, long deadline) {
    Consumer<PublishOutcome> count =
        outcome ->
            schedule.countOutcome(
                outcome.kind() == PublishOutcome.Kind.CONFIRMED, System.nanoTime());
    for (int i = 0; i < schedule.planned() && System.nanoTime() - deadline < 0; i++) {
      long due = schedule.dueTime(i);
      while (due - System.nanoTime() > 0) {
        LockSupport.parkNanos(due - System.nanoTime());
      }
      var unused =
          publisher.publishAsync(Message.of(schedule.send(i, bytes)), due).thenAccept(count);
    }
  }

  private static void drain(Schedule schedule, long deadline) throws InterruptedException {
    while (schedule.hasMessagesInFlight() && System.nanoTime() - deadline < 0) {
      Thread.sleep(5);
    }
  }
}
