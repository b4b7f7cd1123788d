package io.floatvalve.internal.latencylog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.APPEND;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A folder of latency logs, with a new file for each day and a limit on their total size. No file
 * stays open, so other processes may write their own files there, and anybody may delete one. Not
 * thread-safe.
 *
 * <p>A new file also begins at each start, and when a file reaches a tenth of the limit.
 */
final class DailyFiles {
  /** The limit is kept by deleting whole files, so one file gets only this part of it. */
  private static final int MIN_FILES = 10;

  private static final String NAMES = "latency-*.hlog";
  private static final DateTimeFormatter NAME =
      DateTimeFormatter.ofPattern("'latency-'yyyyMMdd-HHmmss-SSS'.hlog'", Locale.ROOT);

  private record Log(Path path, long size, FileTime modified) {}

  private final Path folder;
  private final long maxBytes;
  private final ZoneId zone;

  private @Nullable Path current;
  private LocalDate day = LocalDate.MIN;

  /** Creates the folder if it is missing. The first file is created with its first lines. */
  DailyFiles(Path folder, long maxBytes, ZoneId zone) throws IOException {
    this.folder = folder;
    this.maxBytes = maxBytes;
    this.zone = zone;
    createFolder();
    if (!Files.isWritable(folder)) {
      throw new AccessDeniedException(folder.toString(), null, "the folder is not writable");
    }
  }

  private void createFolder() throws IOException {
    if (!Files.isDirectory(folder)) { // createDirectories throws for a link to a folder
      Files.createDirectories(folder);
    }
  }

  /** Writes the lines of an interval to a file of the day on which the interval has started. */
  void append(long startMillis, byte[] lines) throws IOException {
    LocalDate today = LocalDate.ofInstant(Instant.ofEpochMilli(startMillis), zone);
    byte[] header = LogLines.header(startMillis);
    createFolder();
    deleteOldLogs((long) mark(fileAt(startMillis)).length + header.length + lines.length);

    Path file = current;
    current = null; // after a failure, the last line may be cut, and no line must follow it
    if (file == null || !today.equals(day) || !hasSpace(file, lines.length)) {
      file = create(startMillis, header);
    }
    Files.write(file, lines, APPEND);
    current = file;
    day = today;
  }

  private boolean hasSpace(Path file, int bytes) {
    return read(file).filter(log -> log.size() + bytes <= maxBytes / MIN_FILES).isPresent();
  }

  private Path create(long startMillis, byte[] header) throws IOException {
    Path file = createEmpty(startMillis);
    try {
      Files.write(file, mark(file), APPEND);
      Files.write(file, header, APPEND);
      return file;
    } catch (IOException e) {
      Files.deleteIfExists(file); // without its mark, it would stay for ever
      throw e;
    }
  }

  private Path createEmpty(long startMillis) throws IOException {
    for (long millis = startMillis; ; millis++) {
      try {
        return Files.createFile(fileAt(millis));
      } catch (FileAlreadyExistsException ignored) {
        // Another log has started in the same millisecond.
      }
    }
  }

  private Path fileAt(long millis) {
    return folder.resolve(NAME.format(Instant.ofEpochMilli(millis).atZone(zone)));
  }

  /**
   * Returns the first line of a file that may be deleted. The line has the name of its file, so a
   * copy under another name is kept. Later versions must recognise it.
   */
  private static byte[] mark(Path file) {
    return ("#[Floatvalve deletes " + file.getFileName() + " when its folder is full]\n")
        .getBytes(UTF_8);
  }

  /** Deletes the logs that were not written for the longest time, until these bytes fit. */
  private void deleteOldLogs(long bytes) throws IOException {
    if (bytes > maxBytes) {
      throw new IOException("one interval has " + bytes + " bytes, and the limit is " + maxBytes);
    }
    List<Log> logs = logs();
    long excess = logs.stream().mapToLong(Log::size).sum() + bytes - maxBytes;
    IOException failure = null;
    for (int i = 0; i < logs.size() && excess > 0; i++) {
      try {
        Files.deleteIfExists(logs.get(i).path());
        excess -= logs.get(i).size();
      } catch (IOException e) {
        failure = e;
      }
    }
    if (excess > 0) {
      throw new IOException("old logs cannot be deleted: " + failure, failure);
    }
  }

  private List<Log> logs() throws IOException {
    List<Log> logs = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, NAMES)) {
      files.forEach(each -> read(each).ifPresent(logs::add));
    } catch (DirectoryIteratorException e) {
      throw new IOException(e);
    }
    logs.sort(Comparator.comparing(Log::modified).thenComparing(Log::path));
    return logs;
  }

  /** Returns empty for a file that is missing, unreadable, a link, or without the mark. */
  private static Optional<Log> read(Path file) {
    try {
      var attributes = Files.readAttributes(file, BasicFileAttributes.class, NOFOLLOW_LINKS);
      return attributes.isRegularFile() && hasMark(file)
          ? Optional.of(new Log(file, attributes.size(), attributes.lastModifiedTime()))
          : Optional.empty();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static boolean hasMark(Path file) throws IOException {
    byte[] mark = mark(file);
    try (InputStream in = Files.newInputStream(file)) {
      return Arrays.equals(mark, in.readNBytes(mark.length));
    }
  }
}
