package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.DeadLetters;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import io.floatvalve.rabbitmq.internal.connection.ProvokedErrors;
import io.floatvalve.rabbitmq.internal.topology.Queues;
import java.io.IOException;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns if another reader hides dead letters. AMQP does not count unacknowledged messages, so each
 * reader declares an exclusive queue, which the next one finds locked. A reader also notices that
 * it receives fewer messages than the first one announced.
 */
final class OtherReaders {
  private static final Logger LOG = LoggerFactory.getLogger(OtherReaders.class);

  private final AmqpConnection connection;
  private final String queue;
  private final String marker;
  private final DeadLetters.Listener listener;
  private boolean declared;
  private long expected;
  private long received;

  OtherReaders(AmqpConnection connection, String queue, DeadLetters.Listener listener) {
    this.connection = connection;
    this.queue = queue;
    this.marker = queue + ".floatvalve-reader";
    this.listener = listener;
  }

  /** Does nothing without the permission to declare the marker. */
  void announce() throws IOException {
    if (AmqpLimits.shortStringError("queue", marker) != null) {
      return;
    }
    String error =
        connection.expectsLongErrors(marker) ? Queues.errorOfLookup(connection, marker) : "";
    if (!isLocked(error)) {
      error =
          connection.channelErrorOf(
              c -> c.queueDeclare(marker, false, true, false, Map.of("x-queue-type", "classic")));
      declared = error.isEmpty();
    }
    if (isLocked(error)) {
      listener.warning(
          "Another call is reading '%s', so this one can miss dead letters. Repeat it when the other has ended"
              .formatted(queue));
    }
  }

  /** The error for a locked queue is by far the longest that a marker can cause. */
  private static boolean isLocked(String error) {
    return error.contains("RESOURCE_LOCKED") || error.equals(ProvokedErrors.TOO_LONG);
  }

  /** Only the first number counts. */
  void expect(long messages) {
    if (expected == 0) {
      expected = messages;
    }
  }

  void received() {
    received++;
  }

  /** Must be called only at the end of the queue. */
  void warnIfAnyIsMissing() {
    if (received < expected) {
      listener.warning(
          "This call has seen only %s of the %s messages in '%s'. Another reader has received the others, or they have expired. Repeat the call"
              .formatted(received, expected, queue));
    }
  }

  void close() {
    try {
      if (declared && connection.isUsable()) {
        connection.onNewChannel(c -> c.queueDelete(marker));
      }
    } catch (IOException | ShutdownSignalException e) {
      LOG.debug("The marker of a reader stays until its connection ends", e);
    }
  }
}
