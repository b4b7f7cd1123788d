package io.floatvalve.pulsar.internal.deadletter;

import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageIdAdv;

/** What it takes to acknowledge a dead letter, without its payload. */
record Letter(String partition, MessageIdAdv id) {
  static Letter of(Message<byte[]> message) {
    return new Letter(message.getTopicName(), (MessageIdAdv) message.getMessageId());
  }
}
