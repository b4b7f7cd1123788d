package io.floatvalve.faults.load;

import java.time.Duration;
import java.util.List;
import java.util.Random;

/**
 * The settings of the queue, the publishers and the consumers of one {@link LoadEpisode}.
 *
 * @param publishers the number of publishers, each with its own thread
 * @param resend whether the publishers send unconfirmed messages again after a nack or a lost
 *     connection
 * @param maxInFlight the limit of unconfirmed messages for each publisher
 * @param concurrency how many handlers of each consumer can run at the same time
 * @param prefetch the prefetch count of each consumer, or 0 if the SDK adapts it
 * @param quorum whether the queue is a quorum queue (RabbitMQ only)
 * @param maxPauseMillis the longest time between two faults
 */
record EpisodeSettings(
    Order order,
    Api api,
    LastFailure lastFailure,
    int publishers,
    boolean resend,
    int maxInFlight,
    int consumers,
    int concurrency,
    int prefetch,
    int maxAttempts,
    List<Duration> retryDelays,
    boolean quorum,
    int maxPauseMillis) {
  /** The order in which the consumers handle messages. */
  enum Order {
    NONE,
    BY_KEY,
    TOTAL
  }

  /** The way in which the application receives messages from the SDK. */
  enum Api {
    BLOCKING,
    NON_BLOCKING,
    BATCH,
    PULL
  }

  /** What happens to a message whose last attempt has failed. */
  enum LastFailure {
    DEAD_LETTER,
    DISCARD,
    RETRY
  }

  /** The defaults of the SDK, but with short retry delays. */
  static final EpisodeSettings DEFAULTS =
      new EpisodeSettings(
          Order.NONE,
          Api.BLOCKING,
          LastFailure.DEAD_LETTER,
          1,
          false,
          10_000,
          1,
          16,
          0,
          4,
          List.of(Duration.ofMillis(200), Duration.ofMillis(500), Duration.ofSeconds(1)),
          false,
          1_500);

  private static final Duration LONGEST_DELAY = Duration.ofSeconds(1);

  static EpisodeSettings random(Random random) {
    Order order = pick(random, Order.NONE, Order.NONE, Order.BY_KEY, Order.TOTAL);
    Api api = pick(random, Api.values());
    return new EpisodeSettings(
        order,
        order == Order.TOTAL && api == Api.BATCH ? Api.BLOCKING : api,
        pick(
            random,
            LastFailure.DEAD_LETTER,
            LastFailure.DEAD_LETTER,
            LastFailure.DISCARD,
            LastFailure.RETRY),
        1 + random.nextInt(3),
        random.nextInt(3) == 0,
        pick(random, 1, 100, 10_000, 10_000),
        1 + random.nextInt(3),
        pick(random, 1, 4, 16, 16, 100),
        pick(random, 0, 0, 1, 10, 500),
        1 + random.nextInt(5),
        delays(random),
        random.nextBoolean(),
        pick(random, 500, 2_000, 5_000, 1_000_000));
  }

  @SafeVarargs
  private static <T> T pick(Random random, T... choices) {
    return choices[random.nextInt(choices.length)];
  }

  private static List<Duration> delays(Random random) {
    return random
        .longs(1L + random.nextInt(3), 0, LONGEST_DELAY.toMillis())
        .sorted()
        .mapToObj(Duration::ofMillis)
        .toList();
  }
}
