package io.floatvalve.published;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link RoundTrip} with the libraries that {@code docs/versions.md} allows. */
@NeedsRabbit
final class LibraryVersionsTest {
  private static final String RECEIVED = "Received Order[id=1]";

  private final List<String> jars =
      new ArrayList<>(List.of(System.getProperty("java.class.path").split(File.pathSeparator)));

  @TempDir private Path folder;

  @Test
  void netty_canBeExcluded(RabbitNode node) throws Exception {
    exclude("netty");

    assertThat(run(node)).contains(RECEIVED).doesNotContain("Error");
  }

  @Test
  void olderNetty_works(RabbitNode node) throws Exception {
    exclude("netty");
    for (String each : List.of("buffer", "codec", "common", "handler", "transport")) {
      add("netty-" + each + "-4.1.75.Final");
    }

    assertThat(run(node)).contains(RECEIVED).doesNotContain("Error");
  }

  @Test
  void lowestVersions_work(RabbitNode node) throws Exception {
    exclude("netty");
    replace("amqp-client", "5.18.0");
    replace("jackson-core", "3.0.0");
    replace("jackson-databind", "3.0.0");
    replace("jackson-annotations", "2.20");

    assertThat(run(node)).contains(RECEIVED).doesNotContain("Error");
  }

  @Test
  void tooOldAnnotationsOfJackson_failWithTheRemedy(RabbitNode node) throws Exception {
    replace("jackson-annotations", "2.20");

    assertThat(run(node)).contains("MessagingException", "jackson-annotations 2.21 or newer");
  }

  private void replace(String library, String version) {
    exclude(library);
    add(library + "-" + version);
  }

  private void exclude(String library) {
    assertThat(jars.removeIf(each -> new File(each).getName().startsWith(library))).isTrue();
  }

  private void add(String name) {
    Path jar = Path.of("target/older-libraries", name + ".jar");
    assertThat(jar).exists();
    jars.add(jar.toString());
  }

  private String run(RabbitNode node) throws Exception {
    Path output = folder.resolve("output");
    Process process =
        ChildJvm.of(RoundTrip.class, node.uri())
            .options("-XX:TieredStopAtLevel=1")
            .classPath(String.join(File.pathSeparator, jars))
            .startWritingTo(output);
    try {
      process.waitFor();
      return Files.readString(output);
    } finally {
      process.destroyForcibly();
    }
  }
}
