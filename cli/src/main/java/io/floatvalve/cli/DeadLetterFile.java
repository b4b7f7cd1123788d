package io.floatvalve.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.floatvalve.DeadLetter;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** The file of {@code replay --from}. It is read line by line, so it can be of any size. */
final class DeadLetterFile implements AutoCloseable {
  private final Path name;
  private final Path content;
  private final boolean needsOrigin;
  private long line;

  private DeadLetterFile(Path name, Path content, boolean needsOrigin) {
    this.name = name;
    this.content = content;
    this.needsOrigin = needsOrigin;
  }

  /** Checks every line. A pipe is copied first, because it can be read only once. */
  static DeadLetterFile check(Path name, boolean needsOrigin) throws IOException {
    if (Files.isDirectory(name)) {
      throw new IOException(name + " is a folder");
    }
    boolean pipe = Files.exists(name) && !Files.isRegularFile(name);
    DeadLetterFile file =
        new DeadLetterFile(name, pipe ? Files.createTempFile("floatvalve", "") : name, needsOrigin);
    try {
      if (pipe) {
        try (InputStream in = Files.newInputStream(name);
            OutputStream out = Files.newOutputStream(file.content)) {
          in.transferTo(out);
        }
      }
      try (Stream<DeadLetter> letters = file.letters()) {
        letters.forEach(valid -> {});
      }
      return file;
    } catch (IllegalArgumentException e) {
      file.close();
      throw new IllegalArgumentException(e.getMessage() + ". Nothing was sent", e);
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /** Keeps the bytes of a line, so that invalid UTF-8 is found in its own line. */
  @SuppressWarnings("StreamResourceLeak") // the caller closes the stream
  Stream<DeadLetter> letters() throws IOException {
    line = 0;
    return Files.lines(content, ISO_8859_1)
        .filter(
            text -> {
              line++;
              return !text.isBlank();
            })
        .map(this::parse);
  }

  private DeadLetter parse(String text) {
    try {
      if (text.indexOf('\0') >= 0) {
        throw new IllegalArgumentException("it contains a zero byte. Save the file as UTF-8");
      }
      DeadLetter letter = DeadLetterJson.read(text.getBytes(ISO_8859_1));
      String origin = letter.origin();
      if (origin == null ? needsOrigin : origin.isBlank()) {
        throw new IllegalArgumentException("it names no origin. Add one, or set --default-origin");
      }
      return letter;
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(position() + ": " + e.getMessage(), e);
    }
  }

  /** Names the line that was read last. */
  String position() {
    return name + ", line " + line;
  }

  boolean wasRead() {
    return line > 0;
  }

  @Override
  public void close() throws IOException {
    if (!content.equals(name)) {
      Files.deleteIfExists(content);
    }
  }
}
