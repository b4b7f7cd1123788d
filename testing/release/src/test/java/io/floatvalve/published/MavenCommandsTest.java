package io.floatvalve.published;

import static io.floatvalve.published.PublishedModules.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Readers paste the documented Maven commands into bash or into PowerShell. */
final class MavenCommandsTest {
  /** Also finds options that a page tells the reader to add to a command. */
  private static final Pattern COMMAND = Pattern.compile("(\\bmvn |(?<=`)\"?-[DP])[^`\n]*");

  private static final Pattern QUOTED = Pattern.compile("\"[^\"]*\"|'[^']*'");

  /** PowerShell ends an option at a dot or a comma, and a backslash does not continue its line. */
  private static final Pattern SPLIT = Pattern.compile("(^| )-\\w\\S*[.,]|\\\\$");

  @Test
  void documentedCommands_areNotSplitByPowerShell() throws IOException {
    List<String> commands = new ArrayList<>();
    for (Path page : pages()) {
      commandsIn(Files.readString(page)).forEach(command -> commands.add(page + ": " + command));
    }

    assertThat(commands)
        .as("Write each command on one line, and quote each option with a dot or a comma")
        .isNotEmpty()
        .noneMatch(MavenCommandsTest::isSplit);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "mvn install -Dmaven.test.skip",
        "Run `mvn test -Dtest=shop.OrderTest`.",
        "mvn test \"-Da.b\" -Pcoverage,all-tests \"-Dc.d\"",
        "mvn install \\\n  -pl cli",
        "Add `-Dboot.version=4`."
      })
  void commandThatPowerShellSplits_isFound(String page) {
    assertThat(commandsIn(page)).anyMatch(MavenCommandsTest::isSplit);
  }

  @ParameterizedTest
  @ValueSource(strings = {"docs/getting-started.md", ".github/workflows/readme.yml"})
  void installCommand_isThatOfTheReadme(String file) throws IOException {
    assertThat(installCommands(file)).isNotEmpty().isEqualTo(installCommands("README.md"));
  }

  private static List<String> installCommands(String file) throws IOException {
    return commandsIn(Files.readString(ROOT.resolve(file)))
        .filter(command -> command.startsWith("mvn install"))
        .toList();
  }

  private static Stream<String> commandsIn(String page) {
    return COMMAND.matcher(page).results().map(MatchResult::group);
  }

  private static boolean isSplit(String command) {
    return SPLIT.matcher(QUOTED.matcher(command).replaceAll("quoted")).find();
  }

  /** Does not search the build folders, in which other tests create and delete files. */
  private static List<Path> pages() throws IOException {
    List<Path> pages = new ArrayList<>();
    addPages(ROOT, pages);
    return pages;
  }

  private static void addPages(Path folder, List<Path> pages) throws IOException {
    try (var files = Files.newDirectoryStream(folder, "[!.]*")) {
      for (Path file : files) {
        if (file.toString().endsWith(".md")) {
          pages.add(file);
        } else if (Files.isDirectory(file) && !file.endsWith("target")) {
          addPages(file, pages);
        }
      }
    }
  }
}
