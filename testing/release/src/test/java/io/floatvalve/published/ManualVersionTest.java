package io.floatvalve.published;

import static io.floatvalve.published.PublishedModules.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Readers install the commit that they have cloned, so its pages must ask for just that. */
final class ManualVersionTest {
  private static final Path README = ROOT.resolve("README.md");
  private static final Path FIRST_PAGE = ROOT.resolve("docs/getting-started.md");
  private static final String VERSION =
      "(?:<artifactId>floatvalve-.*\\s*<version>|io\\.floatvalve:[a-z-]+:|installs Floatvalve )(\\d[\\w.-]*)";

  @Test
  void pages_nameTheVersionThatIsInstalled() throws IOException {
    String installed = find(ROOT.resolve(".mvn/maven.config"), "-Drevision=(.*)").get(0);

    assertThat(find(README, VERSION)).as("README").containsOnly(installed);
    assertThat(find(FIRST_PAGE, VERSION)).as("the first page").containsOnly(installed);
    assertThat(find(ROOT.resolve("examples/orders/pom.xml"), "<floatvalve.version>(.*)<"))
        .as("the example that readers copy")
        .containsOnly(installed);
    for (Path page : pages()) {
      assertThat(find(page, VERSION)).as("%s", page).allMatch(installed::equals);
    }
  }

  @Test
  void installCommand_hasEachModuleThatAPageDependsOn() throws IOException {
    List<String> installed = new ArrayList<>();
    for (String module : find(FIRST_PAGE, "mvn install [^`]* -pl (\\S+)").get(0).split(",", -1)) {
      installed.addAll(find(ROOT.resolve(module + "/pom.xml"), "(?m)^  <artifactId>(.*)<"));
    }
    List<String> needed = new ArrayList<>();
    for (Path page : pages()) {
      needed.addAll(find(page, "(?:<artifactId>|\"io\\.floatvalve:)(floatvalve-[a-z-]+)"));
    }

    assertThat(needed).isNotEmpty().isSubsetOf(installed);
  }

  private static List<Path> pages() throws IOException {
    List<Path> pages = new ArrayList<>(List.of(README));
    try (var files = Files.newDirectoryStream(ROOT.resolve("docs"), "*.md")) {
      files.forEach(pages::add);
    }
    return pages;
  }

  private static List<String> find(Path file, String pattern) throws IOException {
    return Pattern.compile(pattern)
        .matcher(Files.readString(file))
        .results()
        .map(each -> each.group(1))
        .toList();
  }
}
