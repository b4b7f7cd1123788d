package io.floatvalve.rabbitmq.internal.deadletter;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader.Request;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import java.io.IOException;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/**
 * Stops the dead-letter tools from reading a queue of ordinary messages by mistake, because reading
 * it would change their order. A queue passes if its name looks like that of a dead-letter queue,
 * if its first message has failed in another queue, or if reading it does no harm.
 */
final class LiveQueueCheck {
  private static final Pattern USUAL_NAME =
      Pattern.compile("(?is)(.*[^a-z])?(dead|dlq|dead.?letters?)");

  private static final int MAX_QUESTIONS = 40;
  private static final long PAUSE_NANOS = 50_000_000;

  private final Request request;
  private int consumers;
  private final boolean isQuorumQueue;
  private final boolean trusted;

  LiveQueueCheck(Request request, int consumers, boolean isQuorumQueue) {
    this.request = request;
    this.consumers = consumers;
    this.isQuorumQueue = isQuorumQueue;
    this.trusted = request.anyQueue() || USUAL_NAME.matcher(request.name()).matches();
  }

  /**
   * A quorum queue counts a reader as a consumer until it has stored that reader's
   * acknowledgements. So this method waits up to 2 seconds for consumers to vanish. Must be called
   * before reading.
   */
  void awaitEarlierReaders(AmqpConnection connection) throws IOException {
    for (int i = 0; i < MAX_QUESTIONS && consumers > 0 && isQuorumQueue && !trusted; i++) {
      LockSupport.parkNanos(PAUSE_NANOS);
      consumers =
          connection.onSpareChannel(c -> c.queueDeclarePassive(request.name())).getConsumerCount();
    }
  }

  /** The first message decides, because a dead-letter queue can have any name, and consumers. */
  void requireDeadLetter(StoredDeadLetter first) {
    // A live queue can receive its messages from a queue in which they wait for their TTL.
    boolean mayBeDelayed = consumers > 0 && first.hasOnlyExpired();
    if (trusted || (first.failedOutside(request.name()) && !mayBeDelayed)) {
      return;
    }
    if (consumers > 0) {
      throw notADeadLetterQueue(
          "it has consumers, and reading it would change the order of their messages");
    }
    if (isQuorumQueue && !request.unmarked()) {
      throw notADeadLetterQueue("reading a quorum queue publishes each message again");
    }
  }

  private static BrokerException notADeadLetterQueue(String why) {
    return new BrokerException(
        Kind.INVALID,
        "its first message is no dead letter, and "
            + why
            + ". Check the name, or allow it with --any-queue (anyQueue() in Java)",
        null);
  }
}
