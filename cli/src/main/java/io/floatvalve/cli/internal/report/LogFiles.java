package io.floatvalve.cli.internal.report;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The log files that the arguments of {@code floatvalve report} name. A folder stands for the logs
 * in it, and a file that is named twice counts once.
 *
 * <p>A folder's logs are its files {@code *.hlog} and {@code *.hlog.gz}, without subfolders.
 */
record LogFiles(List<Path> paths, long bytes) {
  private static final int NAMED_FILES = 3;

  static LogFiles of(List<Path> arguments) throws IOException {
    Map<Object, Path> files = new LinkedHashMap<>();
    long bytes = 0;
    for (Path argument : arguments) {
      for (Path file : Files.isDirectory(argument) ? logsIn(argument) : List.of(argument)) {
        BasicFileAttributes about = Files.readAttributes(file, BasicFileAttributes.class);
        Object identity = about.fileKey() == null ? file.toRealPath() : about.fileKey();
        if (files.putIfAbsent(identity, file) == null) {
          bytes += about.size();
        }
      }
    }
    return new LogFiles(List.copyOf(files.values()), bytes);
  }

  private static List<Path> logsIn(Path folder) throws IOException {
    List<Path> logs = new ArrayList<>();
    try (Stream<Path> files = Files.list(folder)) {
      files
          .filter(
              file -> name(file).matches("(?is)[^.].*\\.hlog(\\.gz)?") && Files.isRegularFile(file))
          .sorted()
          .forEach(logs::add);
    }
    if (logs.isEmpty()) {
      throw new IOException("The folder " + folder + " has no file that ends in .hlog or .hlog.gz");
    }
    return logs;
  }

  boolean contains(Path file) throws IOException {
    for (Path log : paths) {
      if (Files.exists(file) && Files.isSameFile(log, file)) {
        return true;
      }
    }
    return false;
  }

  String names() {
    return paths.stream().limit(NAMED_FILES).map(LogFiles::name).collect(Collectors.joining(", "))
        + (paths.size() > NAMED_FILES ? " and " + (paths.size() - NAMED_FILES) + " more" : "");
  }

  private static String name(Path file) {
    return String.valueOf(file.getFileName());
  }
}
