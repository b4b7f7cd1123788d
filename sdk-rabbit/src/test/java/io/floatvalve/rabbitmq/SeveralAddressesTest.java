package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * The broker's name has several IP addresses, as with round-robin DNS or a headless service. The
 * service runs in a JVM of its own, because a JVM chooses its hosts file only once.
 */
@NeedsRabbit
@EnabledOnOs(value = OS.LINUX, disabledReason = "needs the loopback address 127.0.0.2")
final class SeveralAddressesTest {
  private static final String NAME = "cluster.test";
  private static final String FIRST = "127.0.0.2";
  private static final String SECOND = "127.0.0.1"; // where the proxies listen

  private final RabbitNode node = RabbitNode.shared();
  private final ConsumerFixture fixture = new ConsumerFixture(node);
  private final List<String> options = new ArrayList<>(List.of("-XX:TieredStopAtLevel=1"));
  private final List<Process> services = new ArrayList<>();
  private final Path folder;

  SeveralAddressesTest(@TempDir Path folder) {
    this.folder = folder;
  }

  @AfterEach
  void stop() {
    services.forEach(ChildProcesses::kill);
    fixture.close();
  }

  @Test
  void firstNodeStops_serviceMovesToTheSecond() throws Exception {
    try (FaultProxy second = node.openProxy();
        FaultProxy first = second.openTwinAt(FIRST)) {
      resolveTo(FIRST, SECOND);
      Process service = start("amqp", first.port(), 0);
      assertEchoes(service, "before");
      assertThat(second.accepted()).isZero();

      first.refuse().cut(FaultProxy.Cut.RESET);

      assertEchoes(service, "after");
    }
  }

  @Test
  void refusingIpv6Address_isFollowedByTheIpv4Address() throws Exception {
    try (FaultProxy proxy = node.openProxy()) {
      resolveTo("::1", SECOND);
      options.add("-Djava.net.preferIPv6Addresses=true");

      assertEchoes(start("amqp", proxy.port(), 0), "hello");
    }
  }

  @Test
  void shuffleAddresses_spreadsInstancesOverTheAddressesOfOneName() throws Exception {
    try (FaultProxy second = node.openProxy();
        FaultProxy first = second.openTwinAt(FIRST)) {
      resolveTo(FIRST, SECOND);

      assertEchoes(start("amqp", first.port(), 24), "hello");

      assertThat(second.accepted()).isPositive();
    }
  }

  @Test
  void certificateForTheName_isAcceptedAtTheSecondAddress() throws Exception {
    try (TlsProxy proxy = tlsProxyFor(NAME)) {
      resolveTo(FIRST, SECOND);

      assertEchoes(start("amqps", proxy.port(), 0), "hello");
    }
  }

  @Test
  void certificateForAnotherNameOfTheAddress_isRejected() throws Exception {
    try (TlsProxy proxy = tlsProxyFor("localhost")) {
      resolveTo(FIRST, SECOND);

      start("amqps", proxy.port(), 0);

      awaitOutput("the broker's certificate is for another host");
      assertThat(proxy.clientsThatSentData()).isZero();
    }
  }

  @Test
  void missingTls_isDiagnosedAtTheAddressThatAnswers() throws Exception {
    try (TlsProxy proxy = tlsProxyFor(NAME)) {
      resolveTo(FIRST, SECOND);

      start("amqp", proxy.port(), 0);

      awaitOutput("this port uses TLS, use amqps://");
    }
  }

  private void resolveTo(String... addresses) throws IOException {
    List<String> lines = new ArrayList<>(List.of("127.0.0.1 localhost"));
    Stream.of(addresses).forEach(each -> lines.add(each + " " + NAME));
    options.add("-Djdk.net.hosts.file=" + Files.write(folder.resolve("hosts"), lines));
  }

  /** The service trusts the certificate's authority. */
  private TlsProxy tlsProxyFor(String host) throws Exception {
    TestAuthority authority = TestAuthority.named("ours");
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    trusted.setCertificateEntry(
        "authority",
        CertificateFactory.getInstance("X.509")
            .generateCertificate(new ByteArrayInputStream(authority.pem().getBytes(UTF_8))));
    Path file = folder.resolve("trusted.p12");
    try (OutputStream out = Files.newOutputStream(file)) {
      trusted.store(out, "public".toCharArray());
    }
    options.add("-Djavax.net.ssl.trustStore=" + file);
    options.add("-Djavax.net.ssl.trustStorePassword=public");
    TlsProxy proxy = TlsProxy.open(authority.context(authority.issue(host)), false);
    proxy.setBrokerAddress(node.host(), node.port());
    return proxy;
  }

  private Process start(String scheme, int port, int shufflingInstances) throws Exception {
    String uri =
        node.uri()
            .replaceFirst("^amqp", scheme)
            .replace(node.host() + ":" + node.port(), NAME + ":" + port);
    Process service =
        ChildJvm.of(EchoService.class, uri, fixture.queue("classic"), "" + shufflingInstances)
            .options(options.toArray(String[]::new))
            .startWritingTo(folder.resolve("output"));
    services.add(service);
    return service;
  }

  private void assertEchoes(Process service, String text) throws IOException {
    service.getOutputStream().write((text + "\n").getBytes(UTF_8));
    service.getOutputStream().flush();
    awaitOutput("handled " + text);
  }

  private void awaitOutput(String text) {
    eventually().untilAsserted(() -> assertThat(folder.resolve("output")).content().contains(text));
  }
}
