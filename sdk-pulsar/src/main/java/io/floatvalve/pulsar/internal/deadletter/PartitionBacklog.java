package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.pulsar.internal.message.EntryId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.jspecify.annotations.Nullable;

/**
 * The backlog of one partition, up to the entry that was its last at the start. Never blocks. Used
 * by one thread.
 *
 * <p>A broker that unloads the topic or is killed forgets acknowledgements, even those with a
 * receipt. So after a lost connection, a new consumer <i>rereads</i> the partition. The broker
 * delivers what it still has, and each message that was already removed is acknowledged again. To
 * repeat the acknowledgements without the messages would not do, because Pulsar's client knows the
 * chunks of a message only until it has acknowledged it once.
 */
final class PartitionBacklog {
  private final String name;
  private final ReceiverFactory factory;
  private final Position end;
  private final RemovedMessages removed = new RemovedMessages();
  private PartitionReceiver receiver;
  private @Nullable CompletableFuture<PartitionReceiver> replacement;
  private @Nullable Long returnedNanos;
  private boolean shortQueue;
  private Position read = Position.START; // by the caller
  private Position received = Position.START; // by the present receiver
  private Position reread = Position.START; // by any receiver, since the last new message

  // The acknowledgements that are left to the rereading.
  private int owedReceipts;
  private boolean owesACheck;

  private PartitionBacklog(
      String name, ReceiverFactory factory, PartitionReceiver receiver, Position end) {
    this.name = name;
    this.factory = factory;
    this.receiver = receiver;
    this.end = end;
  }

  static CompletableFuture<PartitionBacklog> open(String name, ReceiverFactory factory) {
    CompletableFuture<PartitionReceiver> opening = factory.open(name, /* shortQueue= */ false);
    return opening
        .thenCompose(PartitionReceiver::lastEntry)
        .thenApply(end -> new PartitionBacklog(name, factory, opening.join(), end))
        .whenComplete(
            (opened, failure) -> {
              if (failure != null) {
                var unused = opening.thenCompose(PartitionReceiver::close);
              }
            });
  }

  String name() {
    return name;
  }

  /** Returns the next message that the caller has not had, or null if none has arrived. */
  @Nullable Message<byte[]> poll() {
    advance();
    Message<byte[]> message = hasUnread() ? receiver.peek() : null;
    if (message == null || !isNew(Position.ofMessage(message.getMessageId()))) {
      return null;
    }
    receiver.remove(message);
    receivedUpTo(Position.ofMessage(message.getMessageId()));
    reread = Position.START;
    return message;
  }

  /** Handles all that has arrived before the next new message. Returns whether it got further. */
  boolean advance() {
    Position before = reread;
    replaceStaleReceiver();
    if (!receiver.isStale()) {
      receivedUpTo(receiver.acknowledgedBefore());
      skipToNewMessage();
      receiver.checkReceipts();
    }
    if (!isRereading()) {
      owedReceipts = 0;
      owesACheck = false;
    }
    return reread.isAfter(before);
  }

  private void skipToNewMessage() {
    Message<byte[]> message;
    while (!received.isAfter(end) && (message = receiver.peek()) != null) {
      MessageIdAdv id = (MessageIdAdv) message.getMessageId();
      Position position = Position.ofMessage(id);
      if (isNew(position)) {
        receivedUpTo(read);
        return;
      }
      receiver.remove(message);
      receivedUpTo(position);
      reread = reread.orLater(position);
      if (removed.contains(id)) {
        send(id);
      }
    }
  }

  private boolean isNew(Position position) {
    return position.isAfter(read) && !position.isAfter(end);
  }

  private void receivedUpTo(Position position) {
    received = received.orLater(position);
    read = read.orLater(position);
  }

  /**
   * Lets the old consumer reconnect first. If it were closed while it subscribes, Pulsar's client
   * would end the connection, which other consumers share.
   */
  private void replaceStaleReceiver() {
    if (replacement == null && receiver.isStale() && receiver.isConnected()) {
      if (receiver.hasLostItsConnection()) {
        returnedNanos = System.nanoTime();
      }
      shortQueue |= receiver.hasReadTooFar();
      boolean isShort = shortQueue;
      replacement = receiver.close().thenCompose(nothing -> factory.open(name, isShort));
      var unused = replacement.whenComplete((opened, failure) -> factory.wake().run());
    }
    if (replacement != null && replacement.isDone() && !replacement.isCompletedExceptionally()) {
      owedReceipts = missingReceipts();
      owesACheck = hasUncheckedAcknowledgements();
      receiver = replacement.join();
      replacement = null;
      received = Position.START;
    }
  }

  /** Removes a result of {@link #poll}. */
  void acknowledge(MessageIdAdv id) {
    removed.add(id);
    if (receiver.isStale() || Position.ofMessage(id).isAfter(received)) {
      owedReceipts++;
      owesACheck = true;
    } else {
      send(id);
    }
  }

  /** Pulsar's client does not notice that a batch is complete if two consumers have shared it. */
  private void send(MessageIdAdv id) {
    boolean wholeBatch = id.getBatchSize() > 1 && removed.containsWholeEntry(id);
    receiver.acknowledge(wholeBatch ? EntryId.ofBatch(id) : id);
  }

  boolean hasUnread() {
    return end.isAfter(read);
  }

  /** Must be called if the broker responds, but has long delivered nothing. */
  void assumeEnd() {
    receivedUpTo(end);
  }

  /** Like {@link #assumeEnd}, but only for the messages that the caller has had. */
  void assumeReread() {
    receivedUpTo(read);
  }

  /** Returns whether the broker may still deliver a message that was removed. */
  boolean isRereading() {
    return removed.last().isAfter(receiver.isStale() ? Position.START : received);
  }

  int missingReceipts() {
    return owedReceipts + receiver.missingReceipts();
  }

  /** See {@link PartitionReceiver#checkReceipts}. */
  boolean hasUncheckedAcknowledgements() {
    return owesACheck || receiver.hasUncheckedAcknowledgements();
  }

  boolean isAway() {
    return replacement == null ? !receiver.isConnected() : replacement.isCompletedExceptionally();
  }

  /** Returns whether the partition has come back from an outage within this time. */
  boolean hasReturnedWithin(Duration time) {
    return returnedNanos != null && System.nanoTime() - returnedNanos < time.toNanos();
  }

  /** The result completes if the broker responds to the consumer that is reading. */
  CompletableFuture<?> probe() {
    return receiver.lastEntry();
  }

  boolean isReceiving() {
    return !receiver.isStale();
  }

  /** Returns a failure that no reconnection will repair, or null. */
  @Nullable Throwable failure() {
    if (replacement != null) {
      return replacement.handle((opened, cause) -> cause).getNow(null);
    }
    return receiver.isStale() ? null : receiver.failure();
  }

  /** The result does not wait for a new consumer, whose broker may be gone. */
  CompletableFuture<Void> close() {
    if (replacement == null) {
      return receiver.close();
    }
    var unused = replacement.thenCompose(PartitionReceiver::close);
    return CompletableFuture.completedFuture(null);
  }
}
