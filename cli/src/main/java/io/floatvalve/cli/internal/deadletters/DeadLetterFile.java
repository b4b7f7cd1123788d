package io.floatvalve.cli.internal.deadletters;

import io.floatvalve.DeadLetter;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.TokenStreamLocation;

/**
 * The file of {@code replay --from}: JSON objects, one after the other or in an array. They are
 * read one at a time, so the file can be of any size.
 *
 * <p>A replay checks the whole file first. It then sends one message at a time, so that it can name
 * the message at which it stops.
 *
 * <p>The file is UTF-8, and may have a byte order mark, CRLF, empty lines and indented objects.
 */
final class DeadLetterFile implements AutoCloseable {
  private final Path name;
  private final Path content;
  private final boolean needsOrigin;
  private long line; // where the current message begins
  private long number; // of the current message, from 1

  private DeadLetterFile(Path name, Path content, boolean needsOrigin) {
    this.name = name;
    this.content = content;
    this.needsOrigin = needsOrigin;
  }

  /** Checks every message. A pipe is copied first, because it can be read only once. */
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

  /** The caller must close the stream. */
  Stream<DeadLetter> letters() throws IOException {
    number = 0;
    JsonParser json = JsonLine.parser(Files.newInputStream(content));
    return Stream.generate(() -> next(json)).takeWhile(Objects::nonNull).onClose(json::close);
  }

  private @Nullable DeadLetter next(JsonParser json) {
    try {
      return advance(json) ? checkOrigin(DeadLetterJson.read(JsonLine.object(json))) : null;
    } catch (JacksonException e) { // its text quotes the file, which can be secret
      throw new IllegalArgumentException(position() + ": " + describe(e, json));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(position() + ": " + e.getMessage(), e);
    }
  }

  private static String describe(JacksonException e, JsonParser json) {
    if (String.valueOf(e.getMessage()).startsWith("Duplicate")) { // it has no class of its own
      return "the field '" + json.streamReadContext().currentName() + "' occurs twice";
    }
    TokenStreamLocation at = Objects.requireNonNullElse(e.getLocation(), json.currentLocation());
    return "it is cut off or no valid JSON in UTF-8, near line %d, column %d"
        .formatted(at.getLineNr(), at.getColumnNr());
  }

  /** Moves to the start of the next message. Returns false at the end of the file. */
  private boolean advance(JsonParser json) {
    JsonToken token;
    try {
      do {
        token = json.nextToken();
      } while (token == JsonToken.START_ARRAY || token == JsonToken.END_ARRAY);
    } finally {
      line = json.currentLocation().getLineNr();
    }
    if (token == null) {
      return false;
    }
    if (token != JsonToken.START_OBJECT) {
      throw new IllegalArgumentException("it is no JSON object");
    }
    number++;
    return true;
  }

  private DeadLetter checkOrigin(DeadLetter letter) {
    String origin = letter.origin();
    if (origin == null ? needsOrigin : origin.isBlank()) {
      throw new IllegalArgumentException(
          "it does not name the queue or topic to send it to. Add the field 'origin', or set --default-origin");
    }
    return letter;
  }

  /** Names the line in which the message begins that was read last. */
  String position() {
    return name + ", line " + line;
  }

  /** Returns the number of the message that was read last, or 0. A line can have several. */
  long number() {
    return number;
  }

  @Override
  public void close() throws IOException {
    if (!content.equals(name)) {
      Files.deleteIfExists(content);
    }
  }
}
