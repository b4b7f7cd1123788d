package io.floatvalve.jdbc.internal.table;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/** The hashes that the tables contain: the first bytes of SHA-256. They are a stored format. */
final class Hashes {
  private Hashes() {}

  /** Returns the hash of texts, which are joined by a zero byte. */
  static ByteBuffer of(String... parts) {
    return of(String.join("\0", parts).getBytes(UTF_8));
  }

  static ByteBuffer of(byte[] bytes) {
    try {
      return ByteBuffer.wrap(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every JDK has SHA-256", e);
    }
  }
}
