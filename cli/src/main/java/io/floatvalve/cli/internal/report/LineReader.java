package io.floatvalve.cli.internal.report;

import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Reads a log in UTF-8 line by line. Unlike {@code BufferedReader}, it limits the length of a line,
 * and tells whether the file ended in the middle of one. That is normal for a log that is still
 * being written.
 */
final class LineReader {
  private static final int MAX_LENGTH = 16 << 20;

  private final Reader reader;
  private final char[] buffer = new char[1 << 16];
  private final StringBuilder line = new StringBuilder();
  private int position;
  private int limit;
  private long number;
  private boolean afterCarriageReturn;

  LineReader(InputStream file) {
    reader = new InputStreamReader(file, StandardCharsets.UTF_8);
  }

  /** Returns the next line without surrounding white space, or null at the end of the file. */
  @Nullable String next() throws IOException {
    number++;
    line.setLength(0);
    while (position < limit || fill()) {
      if (afterCarriageReturn && buffer[position] == '\n') {
        position++;
      }
      int end = position;
      while (end < limit && buffer[end] != '\n' && buffer[end] != '\r') {
        end++;
      }
      line.append(String.valueOf(buffer, position, end - position));
      position = end + 1;
      afterCarriageReturn = end < limit && buffer[end] == '\r';
      if (end < limit) {
        return text();
      }
      if (line.length() > MAX_LENGTH) {
        throw new IllegalArgumentException("the line is longer than 16 MiB");
      }
    }
    return line.isEmpty() ? null : text();
  }

  private boolean fill() throws IOException {
    position = 0;
    // What a writer appends after the end was reached would begin in the middle of a line.
    limit = isCut() ? limit : reader.read(buffer);
    return limit > 0;
  }

  private String text() {
    return line.substring(!line.isEmpty() && line.charAt(0) == 0xfeff ? 1 : 0).strip();
  }

  long number() {
    return number;
  }

  /** Returns whether the file ended within the current line. */
  boolean isCut() {
    return limit < 0;
  }
}
