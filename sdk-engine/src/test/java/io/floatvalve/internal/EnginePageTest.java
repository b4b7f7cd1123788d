package io.floatvalve.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the classes in {@code docs/internals/engine.md} exist. */
final class EnginePageTest {
  private static final Path ROOT = Path.of("..");

  /** Matches {@code Dispatcher}, {@code consume/Dispatcher} and {@code PublishLink.Listener}. */
  private static final String IN_TEXT = "`((?:[a-z]+/)*[A-Z][a-z]\\w*)[`.]";

  private static final String IN_DIAGRAM = "\\b((?:[A-Z][a-z]+)+)\\b";
  private static final Set<String> NESTED = Set.of("Unknown");

  private final String page;
  private final List<String> paths = new ArrayList<>();

  EnginePageTest() throws IOException {
    page = Files.readString(ROOT.resolve("docs/internals/engine.md"));
    for (String module :
        List.of(
            "sdk-api",
            "sdk-engine",
            "sdk-jackson",
            "sdk-rabbit",
            "sdk-pulsar",
            "sdk-spring",
            "cli")) {
      try (Stream<Path> files = Files.walk(ROOT.resolve(module).resolve("src"))) {
        files.forEach(each -> paths.add(each.toUri().getPath()));
      }
    }
  }

  @Test
  void classes_exist() {
    String diagram = page.split("```", -1)[3];

    assertThat(Stream.concat(find(IN_TEXT, page), find(IN_DIAGRAM, diagram)))
        .isNotEmpty()
        .filteredOn(name -> !NESTED.contains(name) && !exists("/" + name + ".java"))
        .isEmpty();
  }

  private boolean exists(String ending) {
    return paths.stream().anyMatch(each -> each.endsWith(ending));
  }

  private static Stream<String> find(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().map(each -> each.group(1)).distinct();
  }
}
