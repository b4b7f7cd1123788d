package io.floatvalve.testkit;

import io.floatvalve.testkit.PulsarFrame.Entry;
import io.floatvalve.testkit.PulsarFrame.Seen;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.apache.pulsar.common.api.proto.BaseCommand;
import org.apache.pulsar.common.api.proto.CommandAck;
import org.apache.pulsar.common.api.proto.CommandMessage;
import org.apache.pulsar.common.api.proto.CommandRedeliverUnacknowledgedMessages;
import org.apache.pulsar.common.api.proto.CommandSend;
import org.apache.pulsar.common.api.proto.CommandSendError;
import org.apache.pulsar.common.api.proto.CommandSendReceipt;
import org.apache.pulsar.common.api.proto.CommandSubscribe;
import org.apache.pulsar.common.api.proto.MessageIdData;
import org.apache.pulsar.common.api.proto.MessageMetadata;

/** Decodes the bytes of one direction of a connection into commands. Not thread-safe. */
final class PulsarFrameDecoder {
  /*
   * A frame consists of its length, the length of the command, and the command. In Send and
   * Message, these parts follow: optional metadata of the broker (0x0e02, length, bytes), a
   * checksum (0x0e01, 4 bytes), the length of the message metadata, the message metadata, and the
   * payload. Each length has four bytes. The message metadata contain the number of messages in a
   * batch. They are neither compressed nor encrypted.
   */
  private static final short BROKER_METADATA = 0x0e02;
  private static final short CHECKSUM = 0x0e01;
  private static final int LONGEST_FRAME = 256 * 1024 * 1024;

  private final int connection;
  private final FaultProxy.Direction direction;
  private byte[] pending = new byte[8 * 1024];
  private int length;

  PulsarFrameDecoder(int connection, FaultProxy.Direction direction) {
    this.connection = connection;
    this.direction = direction;
  }

  /**
   * Reads the next bytes, and passes all complete commands to the consumer.
   *
   * @throws IllegalArgumentException if the bytes are not of Pulsar's protocol
   */
  void read(ByteBuffer bytes, long nowNanos, Consumer<PulsarFrame> to) {
    appendBytes(bytes);
    int at = 0;
    while (length - at >= Integer.BYTES) {
      int size = ByteBuffer.wrap(pending, at, Integer.BYTES).getInt();
      if (size < Integer.BYTES || size > LONGEST_FRAME) {
        throw new IllegalArgumentException(
            "not Pulsar's protocol: a frame cannot have " + size + " bytes");
      }
      if (length - at < Integer.BYTES + size) {
        break;
      }
      ByteBuffer frame = ByteBuffer.wrap(pending, at + Integer.BYTES, size);
      to.accept(decode(frame, new Seen(connection, direction, nowNanos)));
      at += Integer.BYTES + size;
    }
    System.arraycopy(pending, at, pending, 0, length - at);
    length -= at;
  }

  private void appendBytes(ByteBuffer bytes) {
    int needed = length + bytes.remaining();
    if (needed > pending.length) {
      pending = Arrays.copyOf(pending, Math.max(needed, 2 * pending.length));
    }
    int count = bytes.remaining();
    bytes.get(pending, length, count);
    length += count;
  }

  private static PulsarFrame decode(ByteBuffer frame, Seen seen) {
    BaseCommand command = new BaseCommand();
    command.parseFrom(take(frame, frame.getInt()));
    return switch (command.getType()) {
      case SUBSCRIBE -> subscribe(command.getSubscribe(), seen);
      case FLOW ->
          new PulsarFrame.Flow(
              seen, command.getFlow().getConsumerId(), command.getFlow().getMessagePermits());
      case CLOSE_CONSUMER ->
          new PulsarFrame.CloseConsumer(seen, command.getCloseConsumer().getConsumerId());
      case MESSAGE -> message(command.getMessage(), frame, seen);
      case ACK -> ack(command.getAck(), seen);
      case REDELIVER_UNACKNOWLEDGED_MESSAGES ->
          redeliver(command.getRedeliverUnacknowledgedMessages(), seen);
      case SEND -> send(command.getSend(), frame, seen);
      case SEND_RECEIPT -> receipt(command.getSendReceipt(), seen);
      case SEND_ERROR -> refusal(command.getSendError(), seen);
      default -> new PulsarFrame.Other(seen, command.getType().name());
    };
  }

