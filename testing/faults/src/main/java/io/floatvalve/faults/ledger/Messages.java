package io.floatvalve.faults.ledger;

import io.floatvalve.Message;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Random;

/** The content of the messages, which follows from their numbers. */
public final class Messages {
  /** The header with the number, for a message whose payload has none. */
  public static final String NUMBER_HEADER = "load-number";

  private static final int MAX_PADDING = 300;

  private Messages() {}

  public static Message.Builder builder(int number) {
    return Message.builder(payload(number)).headers(headers(number));
  }

  /** Returns the payload to publish for a message. Numbers start at 0. */
  public static byte[] payload(int number) {
    Random random = new Random(number);
    byte[] payload = new byte[Integer.BYTES + random.nextInt(MAX_PADDING)];
    random.nextBytes(payload);
    return ByteBuffer.wrap(payload).putInt(number).array();
  }

  /** Returns the headers to publish for a message. */
  public static Map<String, String> headers(int number) {
    return Map.of("customer", "Zoë " + number);
  }

  /** Returns the number in a payload, or a negative value if it has none. */
  public static int number(byte[] payload) {
    return payload.length < Integer.BYTES ? -1 : ByteBuffer.wrap(payload).getInt();
  }

  /** Returns the number in {@link #NUMBER_HEADER}, or else that in the payload. */
  public static int number(byte[] payload, Map<String, ?> headers) {
    Object header = headers.get(NUMBER_HEADER);
    return header == null ? number(payload) : Integer.parseInt(header.toString());
  }
}
