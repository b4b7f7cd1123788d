package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Runs a program with log level DEBUG for all libraries, and searches its output for secrets. */
public final class SecretSearch {
  private SecretSearch() {}

  /**
   * Runs a program until it ends.
   *
   * @param arguments the arguments for {@code main}. They may contain the secrets
   * @return everything that it printed and logged
   */
  public static String run(Class<?> program, Path folder, String... arguments)
      throws IOException, InterruptedException {
    Path output = folder.resolve("output");
    Process process =
        ChildJvm.of(program, arguments)
            .options("-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=debug")
            .startWritingTo(output);
    try {
      assertThat(process.waitFor(150, TimeUnit.SECONDS)).as("the program ended in time").isTrue();
    } finally {
      process.destroyForcibly();
    }
    return Files.readString(output);
  }

  /**
   * Fails if a text contains the secret in plain text, URL-encoded, or Base64-encoded as in a
   * login.
   */
  public static void assertNoSecret(String text, String user, String secret) {
    for (String each :
        List.of(
            secret,
            URLEncoder.encode(secret, UTF_8),
            Base64.getEncoder().encodeToString((user + ":" + secret).getBytes(UTF_8)),
            Base64.getEncoder().encodeToString(("\0" + user + "\0" + secret).getBytes(UTF_8)))) {
      int at = text.indexOf(each);
      assertThat(at < 0 ? "" : text.substring(Math.max(0, at - 200), at))
          .as("a secret follows this text")
          .isEmpty();
    }
  }
}
