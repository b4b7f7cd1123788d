package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Collects what is written to {@code System.err}, where tests log, until it is closed. Several
 * tests can do that at the same time.
 */
public final class CapturedLog implements AutoCloseable {
  private static final Set<CapturedLog> OPEN = ConcurrentHashMap.newKeySet();

  static {
    System.setErr(new PrintStream(new Copier(System.err), true, UTF_8));
  }

  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

  private CapturedLog() {}

  /** Begins to collect. The lines of tests that run at the same time are collected too. */
  public static CapturedLog start() {
    CapturedLog log = new CapturedLog();
    OPEN.add(log);
    return log;
  }

  /** Returns the lines that have been collected so far. */
  public String text() {
    return bytes.toString(UTF_8);
  }

  @Override
  public void close() {
    OPEN.remove(this);
  }

  private static final class Copier extends OutputStream {
    private final PrintStream original;

    Copier(PrintStream original) {
      this.original = original;
    }

    @Override
    public void write(int value) {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] data, int offset, int length) {
      original.write(data, offset, length);
      OPEN.forEach(log -> log.bytes.write(data, offset, length));
    }
  }
}
