package io.floatvalve.benchmarks.compare;

/**
 * What a service runs on.
 *
 * <p>The plain service has as many handler threads as Floatvalve, and on RabbitMQ a prefetch of
 * 250, or what fills its batches. It keeps an order by giving each key to one thread. If the order
 * matters or the database is down, it repeats a failed call every second. Otherwise, it returns the
 * message to the broker.
 */
enum Contender {
  RELEASE,
  THIS_CODE,
  PLAIN_CLIENT
}
