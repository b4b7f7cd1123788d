package io.floatvalve.internal.spi;

import java.time.Duration;

/**
 * The internal timeouts of the engine. Only {@code consumerClose} follows a setting of the
 * application. The others are not constants, so that tests can change them.
 *
 * @param startup how long the application waits for a new publisher, consumer or declaration. After
 *     that, it continues in the background, where a rejection is no longer thrown
 * @param open the limit for one attempt to open a channel. On Pulsar, also how long a retry or a
 *     dead letter waits for a connection
 * @param consumerClose how long {@code close} of one consumer waits for its handlers
 * @param channelClose how long the engine waits for the broker when it closes a consumer's channel
 *     for a reason of its own
 * @param handlerWarning the time after which a running handler is reported as slow. It is far below
 *     RabbitMQ's default {@code consumer_timeout}
 * @param stallWarning the time without progress after which a stall is reported; zero for never
 */
public record Timeouts(
    Duration startup,
    Duration open,
    Duration consumerClose,
    Duration channelClose,
    Duration handlerWarning,
    Duration stallWarning) {
  public static final Timeouts DEFAULTS =
      new Timeouts(
          Duration.ofSeconds(5),
          Duration.ofSeconds(10),
          Duration.ofSeconds(25),
          Duration.ofSeconds(30),
          Duration.ofSeconds(30),
          Duration.ofSeconds(30));

  public Timeouts withStartup(Duration time) {
    return new Timeouts(time, open, consumerClose, channelClose, handlerWarning, stallWarning);
  }

  public Timeouts withOpen(Duration time) {
    return new Timeouts(startup, time, consumerClose, channelClose, handlerWarning, stallWarning);
  }

  public Timeouts withConsumerClose(Duration time) {
    return new Timeouts(startup, open, time, channelClose, handlerWarning, stallWarning);
  }

  public Timeouts withHandlerWarning(Duration time) {
    return new Timeouts(startup, open, consumerClose, channelClose, time, stallWarning);
  }

  public Timeouts withStallWarning(Duration time) {
    return new Timeouts(startup, open, consumerClose, channelClose, handlerWarning, time);
  }
}
