package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.DeadLetter;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.deadletter.ConfirmedBatch.Copy;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a dead-letter queue.
 *
 * <p>In a classic queue, the messages that stay are requeued at the end of the reading. A quorum
 * queue would count that against its delivery limit, which a policy can set invisibly. So there
 * they are copied to the end of the queue and acknowledged. Once one has moved, all must, to
 * restore their order.
 */
public final class DeadLetterQueueReader implements DeadLetterReader {
  private static final Logger LOG = LoggerFactory.getLogger(DeadLetterQueueReader.class);

  /**
   * With 32 open commands, a channel buffers acknowledgements for a quorum queue, and can lose them
   * when it closes.
   */
  private static final int BATCH_SIZE = 25;

  private static final int BATCH_BYTES = 8 << 20;

  private final String id = UUID.randomUUID().toString();
  private final AmqpConnection connection;
  private final String queue;
  private final Listener listener;
  private final boolean countsDeliveries;
  private final Channel channel;
  private final List<StoredDeadLetter> batch = new ArrayList<>();
  private final List<Copy> replays = new ArrayList<>();
  private final Map<String, Boolean> streams = new HashMap<>();
  private long remaining = Long.MAX_VALUE; // until the first message tells the number
  private boolean reordered;
  private boolean failed;

  private DeadLetterQueueReader(AmqpConnection connection, String queue, Listener listener)
      throws IOException {
    this.connection = connection;
    this.queue = queue;
    this.listener = listener;
    // The count in this answer is of no use: it is 0 if a quorum queue answers slowly.
    connection.onNewChannel(c -> c.queueDeclarePassive(queue));
    QueueType type = QueueType.of(connection, queue);
    if (type == QueueType.STREAM) {
      throw new BrokerException(Kind.INVALID, "it is a stream. Read it with a consumer", null);
    }
    countsDeliveries = type != QueueType.CLASSIC;
    if (countsDeliveries) {
      // No queue receives this message. It reveals an alarm or a missing permission before any
      // delivery counts.
      ConfirmedBatch.send(connection, List.of(new Copy(0, "", new BasicProperties(), new byte[0])));
    }
    channel = connection.newChannel();
  }

  public static DeadLetterReader open(
      SharedConnection connection, String queue, Listener listener) {
    try {
      return new DeadLetterQueueReader(connection.get(TIMEOUT), queue, listener);
    } catch (IOException | ShutdownSignalException | BrokerException e) {
      throw failure(queue, e);
    }
  }

  @Override
  public @Nullable DeadLetter next() {
    try {
      StoredDeadLetter letter = receive();
      return letter == null ? null : letter.describe();
    } catch (IOException | ShutdownSignalException | BrokerException e) {
      failed = true;
      throw failure(queue, e);
    }
  }

  private @Nullable StoredDeadLetter receive() throws IOException {
    if (batch.size() >= BATCH_SIZE
        || batch.stream().mapToLong(each -> each.body().length).sum() >= BATCH_BYTES) {
      settleBatch();
    }
    while (remaining > 0) {
      GetResponse response = channel.basicGet(queue, false);
      StoredDeadLetter letter = response == null ? null : new StoredDeadLetter(response);
      if (letter != null && !letter.wasMovedBy(id)) {
        remaining = Math.min(remaining - 1, letter.messagesBehind());
        batch.add(letter);
        return letter;
      }
      // Only a message with a priority can come again before the older ones.
      if (letter == null || !letter.hasPriority()) {
        remaining = 0;
      }
    }
    return null;
  }

  @Override
  public void replay(String origin) {
    String refusal = refusal(origin);
    if (refusal != null) {
      listener.refused(refusal);
      return;
    }
    StoredDeadLetter letter = batch.get(batch.size() - 1);
    replays.add(new Copy(letter.tag(), origin, letter.forReplay(origin, id), letter.body()));
  }

  private @Nullable String refusal(String origin) {
    if (origin.isEmpty() || origin.equals(queue)) {
      return "the origin must be another queue, was '" + origin + "'";
    }
    String invalid = AmqpLimits.shortStringRefusal("the origin", origin);
    return invalid == null && streams.computeIfAbsent(origin, this::isStream)
        ? "'" + origin + "' is a stream, so all its consumers would receive the message again"
        : invalid;
  }

  private boolean isStream(String origin) {
    try {
      return QueueType.of(connection, origin) == QueueType.STREAM;
    } catch (IOException | ShutdownSignalException e) {
      throw failure(queue, e);
    }
  }

  private void settleBatch() throws IOException {
    Map<Long, String> refusals = move(replays);
    for (Copy copy : replays) {
      String refusal = refusals.get(copy.deliveryTag());
      if (refusal == null) {
        listener.replayed();
      } else {
        listener.refused(refusal);
      }
    }
    replays.clear();
    if (countsDeliveries && !batch.isEmpty()) {
      moveBatchToEnd();
    }
    batch.clear();
  }

  /** A refused message is requeued to the front, where the next reader moves it first. */
  private void moveBatchToEnd() throws IOException {
    reordered = true;
    Map<Long, String> refusals =
        move(
            batch.stream()
                .map(each -> new Copy(each.tag(), queue, each.forMoveToEnd(id), each.body()))
                .toList());
    if (!refusals.isEmpty()) {
      LOG.warn(
          "{} dead letters are requeued, which counts as a delivery: {}",
          refusals.size(),
          BrokerErrors.printable(refusals.values().iterator().next()));
    }
  }

  /**
   * Acknowledges the messages whose copies the broker has confirmed, and removes them from the
   * batch.
   */
  private Map<Long, String> move(List<Copy> copies) throws IOException {
    Map<Long, String> refusals = ConfirmedBatch.send(connection, copies);
    for (Copy copy : copies) {
      if (!refusals.containsKey(copy.deliveryTag())) {
        channel.basicAck(copy.deliveryTag(), false);
        batch.removeIf(each -> each.tag() == copy.deliveryTag());
      }
    }
    return refusals;
  }

  @Override
  public void close() {
    boolean interrupted = Thread.interrupted();
    try {
      if (!failed) {
        settleBatch();
        while (reordered && remaining > 0 && !interrupted) {
          receive();
          interrupted = Thread.interrupted();
        }
        settleBatch();
        channel.close();
      }
    } catch (IOException | TimeoutException | ShutdownSignalException | BrokerException e) {
      throw failure(queue, e);
    } finally {
      AmqpConnection.abort(channel);
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private static BrokerException failure(String queue, Exception cause) {
    Kind kind =
        cause instanceof BrokerException known ? known.kind() : BrokerErrors.openFailureKind(cause);
    String detail =
        cause instanceof BrokerException
            ? String.valueOf(cause.getMessage())
            : BrokerErrors.detail(cause);
    String remedy =
        detail.contains("refused for user")
            ? ". Grant the permissions read on the queue and write on amq.default"
            : "";
    return new BrokerException(
        kind, "cannot read the dead letters in '" + queue + "': " + detail + remedy, cause);
  }
}
