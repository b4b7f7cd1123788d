package io.floatvalve.published;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class QuickTestsTest {
  private static final Path ROOT = Path.of("../..");

  /** The POMs for Spring do not inherit from the top one. */
  @ParameterizedTest
  @ValueSource(
      strings = {".", "testing/spring/orders", "testing/spring/migration", "testing/spring/outbox"})
  void maven_selectsTheSameTestsAsCheck(String module) throws IOException {
    Matcher tags =
        Pattern.compile("quick_tests\\(\\).*'--include-tag=(.*)'")
            .matcher(Files.readString(ROOT.resolve("check")));

    assertThat(tags.find()).isTrue();
    assertThat(ROOT.resolve(module).resolve("pom.xml"))
        .content()
        .contains(
            "<groups>" + tags.group(1).replace("&", "&amp;") + "</groups>", "<id>all-tests</id>");
  }
}
