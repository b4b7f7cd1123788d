package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.AMQP;
import io.floatvalve.DeadLetters;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.management.QueuePolicies;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a replay of dead letters below the length limit of the destination queue. At that limit,
 * the broker would confirm each replayed message and silently drop the oldest one.
 *
 * <p>For example, a queue with {@code x-max-length} 1,000 and 900 messages takes 100 dead letters.
 * The replay then waits up to 30 seconds for the queue's consumers to make space. If they do not,
 * the remaining dead letters stay where they are. Used by one thread.
 */
final class QueueLengthLimit {
  private static final long NONE = Long.MAX_VALUE;
  private static final long POLL_MILLIS = 100;
  private static final Duration SLOW_ANSWER = Duration.ofMillis(250);
  private static final int MAX_TRIES = 5;

  /** A new queue has no statistics, and so no policy in the management API, for 5 seconds. */
  private static final Duration POLICY_WAIT = Duration.ofSeconds(8);

  private final AmqpConnection connection;
  private final String queue;
  private final long maxMessages;
  private final long maxBytes;
  private long length = -1; // with the unconfirmed messages; negative if it must be asked
  private long offered;
  private long offeredBytes;
  private boolean full;

  private QueueLengthLimit(
      AmqpConnection connection, String queue, long maxMessages, long maxBytes) {
    this.connection = connection;
    this.queue = queue;
    this.maxMessages = maxMessages;
    this.maxBytes = maxBytes;
  }

  static QueueLengthLimit of(
      AmqpConnection connection,
      String queue,
      QueueProperties properties,
      @Nullable QueuePolicies policies,
      DeadLetters.Listener listener) {
    if (policies != null && !awaitPolicy(policies, queue)) {
      listener.warning(
          "The management API does not name the policy of '%s', so the replay cannot stop at its length limit. Check managementUri and the user's tag"
              .formatted(queue));
    }
    return new QueueLengthLimit(
        connection,
        queue,
        limit("max-length", queue, properties.arguments(), policies),
        limit("max-length-bytes", queue, properties.arguments(), policies));
  }

  private static boolean awaitPolicy(QueuePolicies policies, String queue) {
    long deadline = System.nanoTime() + POLICY_WAIT.toNanos();
    while (!policies.isKnown(queue)) {
      if (System.nanoTime() - deadline > 0) {
        return false;
      }
      pause();
    }
    return true;
  }

  /** A queue that nacks messages when it is full needs no help. A policy can change that. */
  private static long limit(
      String key, String queue, Map<String, Object> arguments, @Nullable QueuePolicies policies) {
    boolean rejects = "reject-publish".equals(arguments.get("x-overflow"));
    long argument =
        !rejects && arguments.get("x-" + key) instanceof Number n ? n.longValue() : NONE;
    return Math.min(argument, policies == null ? NONE : policies.value(queue, key).orElse(NONE));
  }

  /**
   * Counts a replayed message, or returns why it does not fit. Waits while consumers may make
   * space.
   *
   * @param flush waits for the confirms of all earlier messages
   */
  @Nullable String reserve(int bytes, Runnable flush) throws IOException {
    if (maxMessages == NONE && maxBytes == NONE) {
      return null;
    }
    offered++;
    offeredBytes += bytes;
    if (!full && (length < 0 || !fits(bytes))) {
      if (length >= 0) {
        flush.run();
      }
      awaitSpace(bytes);
    }
    if (full || !fits(bytes)) {
      return "queue '%s' is at its limit of %s, and would drop older messages. Replay again when it is shorter"
          .formatted(queue, describeLimits());
    }
    length++;
    return null;
  }

  void forgetLength() {
    length = -1;
  }

  private void awaitSpace(int bytes) throws IOException {
    long deadline = System.nanoTime() + DeadLetterReader.TIMEOUT.toNanos();
    while (true) {
      AMQP.Queue.DeclareOk state = askForState();
      length = Integer.toUnsignedLong(state.getMessageCount());
      if (fits(bytes) || bytes > maxBytes) {
        return;
      }
      if (length == 0 || state.getConsumerCount() == 0 || System.nanoTime() - deadline > 0) {
        full = true;
        return;
      }
      pause();
    }
  }

  /** The broker answers with zeros if a quorum queue has not answered it in time. */
  private AMQP.Queue.DeclareOk askForState() throws IOException {
    for (int tries = 1; ; tries++) {
      long start = System.nanoTime();
      AMQP.Queue.DeclareOk state = connection.onNewChannel(c -> c.queueDeclarePassive(queue));
      boolean empty = state.getMessageCount() == 0 && state.getConsumerCount() == 0;
      if (!empty || System.nanoTime() - start < SLOW_ANSWER.toNanos() || tries == MAX_TRIES) {
        return state;
      }
    }
  }

  /** AMQP does not name the bytes of a queue. Its messages count like the average replayed one. */
  private boolean fits(int bytes) {
    return length < maxMessages && (double) offeredBytes / offered * length + bytes <= maxBytes;
  }

  private String describeLimits() {
    if (maxBytes == NONE) {
      return maxMessages + " messages";
    }
    return (maxMessages == NONE ? "" : maxMessages + " messages or ") + maxBytes + " bytes";
  }

  private static void pause() {
    try {
      Thread.sleep(POLL_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new BrokerException(Kind.CLOSED, "interrupted while waiting for the broker", e);
    }
  }
}
