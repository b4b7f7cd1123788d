package io.floatvalve.cli.internal.report;

import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PushbackInputStream;
import java.util.Arrays;
import java.util.function.LongConsumer;
import java.util.zip.GZIPInputStream;

/**
 * Reads the bytes of a log, and decompresses them if they are gzip. If the compressed data is
 * truncated, the stream ends there without an exception, so that the intervals before can be used.
 */
final class LogStream extends FilterInputStream {
  private static final byte[] GZIP = {0x1f, (byte) 0x8b};

  private boolean cut;

  /** Passes the number of bytes of each read from the file to {@code progress}. */
  LogStream(InputStream file, LongConsumer progress) throws IOException {
    super(decompress(new Counted(file, progress)));
  }

  private static InputStream decompress(InputStream file) throws IOException {
    PushbackInputStream in = new PushbackInputStream(file, GZIP.length);
    byte[] first = in.readNBytes(GZIP.length);
    in.unread(first);
    return Arrays.equals(first, GZIP) ? new GZIPInputStream(in, 1 << 16) : in;
  }

  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    try {
      return cut ? -1 : in.read(bytes, offset, length);
    } catch (EOFException e) {
      cut = true;
      return -1;
    }
  }

  /** Returns whether compressed data ended too early. */
  boolean isCut() {
    return cut;
  }

  private static final class Counted extends FilterInputStream {
    private final LongConsumer progress;

    Counted(InputStream file, LongConsumer progress) {
      super(file);
      this.progress = progress;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      int count = in.read(bytes, offset, length);
      progress.accept(Math.max(0, count));
      return count;
    }

    /** A pipe does not know this, and after 0, gzip would not look for a further member. */
    @Override
    public int available() {
      return 1;
    }
  }
}