  private static PulsarFrame subscribe(CommandSubscribe subscribe, Seen seen) {
    return new PulsarFrame.Subscribe(
        seen,
        subscribe.getConsumerId(),
        subscribe.getTopic(),
        subscribe.getSubscription(),
        subscribe.getSubType().name());
  }

  private static PulsarFrame message(CommandMessage message, ByteBuffer frame, Seen seen) {
    MessageMetadata metadata = metadata(frame);
    return new PulsarFrame.Message(
        seen,
        message.getConsumerId(),
        entry(message.getMessageId()),
        metadata.getNumMessagesInBatch(),
        message.getRedeliveryCount(),
        frame.remaining());
  }

  private static PulsarFrame ack(CommandAck ack, Seen seen) {
    List<Entry> entries = new ArrayList<>();
    Map<Entry, Set<Integer>> remaining = new HashMap<>();
    for (int i = 0; i < ack.getMessageIdsCount(); i++) {
      MessageIdData id = ack.getMessageIdAt(i);
      entries.add(entry(id));
      long[] words = new long[id.getAckSetsCount()];
      Arrays.setAll(words, id::getAckSetAt);
      remaining.put(entry(id), Set.copyOf(BitSet.valueOf(words).stream().boxed().toList()));
    }
    boolean cumulative = ack.getAckType() == CommandAck.AckType.Cumulative;
    return new PulsarFrame.Ack(seen, ack.getConsumerId(), cumulative, entries, remaining);
  }

  private static PulsarFrame redeliver(CommandRedeliverUnacknowledgedMessages command, Seen seen) {
    List<Entry> entries = new ArrayList<>();
    for (int i = 0; i < command.getMessageIdsCount(); i++) {
      entries.add(entry(command.getMessageIdAt(i)));
    }
    return new PulsarFrame.RedeliverUnacknowledged(seen, command.getConsumerId(), entries);
  }

  private static PulsarFrame send(CommandSend send, ByteBuffer frame, Seen seen) {
    MessageMetadata metadata = metadata(frame);
    return new PulsarFrame.Send(
        seen,
        send.getProducerId(),
        send.getSequenceId(),
        metadata.getNumMessagesInBatch(),
        frame.remaining());
  }

  private static PulsarFrame receipt(CommandSendReceipt receipt, Seen seen) {
    return new PulsarFrame.SendReceipt(
        seen, receipt.getProducerId(), receipt.getSequenceId(), entry(receipt.getMessageId()));
  }

  private static PulsarFrame refusal(CommandSendError error, Seen seen) {
    return new PulsarFrame.SendError(
        seen,
        error.getProducerId(),
        error.getSequenceId(),
        error.getError().name(),
        error.getMessage());
  }

  /** Reads the metadata of a message. Afterwards, the buffer is at the start of the payload. */
  private static MessageMetadata metadata(ByteBuffer frame) {
    if (frame.getShort(frame.position()) == BROKER_METADATA) {
      frame.getShort();
      take(frame, frame.getInt());
    }
    if (frame.getShort(frame.position()) == CHECKSUM) {
      frame.position(frame.position() + Short.BYTES + Integer.BYTES);
    }
    MessageMetadata metadata = new MessageMetadata();
    metadata.parseFrom(take(frame, frame.getInt()));
    return metadata;
  }

  private static byte[] take(ByteBuffer frame, int count) {
    if (count < 0 || count > frame.remaining()) {
      throw new IllegalArgumentException(
          "not Pulsar's protocol: a field has %s bytes, but only %s remain in the frame"
              .formatted(count, frame.remaining()));
    }
    byte[] bytes = new byte[count];
    frame.get(bytes);
    return bytes;
  }

  private static Entry entry(MessageIdData id) {
    return new Entry(id.getLedgerId(), id.getEntryId());
  }
}
