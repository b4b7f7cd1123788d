package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Address;
import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.boot.ssl.DefaultSslBundleRegistry;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.ssl.pem.PemSslStoreBundle;
import org.springframework.boot.ssl.pem.PemSslStoreDetails;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Floatvalve connects as the application does, and only if something uses it. */
@NeedsRabbit
@ExtendWith(OutputCaptureExtension.class)
final class SwitchedConnectionTest extends SwitchFixture {
  private static final TestAuthority AUTHORITY = TestAuthority.named("shop");

  private int closedPort() throws IOException {
    return proxy().refuse().port();
  }

  private int tlsPort(String certifiedHost) {
    var proxy = closeLater(TlsProxy.open(AUTHORITY.context(AUTHORITY.issue(certifiedHost)), false));
    proxy.setBrokerAddress(broker.host(), broker.port());
    return proxy.port();
  }

  /** The port keeps a wrong connection away from any broker that runs on this machine. */
  private ListenerService withFactory(boolean switched, CachingConnectionFactory factory)
      throws IOException {
    return closeLater(new ListenerService(switched))
        .with("spring.rabbitmq.port=" + closedPort())
        .withBean(CachingConnectionFactory.class, () -> factory);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ownFactory_givesItsAddressAndTls(boolean switched) throws Exception {
    var factory = new CachingConnectionFactory("localhost", tlsPort("localhost"));
    factory.getRabbitConnectionFactory().useSslProtocol(AUTHORITY.context(null));
    var service = withFactory(switched, factory).start(queue, calls::add);

    assertWorks(service);
    assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
  }

  @Test
  void addressResolver_leavesTheListenerWithSpring_whichFollowsTheBroker(CapturedOutput log)
      throws Exception {
    var first = proxy();
    var port = new AtomicInteger(first.port());
    var factory = new CachingConnectionFactory(broker.host(), closedPort());
    factory.setAddressResolver(() -> List.of(new Address(broker.host(), port.get())));
    var service = withFactory(true, factory).start(queue, calls::add);
    assertThat(log).contains("has an AddressResolver");

    port.set(broker.port());
    first.close();

    assertWorks(service);
  }

  @Test
  void brokerOfTheProperties_isKept_andDoesNotAffectHealthUntilItIsUsed(CapturedOutput log)
      throws Exception {
    var other = proxy();
    var service =
        withFactory(true, new CachingConnectionFactory(broker.host(), broker.port()))
            .with("spring.rabbitmq.addresses=127.0.0.1:" + other.port())
            .start(queue, calls::add);

    assertWorks(service);
    assertThat(log).contains("stays with Spring");
    assertThat(other.accepted()).isZero();
    service.context.getBean(Messaging.class).requireConnection(Duration.ofMinutes(1));
    assertThat(other.accepted()).isPositive();
    assertThat(log).contains("a ConnectionFactory, does not apply", "Set floatvalve.uri");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void unverifiedTls_leavesTheListenerWithSpring(boolean switched, CapturedOutput log)
      throws Exception {
    var service =
        closeLater(new ListenerService(tlsPort("elsewhere"), switched))
            .with(
                "spring.rabbitmq.ssl.enabled=true",
                "spring.rabbitmq.ssl.validate-server-certificate=false",
                "spring.rabbitmq.ssl.verify-hostname=false")
            .start(queue, calls::add);

    assertWorks(service);
    assertThat(log.toString().contains("validate-server-certificate is false")).isEqualTo(switched);
  }

  @Test
  void hostNameThatOnlyTheOwnFactoryAccepts_leavesTheListenerWithSpring(CapturedOutput log)
      throws Exception {
    var factory = new CachingConnectionFactory("localhost", tlsPort("elsewhere"));
    factory
        .getRabbitConnectionFactory()
        .setSocketFactory(AUTHORITY.context(null).getSocketFactory());
    var service = withFactory(true, factory).start(queue, calls::add);

    assertWorks(service);
    assertThat(log).contains("stays with Spring");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void sslBundle_isUsed_withAndWithoutSpringsFactory(boolean hasFactory, @TempDir Path folder)
      throws Exception {
    Path pem = Files.writeString(folder.resolve("ca.pem"), AUTHORITY.pem());
    var bundle =
        SslBundle.of(
            new PemSslStoreBundle(null, PemSslStoreDetails.forCertificate(pem.toUri().toString())));
    var service =
        closeLater(new ListenerService(tlsPort("localhost"), true))
            .with("spring.rabbitmq.host=localhost", "spring.rabbitmq.ssl.bundle=shop")
            .withBean(SslBundles.class, () -> new DefaultSslBundleRegistry("shop", bundle));
    (hasFactory ? service : service.withoutRabbitAutoConfiguration()).start();
    service.context.getBean(Messaging.class).publisher(queue, Codec.text()).open().publish("a");

    assertThat(client.take(queue, 1)).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "false", "true"})
  void withoutSpringsConfiguration_theApplicationStarts(String value) {
    var service = closeLater(new ListenerService(false)).withoutRabbitAutoConfiguration();
    if (!value.isEmpty()) {
      service.with("floatvalve.rabbit-listeners=" + value, property("outages=database"));
    }

    assertThat(service.start(queue, calls::add).health()).startsWith("UP");
  }

  @Test
  void unusedStarter_opensNoConnection_andIsMonitoredFromItsFirstUse() throws Exception {
    var proxy = proxy();
    var service =
        closeLater(new ListenerService(proxy.port(), false))
            .withBean(Queue.class, () -> new Queue(queue + ".rejected"))
            .start();
    var meters = new SimpleMeterRegistry();
    service.context.getBean(FloatvalveMetrics.class).bindTo(meters);
    assertThat(service.health()).startsWith("UP");
    assertThat(proxy.accepted()).isZero();

    proxy.refuse();
    service.context.getBean(Messaging.class);
    eventually().untilAsserted(() -> assertThat(service.health()).startsWith("DOWN"));
    service.context.getBean(FloatvalveMetrics.class).bindTo(meters); // sooner than its timer
    assertThat(meters.getMeters()).isNotEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "health.defaults.enabled=true,false",
    "health.floatvalve.enabled=true,true",
    "endpoint.health.group.readiness.include=floatvalve,true",
    "endpoint.health.group.readiness.include[0]=floatvalve,true"
  })
  void health_followsSpringsSwitch_unlessTheApplicationAsksForIt(String property, boolean present) {
    var service =
        service(true)
            .with("management.health.rabbit.enabled=false", "management." + property)
            .start();

    assertThat(service.context.containsBean("floatvalveHealthContributor")).isEqualTo(present);
  }
}
