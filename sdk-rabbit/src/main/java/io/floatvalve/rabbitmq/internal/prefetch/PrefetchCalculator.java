package io.floatvalve.rabbitmq.internal.prefetch;

/**
 * The formulas that turn the number of messages that should wait for a handler, which the engine
 * chooses, into RabbitMQ's prefetch count. That count includes all unacknowledged messages, so it
 * must also cover those in handlers and those whose acknowledgements are not sent yet.
 *
 * <p>The prefetch is {@code waiting + handlers}, plus a fifth of that for one batch of
 * acknowledgements. For example, 84 waiting messages and 16 handlers give a prefetch of 120, and
 * batches of 20. A batch has at most {@code 4 * handlers} acknowledgements; this maximum is kept
 * between 32 and 256.
 *
 * <p>Further formulas estimate the size of the largest messages, and choose a first prefetch for
 * queues on which it is hard to change later.
 */
final class PrefetchCalculator {
  /**
   * The largest prefetch that AMQP supports. A prefetch of 0 is never used, because it means "no
   * limit".
   */
  static final int MAX_PREFETCH = 0xFFFF;

  /** The assumed size of a message before the first one has arrived. */
  static final double ASSUMED_BYTES = 1 << 20;

  private static final int PREFETCH_PER_BATCH = 5;
  private static final int MIN_BATCH_LIMIT = 32;
  private static final int MAX_BATCH_LIMIT = 256;

  private PrefetchCalculator() {}

  /**
   * Returns the prefetch for a consumer. It includes the waiting messages, one message for each
   * handler, and some messages whose acknowledgements are not sent yet.
   *
   * @param waiting how many messages may wait for a handler
   * @param handlers how many handlers can run at the same time
   */
  static int prefetch(int waiting, int handlers) {
    int messages = waiting + handlers;
    return Math.min(
        MAX_PREFETCH, messages + limitAckBatch(messages / PREFETCH_PER_BATCH, handlers));
  }

  /**
   * Returns how many acknowledgements may be sent together. The result is well below the prefetch,
   * so that the broker can continue to send messages.
   */
  static int ackBatch(int prefetch, int handlers) {
    return limitAckBatch(prefetch / (PREFETCH_PER_BATCH + 1), handlers);
  }

  private static int limitAckBatch(int wanted, int handlers) {
    int limit = Math.max(MIN_BATCH_LIMIT, Math.min(MAX_BATCH_LIMIT, 4 * handlers));
    return Math.max(1, Math.min(limit, wanted));
  }

  /**
   * Returns how many messages may wait for a handler if the prefetch is hard to change later: four
   * for each handler, but at least 64. More would risk the memory, because the size of the messages
   * is not known yet.
   *
   * @param waiting the lowest result
   * @param maxWaiting the highest result, unless {@code waiting} is higher
   */
  static int fixedWaiting(int waiting, int maxWaiting, int handlers) {
    return Math.max(waiting, Math.min(maxWaiting, Math.max(64, 4 * handlers)));
  }

  /**
   * Returns a new estimate of the size of the largest messages. Larger messages raise the estimate
   * quickly, but a single one does not decide it. Smaller messages lower it slowly.
   *
   * @param peak the previous estimate in bytes
   * @param size the size of the latest message in bytes
   */
  static double updatePeakBytes(double peak, int size) {
    return peak + (size - peak) * (size > peak ? 0.125 : 0.02);
  }
}
