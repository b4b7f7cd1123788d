package io.floatvalve.simulation.broker;

/**
 * The settings of RabbitMQ that apply to all consumers of a {@link SimulatedBroker}.
 *
 * @param consumerTimeout in seconds
 * @param deliveryLimit how often a message may be requeued. The simulated broker only reports it to
 *     the consumers, and drops nothing
 * @param retryQueue false if the retries must wait in memory
 */
public record QueueRules(
    double consumerTimeout, int deliveryLimit, boolean singleActive, boolean retryQueue) {
  public static final double DEFAULT_TIMEOUT = 30 * 60;
  public static final int DEFAULT_LIMIT = 20;
  public static final int NO_LIMIT = Integer.MAX_VALUE;

  static final QueueRules USUAL = new QueueRules(DEFAULT_TIMEOUT, NO_LIMIT, false, true);

  /** Returns the number of deliveries at which a timeout makes a consumer pause. */
  public int nearLimit() {
    return deliveryLimit - deliveryLimit / 10;
  }
}
