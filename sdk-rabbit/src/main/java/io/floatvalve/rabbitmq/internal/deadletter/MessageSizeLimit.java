package io.floatvalve.rabbitmq.internal.deadletter;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the broker accepts a size, with a message that no queue receives. A dead letter
 * that is too large would close its channel, and leave it unknown whether the others of its batch
 * are stored. Used by one thread.
 */
final class MessageSizeLimit {
  private static final Pattern ERROR = Pattern.compile("is larger than [a-z ]*max size (\\d+)");
  private static final int ASSUMED_TO_FIT = 16 << 10;

  private final AmqpConnection connection;
  private int accepted = ASSUMED_TO_FIT;
  private boolean known; // whether the broker accepts no more than that

  MessageSizeLimit(AmqpConnection connection) {
    this.connection = connection;
  }

  /** Returns why the broker would reject a payload of this size, or null if it would not. */
  @Nullable String refusal(int bytes) throws IOException {
    if (bytes > accepted && !known) {
      probe(bytes + bytes / 4); // so that slightly larger messages need no further probe
    }
    return bytes <= accepted
        ? null
        : "the message has "
            + bytes
            + " bytes, but the broker's max_message_size is "
            + accepted
            + " bytes";
  }

  private void probe(int bytes) throws IOException {
    try {
      ConfirmedBatch.probe(connection, bytes);
      accepted = bytes;
    } catch (IOException e) {
      Matcher error = ERROR.matcher(BrokerErrors.describe(e));
      if (!error.find()) {
        throw e;
      }
      accepted = Integer.parseInt(error.group(1));
      known = true;
    }
  }
}
