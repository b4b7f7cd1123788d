package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks the direction between the internal packages. Each may also use the public types of the
 * root package, and the compiler keeps it from using the others. The test reads the sources,
 * because the class files do not show the constants that the compiler has inlined.
 */
final class ArchitectureTest {
  private static final Path INTERNAL = Path.of("src/main/java/io/floatvalve/spring/internal");

  /** From the highest to the lowest. */
  private static final List<String> PACKAGES =
      List.of(
          "hints",
          "container",
          "migration",
          "topology",
          "outbox",
          "listener",
          "argument",
          "connection",
          "properties",
          "transaction",
          "json");

  @Test
  void eachInternalPackage_isListed() throws IOException {
    try (Stream<Path> files = Files.walk(INTERNAL)) {
      assertThat(
              files
                  .filter(Files::isDirectory)
                  .skip(1)
                  .map(each -> INTERNAL.relativize(each).toString()))
          .containsExactlyInAnyOrderElementsOf(PACKAGES);
    }
  }

  @Test
  void eachInternalPackage_usesOnlyThoseBelowIt() throws IOException {
    for (int level = 1; level < PACKAGES.size(); level++) {
      for (Path file : filesOf(PACKAGES.get(level))) {
        String source = Files.readString(file).replaceAll("\\s", "");

        assertThat(PACKAGES.subList(0, level))
            .as("the packages above %s", file)
            .noneMatch(higher -> source.contains("spring.internal." + higher + "."));
      }
    }
  }

  @Test
  void containers_doNotImportTheirFactory() throws IOException {
    for (Path file : filesOf("container")) {
      assertThat(file).content().doesNotContain("spring.FloatvalveListenerContainerFactory");
    }
  }

  private static List<Path> filesOf(String name) throws IOException {
    try (Stream<Path> files = Files.list(INTERNAL.resolve(name))) {
      return files.toList();
    }
  }
}
