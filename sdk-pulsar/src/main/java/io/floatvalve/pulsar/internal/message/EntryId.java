package io.floatvalve.pulsar.internal.message;

import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;

/**
 * A message id for acknowledgements and redelivery requests. The ids of Pulsar's client cannot be
 * used after a redelivery, because they contain an old list of acknowledged messages.
 */
public record EntryId(
    long getLedgerId, long getEntryId, int getPartitionIndex, int getBatchIndex, int getBatchSize)
    implements MessageIdAdv {
  private static final long serialVersionUID = 1L;

  /**
   * Returns the id of the batch that contains a message, or the id of a message that is not in a
   * batch.
   */
  public static EntryId ofBatch(MessageId message) {
    MessageIdAdv id = (MessageIdAdv) message;
    return new EntryId(id.getLedgerId(), id.getEntryId(), id.getPartitionIndex(), -1, 0);
  }

  /** Returns a copy of a message id, without the list of acknowledged messages. */
  public static EntryId ofMessage(MessageId message) {
    MessageIdAdv id = (MessageIdAdv) message;
    return new EntryId(
        id.getLedgerId(),
        id.getEntryId(),
        id.getPartitionIndex(),
        id.getBatchIndex(),
        id.getBatchSize());
  }

  @Override
  public byte[] toByteArray() {
    throw new UnsupportedOperationException(
        "this id is only for acknowledgements and redelivery requests");
  }

  public static boolean isChunked(MessageId message) {
    return message instanceof MessageIdAdv id && id.getFirstChunkMessageId() != null;
  }

  /** Compares the entries of two IDs in the same partition. */
  public static boolean isAfter(MessageIdAdv id, MessageIdAdv position) {
    return id.getLedgerId() == position.getLedgerId()
        ? id.getEntryId() > position.getEntryId()
        : id.getLedgerId() > position.getLedgerId();
  }
}
