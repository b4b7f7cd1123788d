package io.floatvalve.published;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Finds the folders of the published modules. */
final class PublishedModules {
  static final Path ROOT = Path.of("..", "..");

  private PublishedModules() {}

  static List<Path> all() throws IOException {
    try (Stream<Path> folders = Files.list(ROOT)) {
      return folders
          .filter(folder -> folder.getFileName().toString().startsWith("sdk-"))
          .filter(folder -> Files.exists(folder.resolve("pom.xml")))
          .filter(folder -> Files.exists(folder.resolve("src/main/java")))
          .sorted()
          .toList();
    }
  }
}
