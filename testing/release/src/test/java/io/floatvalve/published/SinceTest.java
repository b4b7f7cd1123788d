package io.floatvalve.published;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares the sources with those of the last release, so it needs the history of the clone. */
@Tag("slow")
final class SinceTest {
  @Test
  void newPublicApi_namesItsVersion() throws Exception {
    String release = find("testing/release/build-releases", "(\\p{XDigit}{40})\\s+\\)");
    String since = "@since " + find(".mvn/maven.config", "-Drevision=([\\d.]+)");
    List<String> releasedFiles = git("ls-tree", "-r", "--name-only", release).lines().toList();

    List<String> unmarked = new ArrayList<>();
    for (String file : publicSources()) {
      String released = releasedFiles.contains(file) ? git("show", release + ":" + file) : "";
      unmarked.addAll(additionsWithout(since, released, read(file)));
    }

    assertThat(unmarked).as("new API whose Javadoc lacks '%s'", since).isEmpty();
  }

  @Test
  void newTypesOverloadsAndConstants_areFound_butNotTheMembersOfANewType() throws IOException {
    String released = "public interface A { void m(); enum E { X } }";
    String current =
        """
        public interface A {
          void m();
          void m(int i);
          /** @since 2 */ void marked();
          private void hidden() {}
          enum E { X, Y }
          interface B { void n(); }
        }
        """;

    assertThat(additionsWithout("@since 2", released, current))
        .containsExactly("A/m[int]", "A/E/Y", "A/B");
  }

  private static List<String> additionsWithout(String since, String released, String current)
      throws IOException {
    Set<String> old =
        Set.copyOf(
            PublicDeclaration.allOf(released).stream().map(PublicDeclaration::name).toList());
    return PublicDeclaration.allOf(current).stream()
        .filter(each -> each.owner().isEmpty() || old.contains(each.owner()))
        .filter(each -> !old.contains(each.name()) && !each.javadoc().contains(since))
        .map(PublicDeclaration::name)
        .toList();
  }

  private static List<String> publicSources() throws IOException {
    List<String> sources = new ArrayList<>();
    for (Path module : PublishedModules.all()) {
      try (Stream<Path> files = Files.walk(module.resolve("src/main/java"))) {
        files
            .map(file -> PublishedModules.ROOT.relativize(file).toString())
            .filter(file -> file.endsWith(".java") && !file.contains("/internal/"))
            .forEach(sources::add);
      }
    }
    return sources;
  }

  private static String read(String file) throws IOException {
    return Files.readString(PublishedModules.ROOT.resolve(file));
  }

  private static String find(String file, String pattern) throws IOException {
    Matcher matcher = Pattern.compile(pattern).matcher(read(file));
    assertThat(matcher.find()).as("%s has %s", file, pattern).isTrue();
    return matcher.group(1);
  }

  private static String git(String... arguments) throws IOException, InterruptedException {
    ProcessBuilder command = new ProcessBuilder("git", "-C", PublishedModules.ROOT.toString());
    command.command().addAll(List.of(arguments));
    Process git = command.redirectErrorStream(true).start();
    String output = new String(git.getInputStream().readAllBytes(), UTF_8);
    assertThat(git.waitFor()).as("git needs the whole history: %s", output).isZero();
    return output;
  }
}
