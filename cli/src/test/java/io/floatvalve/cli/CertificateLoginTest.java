package io.floatvalve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.CertificateLogin;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTokens;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.PulsarClient;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class CertificateLoginTest {
  private static final TestAuthority AUTHORITY = TestAuthority.named("shop");

  @TempDir Path folder;

  private Run runAs(String name, Map<String, String> environment, String... arguments) {
    AUTHORITY.write(AUTHORITY.issue(name), folder, name);
    Path files = folder.resolve(name);
    Stream<String> tls =
        Stream.of(
            "--ca-file=" + files + "-authority.pem",
            "--cert-file=" + files + "-certificate.pem",
            "--key-file=" + files + "-key.pem");
    return Run.of(environment, Stream.concat(Stream.of(arguments), tls).toArray(String[]::new));
  }

  private void assertMeasures(String name, String uri) {
    Run run =
        runAs(
            name,
            Map.of(),
            "latency",
            uri,
            "--rate=10",
            "--seconds=1",
            "--warmup=0",
            "--out=" + folder.resolve("report.html"));

    assertThat(run.code()).as(run.toString()).isZero();
    assertThat(run.err()).doesNotContain("Cannot remove");
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void certificate_logsInToRabbit_unlessThereIsAPassword() {
    try (RabbitNode node = CertificateLogin.startRabbit(AUTHORITY, "billing")) {
      String uri = "amqps://localhost:" + node.tlsPort();

      assertMeasures("billing", uri);
      assertThat(runAs("stranger", Map.of(), "dead-letters", "list", uri, "dead").err())
          .contains("ACCESS_REFUSED", "client certificate")
          .doesNotContain("guest");

      node.eval("application:set_env(rabbit, auth_mechanisms, ['EXTERNAL', 'PLAIN']).");
      var guest = Map.of("FLOATVALVE_USERNAME", "guest", "FLOATVALVE_PASSWORD", "guest");
      assertThat(runAs("stranger", guest, "dead-letters", "list", uri, "dead").err())
          .contains("no queue 'dead'");
      assertThat(
              runAs(
                      "stranger",
                      Map.of(),
                      "dead-letters",
                      "list",
                      uri.replace("//", "//guest:guest@"),
                      "dead")
                  .err())
          .contains("no queue 'dead'");
    }
  }

  @Test
  @NeedsPulsar(ownProcess = true)
  void certificate_logsInToPulsar_unlessThereIsAToken() throws Exception {
    String token = PulsarTokens.issue(PulsarTokens.ROOT, Duration.ofHours(1));
    try (PulsarNode node = CertificateLogin.startPulsar(AUTHORITY);
        var plain =
            PulsarClient.builder()
                .serviceUrl(node.serviceUrl())
                .authentication(AuthenticationFactory.token(token))
                .build()) {
      plain.newConsumer().topic("dead").subscriptionName("s").subscribe().close();
      String[] list = {"dead-letters", "list", node.tlsServiceUrl(), "dead", "--subscription=s"};

      assertMeasures(PulsarTokens.ROOT, node.tlsServiceUrl());
      assertThat(runAs(PulsarTokens.ROOT, Map.of(), list).out()).contains("Found 0");
      assertThat(runAs("stranger", Map.of(), list).err()).contains("not authorized");
      assertThat(runAs("stranger", Map.of("FLOATVALVE_TOKEN", token), list).out())
          .contains("Found 0");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "key, key, has no PEM certificate",
    "certificate, certificate, openssl pkcs8",
    "certificate, missing, --key-file: cannot read"
  })
  void wrongFile_isNamed(String certificate, String key, String error) {
    AUTHORITY.write(AUTHORITY.issue("a"), folder, "a");

    Run run =
        Run.of(
            "dead-letters",
            "list",
            "amqps://",
            "dead",
            "--cert-file=" + folder.resolve("a-" + certificate + ".pem"),
            "--key-file=" + folder.resolve("a-" + key + ".pem"));

    assertThat(run.code()).isEqualTo(2);
    assertThat(run.err()).contains(error);
  }
}
