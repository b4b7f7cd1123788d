package io.floatvalve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class UsageTest {
  @TempDir Path folder;

  @ParameterizedTest
  @ValueSource(strings = {"", "dead-letters", "dead-letters delete"})
  void commandWithoutArguments_printsItsUsage(String line) {
    Run run = Run.of(line.isEmpty() ? new String[0] : line.split(" "));

    assertThat(run.code()).isEqualTo(2);
    assertThat(run.err())
        .contains(("Usage: floatvalve " + line).strip(), "floatvalve dead-letters list amqp://");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "list no-uri q --password s3cret",
        "list --password s3cret no-uri q",
        "list no-uri q --token=s3cret",
        "list no-uri q --limit --password=s3cret",
        "list no-uri q --pw s3cret",
        "list no-uri q --pw=s3cret",
        "list no-uri q -ps3cret",
      })
  void valueOfAnUnknownOption_isHidden(String line) {
    Run run = Run.of(("dead-letters " + line).split(" "));

    assertThat(run.code()).isEqualTo(2);
    assertThat(run.err()).contains("Unknown option: '-").doesNotContain("s3cret");
    assertThat(run.err().contains("FLOATVALVE_PASSWORD"))
        .isEqualTo(line.matches(".*--(pass|token).*"));
  }

  @Test
  @NeedsRabbit
  void privateAuthority_isTrustedOnRabbit(RabbitNode node) throws Exception {
    TestAuthority authority = TestAuthority.named("private");
    Path pem = Files.writeString(folder.resolve("ca.pem"), authority.pem());
    Path other = Files.writeString(folder.resolve("other.pem"), TestAuthority.named("other").pem());
    Path empty = Files.writeString(folder.resolve("empty.pem"), "");
    String queue = UUID.randomUUID() + ".dead";
    try (TlsProxy tls = TlsProxy.open(authority.context(authority.issue("localhost")), false);
        RabbitMessaging messaging = RabbitMessaging.create(node.uri())) {
      messaging.declare(queue);
      tls.setBrokerAddress(node.host(), node.port());
      String uri = "amqps://localhost:" + tls.port();

      assertThat(Run.of("dead-letters", "list", uri, queue, "--ca-file=" + pem).out())
          .contains("Found 0");
      assertThat(Run.of("dead-letters", "list", uri, queue, "--ca-file=" + other).err())
          .contains("not signed by a trusted authority");
      assertThat(Run.of("dead-letters", "list", uri, queue, "--ca-file=" + empty).err())
          .contains("has no PEM certificate");
    }
  }
}
