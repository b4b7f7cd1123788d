package io.floatvalve.internal.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares the codes of findings with {@code docs/health.md}. */
final class FindingsPageTest {
  private static final Pattern IN_PAGE = Pattern.compile("`([a-z-]+)`");
  private static final Pattern IN_SOURCE =
      Pattern.compile("new (?:Health\\.)?Finding\\(\\s*\"([^\"]+)\"");

  @Test
  void allFindings_areListed() throws IOException {
    String page = Files.readString(Path.of("../docs/health.md"));
    int begin = page.indexOf("\n## Findings\n");
    Set<String> listed = new TreeSet<>();
    for (String row : page.substring(begin, page.indexOf("\n## ", begin + 1)).split("\n", -1)) {
      if (row.startsWith("| `")) {
        IN_PAGE
            .matcher(row.split("\\|", -1)[1])
            .results()
            .forEach(code -> listed.add(code.group(1)));
      }
    }

    assertThat(listed).containsExactlyElementsOf(codesInSource());
  }

  /**
   * Reads the source, because the adapters create findings too, and this module cannot call them.
   */
  private static Set<String> codesInSource() throws IOException {
    Set<String> codes = new TreeSet<>();
    for (String module :
        List.of("sdk-api", "sdk-engine", "sdk-rabbit", "sdk-pulsar", "sdk-jdbc", "sdk-spring")) {
      try (Stream<Path> files = Files.walk(Path.of("..", module, "src/main/java"))) {
        for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
          IN_SOURCE
              .matcher(Files.readString(file))
              .results()
              .forEach(code -> codes.add(code.group(1)));
        }
      }
    }
    return codes;
  }
}
