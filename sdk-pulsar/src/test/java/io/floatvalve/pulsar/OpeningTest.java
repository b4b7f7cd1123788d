package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.pulsar.internal.client.ClientSettings;
import io.floatvalve.pulsar.internal.partition.SubscriptionSettings;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** If a consumer cannot be opened, the exception has the right kind and contains the address. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class OpeningTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static BrokerException openingFailure(PulsarBroker broker, ReceiveRequest request) {
    BrokerException e =
        catchThrowableOfType(
            BrokerException.class,
            () -> broker.openReceive(request, new BrokerFixture.RecordingListener()));
    assertThat(e).isNotNull();
    return e;
  }

  private static ReceiveRequest request(
      Address from,
      @Nullable String group,
      Ordering ordering,
      SubscriptionSettings nativeSettings,
      Duration timeout) {
    return new ReceiveRequest(
        List.of(from),
        group,
        ordering,
        1,
        4,
        10,
        1 << 20,
        1 << 20,
        () -> 1 << 20,
        List.of(),
        null,
        1,
        nativeSettings,
        timeout);
  }

  @Test
  void contradictorySettings_throwBeforeConnecting() throws Exception {
    try (Socket closed = new Socket()) { // bound, but not listening
      closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      PulsarBroker broker =
          new PulsarBroker(BrokerFixture.at("pulsar://127.0.0.1:" + closed.getLocalPort()));
      try {
        Address topic = Address.topic("t");
        var shared = BrokerFixture.type(SubscriptionType.Shared);

        BrokerException ordering =
            openingFailure(broker, request(topic, "s", Ordering.TOTAL, shared, TIMEOUT));
        assertThat(ordering.kind()).isEqualTo(Kind.INVALID);
        assertThat(ordering)
            .hasMessageContainingAll("Failover", "Shared", "127.0.0.1:" + closed.getLocalPort());

        BrokerException nonPersistent =
            openingFailure(
                broker,
                request(
                    Address.topic("non-persistent://public/default/t"),
                    "s",
                    Ordering.NONE,
                    BrokerFixture.subscription(),
                    TIMEOUT));
        assertThat(nonPersistent.kind()).isEqualTo(Kind.INVALID);
        assertThat(nonPersistent).hasMessageContaining("non-persistent topics are not supported");

        assertThat(
                openingFailure(
                        broker,
                        request(topic, null, Ordering.NONE, BrokerFixture.subscription(), TIMEOUT))
                    .kind())
            .isEqualTo(Kind.INVALID);

      } finally {
        broker.close(BrokerFixture.CLOSE_TIMEOUT);
      }
    }
  }

  /**
   * Pulsar's client throws an IllegalStateException if the process has no free file descriptors.
   * Floatvalve must try again later, as it does with an unreachable broker.
   */
  @Test
  void failedStartOfTheClient_isTreatedLikeAnUnreachableBroker() throws Exception {
    try (Socket closed = new Socket()) { // bound, but not listening
      closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      Authentication failing =
          (Authentication)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(),
                  new Class<?>[] {Authentication.class},
                  (proxy, method, arguments) -> {
                    if (method.getName().equals("start")) {
                      throw new IllegalStateException("failed to create a child event loop");
                    }
                    return null;
                  });
      PulsarBroker broker =
          new PulsarBroker(
              new ClientSettings(
                  "pulsar://127.0.0.1:" + closed.getLocalPort(),
                  null,
                  client -> client.authentication(failing)));
      try {
        ReceiveRequest request =
            request(Address.topic("t"), "s", Ordering.NONE, BrokerFixture.subscription(), TIMEOUT);

        assertThat(openingFailure(broker, request).kind()).isEqualTo(Kind.UNREACHABLE);
      } finally {
        broker.close(Duration.ZERO);
      }
    }
  }

  @Test
  void closedPort_isReportedAsUnreachable() throws Exception {
    try (Socket closed = new Socket()) { // bound, but not listening
      closed.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      int port = closed.getLocalPort();
      PulsarBroker broker = new PulsarBroker(BrokerFixture.at("pulsar://127.0.0.1:" + port));
      try {
        BrokerException e =
            openingFailure(
                broker,
                request(
                    Address.topic("t"),
                    "s",
                    Ordering.NONE,
                    BrokerFixture.subscription(),
                    Duration.ofMillis(500)));

        assertThat(e.kind()).isEqualTo(Kind.UNREACHABLE);
        assertThat(e).hasMessageContaining("127.0.0.1:" + port);
      } finally {
        broker.close(BrokerFixture.CLOSE_TIMEOUT);
      }
    }
  }

  @Test
  void secondExclusiveConsumer_isReportedAsConflict(PulsarNode node) {
    PulsarBroker broker = new PulsarBroker(BrokerFixture.at(node.serviceUrl()));
    try {
      ReceiveRequest request =
          request(
              Address.topic(BrokerFixture.topic("excl")),
              "s",
              Ordering.TOTAL,
              BrokerFixture.type(SubscriptionType.Exclusive),
              TIMEOUT);
      broker.openReceive(request, new BrokerFixture.RecordingListener());

      assertThat(openingFailure(broker, request).kind()).isEqualTo(Kind.CONFLICT);
    } finally {
      broker.close(BrokerFixture.CLOSE_TIMEOUT);
    }
  }

  @Test
  void unknownTopic_isReportedAsNotFound(PulsarNode node) {
    Address topic = Address.topic(BrokerFixture.namespaceWithoutTopicCreation(node) + "/nowhere");
    PulsarBroker broker = new PulsarBroker(BrokerFixture.at(node.serviceUrl()));
    try {
      BrokerException e =
          openingFailure(
              broker, request(topic, "s", Ordering.NONE, BrokerFixture.subscription(), TIMEOUT));

      assertThat(e.kind()).isEqualTo(Kind.NOT_FOUND);
      assertThat(e).hasMessageContaining("nowhere");
    } finally {
      broker.close(BrokerFixture.CLOSE_TIMEOUT);
    }
  }

  @Test
  void secrets_areNotPrintedWithTheSettings() {
    var settings =
        new ClientSettings(
            "pulsar://localhost:6650",
            () -> "s3cret",
            client -> client.authentication(AuthenticationFactory.token("s3cret")));

    assertThat(settings.toString()).contains("localhost:6650").doesNotContain("s3cret");
    assertThatThrownBy(() -> BrokerFixture.at("pulsar://me:s3cret@localhost:6650"))
        .isInstanceOf(IllegalArgumentException.class)
        .message()
        .doesNotContain("s3cret");
  }
}
