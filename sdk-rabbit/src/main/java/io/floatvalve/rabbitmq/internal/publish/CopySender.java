package io.floatvalve.rabbitmq.internal.publish;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.ReceiveLink.CopyListener;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.connection.WriteBuffer;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Publishes copies of failed messages to the retry queue or as dead letters, and waits for their
 * confirms. Uses a separate connection, so that a blocked publisher does not delay the copies.
 * Thread-safe.
 *
 * <p>There is no timeout for confirms. A blocked connection delivers its messages later, so sending
 * a copy again after a timeout would create a duplicate.
 */
public final class CopySender {
  private static final long IDLE_MILLIS = 5_000;

  /**
   * After a quorum queue of RabbitMQ 3 was full, it can continue to nack all messages of a channel
   * (rabbitmq-server issue 12206). So a channel is replaced when this time has passed since its
   * first nack.
   */
  private static final long MAX_NACKED_NANOS = 1_000_000_000;

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);

  /** Creates a retry queue or dead-letter queue again after somebody has deleted it. */
  public interface QueueCreator {
    void create(AmqpConnection connection, String queue) throws IOException;
  }

  private final SharedConnection connections;
  private final QueueCreator queues;

  // This lock guards all of the following fields.
  private final Object lock = new Object();
  private final ArrayDeque<PendingCopy> queue = new ArrayDeque<>();

  /** Whether the thread that sends copies is running. */
  private boolean running;

  private boolean closed;
  private @Nullable CopyChannel copyChannel;

  /** Creates a sender that opens a channel when the first copy is sent. */
  public CopySender(SharedConnection connections, QueueCreator queues) {
    this.connections = connections;
    this.queues = queues;
  }

  /** A copy that is not confirmed yet. */
  private static final class PendingCopy {
    final String exchange;
    final String routingKey;
    final BasicProperties properties;
    final byte[] body;
    private final CopyListener done;
    private final AtomicBoolean reported = new AtomicBoolean();
    // Whether the broker has returned the copy because its queue does not exist. The queue is then
    // created before the copy is sent again.
    boolean returned;

    PendingCopy(
        String exchange,
        String routingKey,
        BasicProperties properties,
        byte[] body,
        CopyListener done) {
      this.exchange = exchange;
      this.routingKey = routingKey;
      this.properties = properties;
      this.body = body;
      this.done = done;
    }

    void reportSuccess() {
      if (reported.compareAndSet(false, true)) {
        done.done(null);
      }
    }

    void reportFailure(String why) {
      if (reported.compareAndSet(false, true)) {
        done.done(why);
      }
    }

    void reportRefusal(String why) {
      if (reported.compareAndSet(false, true)) {
        done.refused(why);
      }
    }

    /** Reports a missing permission as a refusal, because another attempt would fail too. */
    void reportError(Exception error) {
      BrokerErrors.CloseReason closing = BrokerErrors.closeReason(error);
      if (closing != null && closing.code() == AMQP.ACCESS_REFUSED) {
        reportRefusal(closing + ". Give the user this permission");
      } else {
        reportFailure(describe(error));
      }
    }

    void reportTooLarge(String why) {
      if (reported.compareAndSet(false, true)) {
        done.tooLarge(why);
      }
    }
  }

  /**
   * Sends a copy in the background, and returns at once.
   *
   * @param done called when the broker has confirmed the copy, or when sending has failed
   */
  public void send(
      String exchange,
      String routingKey,
      BasicProperties properties,
      byte[] body,
      CopyListener done) {
    enqueueCopy(new PendingCopy(exchange, routingKey, properties, body, done));
  }

  private void enqueueCopy(PendingCopy copy) {
    boolean alreadyClosed;
    synchronized (lock) {
      alreadyClosed = closed;
      if (!alreadyClosed) {
        queue.add(copy);
        lock.notifyAll();
        if (!running) {
          running = true;
          Threads.start("floatvalve-rabbit-copies", this::sendQueuedCopies);
        }
      }
    }
    if (alreadyClosed) {
      copy.reportFailure("the consumer was closed");
    }
  }

  private void sendQueuedCopies() {
    for (PendingCopy copy = awaitNextCopy(); copy != null; copy = awaitNextCopy()) {
      CopyChannel channel;
      try {
        channel = openChannel();
      } catch (IOException | RuntimeException e) {
        refuseAll(copy, describe(e));
        continue;
      }
      try {
        if (copy.returned) {
          queues.create(channel.connection, copy.routingKey);
        }
        channel.send(copy);
      } catch (IOException | RuntimeException e) {
        copy.reportError(e);
        if (!copy.returned) {
          closeChannel();
        }
      }
    }
  }

  /** Without a channel, each queued copy would wait for a failed attempt of its own. */
  private void refuseAll(PendingCopy first, String why) {
    first.reportRefusal(why);
    removeQueued().forEach(copy -> copy.reportRefusal(why));
  }

  private List<PendingCopy> removeQueued() {
    synchronized (lock) {
      List<PendingCopy> all = List.copyOf(queue);
      queue.clear();
      return all;
    }
  }

  private static String describe(Exception error) {
    return error instanceof BrokerException
        ? String.valueOf(error.getMessage())
        : BrokerErrors.detail(error);
  }

  /** Returns null after a few seconds without a copy. */
  private @Nullable PendingCopy awaitNextCopy() {
    CopyChannel idle;
    synchronized (lock) {
      if (!queue.isEmpty()) {
        return queue.poll();
      }
      idle = copyChannel;
    }
    if (idle != null) {
      idle.flush();
    }
    long deadline = System.nanoTime() + IDLE_MILLIS * 1_000_000;
    synchronized (lock) {
      while (queue.isEmpty() && !closed) {
        long millis = (deadline - System.nanoTime()) / 1_000_000;
        if (millis <= 0) {
          break;
        }
        try {
          lock.wait(millis);
        } catch (InterruptedException e) {
          // This thread ends. The next copy is sent by a new thread.
          break;
        }
      }
      PendingCopy next = queue.poll();
      running = next != null;
      return next;
    }
  }

  private CopyChannel openChannel() throws IOException {
    CopyChannel current;
    synchronized (lock) {
      current = copyChannel;
    }
    if (current != null && current.isOpen()) {
      if (!current.isReplaceable()) {
        return current;
      }
      current.close();
    }
    CopyChannel newCopyChannel = new CopyChannel(connections.get(CONNECT_TIMEOUT));
    boolean alreadyClosed;
    synchronized (lock) {
      alreadyClosed = closed;
      copyChannel = newCopyChannel;
    }
    if (alreadyClosed) {
      closeChannel();
      throw new IOException("the consumer was closed");
    }
    return newCopyChannel;
  }

  private void closeChannel() {
    CopyChannel last;
    synchronized (lock) {
      last = copyChannel;
      copyChannel = null;
    }
    if (last != null) {
      last.close();
    }
  }

  /**
   * Stops sending, and reports all unconfirmed copies as failed, although the broker may have
   * stored some of them. Does not wait.
   */
  public void close() {
    synchronized (lock) {
      closed = true;
      lock.notifyAll();
    }
    removeQueued().forEach(copy -> copy.reportFailure("the consumer was closed"));
    closeChannel();
  }

  /** The channel for copies, in confirm mode. */
  private final class CopyChannel {
    private final AmqpConnection connection;
    private final Channel channel;
    private final WriteBuffer out;
    private final ConcurrentSkipListMap<Long, PendingCopy> unconfirmed =
        new ConcurrentSkipListMap<>();
    private final AtomicBoolean closedOrLost = new AtomicBoolean();
    private long sequence; // used by the sending thread
    private volatile long nackedNanos; // the time of the first nack; 0 for none

    CopyChannel(AmqpConnection connection) throws IOException {
      this.connection = connection;
      out = connection.socket().output();
      channel = connection.newChannel();
      try {
        channel.addConfirmListener(this::handleAck, this::handleNack);
        channel.addReturnListener(
            (code, text, exchange, key, properties, body) ->
                handleReturn(code, text, key, properties));
        connection.addShutdownListener(channel, this::handleChannelClosed);
        channel.rpc(new AMQP.Confirm.Select.Builder().build());
      } catch (IOException | RuntimeException e) {
        close(); // nothing else would close the channel
        throw e;
      }
    }

    boolean isOpen() {
      return channel.isOpen() && !closedOrLost.get();
    }

    /**
     * Returns whether the channel should be replaced because of a nack. Returns false while a copy
     * is unconfirmed.
     */
    boolean isReplaceable() {
      return nackedNanos != 0
          && System.nanoTime() - nackedNanos > MAX_NACKED_NANOS
          && unconfirmed.isEmpty();
    }

    void send(PendingCopy copy) throws IOException {
      long number = ++sequence;
      ByteBuffer.wrap((byte[]) copy.properties.getHeaders().get(StoredHeaders.SEND_ID))
          .putLong(number);
      unconfirmed.put(number, copy);
      out.ignoreFlushes();
      try {
        channel.basicPublish(copy.exchange, copy.routingKey, true, copy.properties, copy.body);
      } catch (IllegalArgumentException e) {
        // The headers do not fit into a frame. RabbitMQ's client has sent nothing.
        sequence--;
        unconfirmed.remove(number);
        copy.reportTooLarge(String.valueOf(e.getMessage()));
      } finally {
        out.allowFlushes();
      }
      if (closedOrLost.get()) {
        // The channel was closed before this copy was added to `unconfirmed`, so its failure was
        // not reported yet.
        failUnconfirmedCopies("connection lost");
      }
    }

    void flush() {
      try {
        out.flushAll();
      } catch (IOException e) {
        handleChannelClosed(null);
      }
    }

    private void handleAck(long tag, boolean multiple) {
      completeCopies(tag, multiple, null);
    }

    private void handleNack(long tag, boolean multiple) {
      nackedNanos = nackedNanos == 0 ? System.nanoTime() : nackedNanos;
      completeCopies(
          tag, multiple, "the broker nacked the message; the queue is full or unavailable");
    }

    private void completeCopies(long tag, boolean multiple, @Nullable String failure) {
      Map<Long, PendingCopy> completed =
          multiple ? unconfirmed.headMap(tag, true) : unconfirmed.subMap(tag, true, tag, true);
      for (var each = completed.entrySet().iterator(); each.hasNext(); ) {
        PendingCopy copy = each.next().getValue();
        each.remove();
        if (failure == null) {
          copy.reportSuccess();
        } else {
          copy.reportRefusal(failure);
        }
      }
    }

    private void handleReturn(int code, String text, String key, BasicProperties properties) {
      Map<String, Object> headers = properties.getHeaders();
      if (headers != null
          && headers.get(StoredHeaders.SEND_ID) instanceof byte[] sendId
          && sendId.length == Long.BYTES) {
        PendingCopy copy = unconfirmed.remove(ByteBuffer.wrap(sendId).getLong());
        if (copy != null && code == AMQP.NO_ROUTE && copy.exchange.isEmpty() && !copy.returned) {
          copy.returned = true;
          enqueueCopy(copy);
        } else if (copy != null) {
          copy.reportFailure(code + " " + text + ", routing key '" + key + "'");
        }
      }
    }

    private void handleChannelClosed(@Nullable ShutdownSignalException signal) {
      closedOrLost.set(true);
      BrokerErrors.CloseReason closing = signal == null ? null : BrokerErrors.closeReason(signal);
      if (closing != null && closing.code() == AMQP.PRECONDITION_FAILED) {
        failTooLargeCopies(closing.text());
      }
      if (signal != null) {
        unconfirmed.values().forEach(copy -> copy.reportError(signal));
      }
      failUnconfirmedCopies("connection lost");
    }

    /** Reports all unconfirmed copies of the refused size as too large. */
    private void failTooLargeCopies(String text) {
      for (PendingCopy each : unconfirmed.values()) {
        if (BrokerErrors.refusesSize(text, each.body.length)) {
          each.reportTooLarge(text);
        }
      }
    }

    private void failUnconfirmedCopies(String why) {
      for (PendingCopy copy = poll(); copy != null; copy = poll()) {
        copy.reportFailure(why);
      }
    }

    private @Nullable PendingCopy poll() {
      var first = unconfirmed.pollFirstEntry();
      return first == null ? null : first.getValue();
    }

    void close() {
      closedOrLost.set(true);
      Threads.start(
          "floatvalve-rabbit-close",
          () -> {
            connection.abortIfWriteIsStuck();
            AmqpConnection.abort(channel);
          });
      failUnconfirmedCopies("closed");
    }
  }
}
