package io.floatvalve.benchmarks.flow;

import java.util.Random;

/** The kinds of work in the matrix. Each keeps the handlers busy for about three seconds. */
enum Work {
  EVEN,
  FEW_SLOW,
  ZIPF_KEYS,
  KEY_RUNS,
  SLOW_KEY,
  FAILING_KEY,
  RETRIES,
  BURSTS,
  MIXED_SIZES,
  RATE_LIMIT;

  /** The key that is slow or fails. Every tenth message has it. */
  static final int BAD_KEY = -1;

  /** The number of keys if they are evenly distributed. */
  static final int KEYS = 200;

  private static final int EVEN_MILLIS = 2_500;

  Workload workload(Handler handler, Random random) {
    return switch (handler) {
      case ORDERED -> workload(handler, random, 1, 1, 6);
      case BATCH, KEYED_BATCH -> workload(handler, random, 2, 20, 60);
      case PLAIN, ORDERED_BY, NON_BLOCKING, PULL -> workload(handler, random, 16, 1, 25);
    };
  }

  private Workload workload(Handler handler, Random random, int handlers, int batch, int millis) {
    int messages = EVEN_MILLIS / millis * handlers * batch;
    Workload workload =
        Workload.of(messages, i -> job(i, millis, handler, random)).withHandlers(handlers, batch);
    return switch (this) {
      case RETRIES -> workload.withRetryMillis(2 * millis);
      case BURSTS -> workload.withBursts(3);
      case RATE_LIMIT -> workload.withRate(messages * 1_000 / EVEN_MILLIS);
      default -> workload;
    };
  }

  private Job job(int number, int millis, Handler handler, Random random) {
    Job even = Job.of(number % KEYS, millis);
    return switch (this) {
      case EVEN, BURSTS -> even;
      case FEW_SLOW ->
          random.nextInt(100) == 0 ? Job.of(even.key(), Math.min(20 * millis, 250)) : even;
      case ZIPF_KEYS -> Job.of(ZipfKeys.next(random), millis);
      case KEY_RUNS -> Job.of(number / 25, millis);
      case SLOW_KEY -> number % 10 == 0 ? slowKey(millis, handler) : even;
      case FAILING_KEY -> number % 10 == 0 ? Job.of(BAD_KEY, millis).failingAlways() : even;
      case RETRIES -> random.nextInt(10) == 0 ? even.failingOnce() : even;
      case MIXED_SIZES -> even.withBytes(size(number));
      case RATE_LIMIT -> Job.of(even.key(), millis / 2);
    };
  }

  /** Without order by key, a very slow key would occupy all handlers, whatever the prefetch. */
  private static Job slowKey(int millis, Handler handler) {
    return handler.isKeyed()
        ? Job.of(BAD_KEY, 500).untimed()
        : Job.of(BAD_KEY, Math.min(4 * millis, 100));
  }

  private static int size(int number) {
    if (number % 200 == 100) {
      return 1_000_000;
    }
    if (number % 50 == 25) {
      return 100_000;
    }
    return number % 10 == 1 ? 10_000 : 100;
  }
}
