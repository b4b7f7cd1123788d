package io.floatvalve.load;

import java.nio.ByteBuffer;
import java.util.Map;

/**
 * Reads the number that identifies a message in a load test. It is in a header, or else in the
 * first four bytes of the payload.
 */
final class MessageNumber {
  /** The header with the number, in messages of the {@link HostileClient}. */
  static final String HEADER = "load-number";

  private MessageNumber() {}

  /** Returns the number of a received message. */
  static int of(byte[] payload, Map<String, ?> headers) {
    Object header = headers.get(HEADER);
    return header == null ? ByteBuffer.wrap(payload).getInt() : Integer.parseInt(header.toString());
  }
}
