package io.floatvalve.benchmarks.flow;

import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * The messages of a case, and the settings that all its consumers share.
 *
 * @param batch the size of a batch, or how many messages a polling thread collects before it
 *     acknowledges any
 * @param rate the limit of each consumer in messages per second, or 0
 * @param bursts in how many parts the messages are published
 */
record Workload(List<Job> jobs, int handlers, int batch, int retryMillis, int rate, int bursts) {
  /** Returns a backlog for 16 handlers. */
  static Workload of(int messages, IntFunction<Job> job) {
    return new Workload(IntStream.range(0, messages).mapToObj(job).toList(), 16, 1, 1_000, 0, 1);
  }

  Workload withHandlers(int count, int batchSize) {
    return new Workload(jobs, count, batchSize, retryMillis, rate, bursts);
  }

  Workload withRetryMillis(int millis) {
    return new Workload(jobs, handlers, batch, millis, rate, bursts);
  }

  Workload withRate(int limit) {
    return new Workload(jobs, handlers, batch, retryMillis, limit, bursts);
  }

  Workload withBursts(int count) {
    return new Workload(jobs, handlers, batch, retryMillis, rate, count);
  }

  /** Returns the number of the first message of a burst, which is the end of the previous one. */
  int startOf(int burst) {
    return jobs.size() * burst / bursts;
  }

  /** Returns the number of timed messages in the first bursts. */
  int timedIn(int firstBursts) {
    return (int) jobs.stream().limit(startOf(firstBursts)).filter(Job::timed).count();
  }
}
