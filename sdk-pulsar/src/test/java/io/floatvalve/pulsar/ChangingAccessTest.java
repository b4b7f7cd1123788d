package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.awaitFinding;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTokens;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Permissions and tokens that fail for a while. */
@NeedsPulsar(ownProcess = true)
@Timeout(180)
final class ChangingAccessTest {
  private static final String TOKEN = PulsarTokens.issue("app", Duration.ofDays(1));
  private static PulsarNode node;

  private final String open = "public/" + topic("open");
  private final String guarded = "public/" + topic("guarded");
  private final String orders = "persistent://" + open + "/orders";
  private final String refunds = "persistent://" + guarded + "/refunds";
  private final Set<String> handled = ConcurrentHashMap.newKeySet();
  private volatile boolean supplierFails;

  @BeforeAll
  static void startBroker() {
    List<String> settings = new ArrayList<>(PulsarTokens.settings());
    settings.add("anonymousUserRole=root"); // for `rest()` and the plain client
    node = PulsarNode.start(settings);
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  @BeforeEach
  void createNamespaces() {
    node.rest().createNamespace(open);
    node.rest().createNamespace(guarded);
    grant(open);
  }

  private static void grant(String namespace) {
    node.rest()
        .send("POST", "namespaces/" + namespace + "/permissions/app", "[\"produce\",\"consume\"]");
  }

  private String token() {
    if (supplierFails) {
      throw new IllegalStateException("the vault is sealed");
    }
    return TOKEN;
  }

  private void awaitHandled(int count) {
    eventually().untilAsserted(() -> assertThat(handled).hasSize(count));
  }

  private static void awaitUp(PulsarMessaging messaging) {
    eventually().untilAsserted(() -> assertThat(messaging.health().findings()).isEmpty());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void forbiddenTopic_failsAlone_andComesBack(boolean atTheStart) throws Exception {
    node.rest().createTopic(refunds);
    node.rest().createSubscriptionFromFirst(refunds, "s");
    if (!atTheStart) {
      grant(guarded);
    }
    try (var messaging =
        watch(BrokerFixture.builder(node.serviceUrl()).token(this::token).build())) {
      messaging
          .consumer(List.of(refunds, orders), Codec.text())
          .subscription("s")
          .start(delivery -> handled.add(delivery.value()));
      if (!atTheStart) {
        send(node, refunds, 0, 1);
        awaitHandled(1);
        node.rest().send("DELETE", "namespaces/" + guarded + "/permissions/app", "");
      }

      awaitFinding(messaging, "partition-unavailable", refunds, "permission consume");
      send(node, orders, 0, 20);
      send(node, refunds, 20, 25);
      awaitHandled(20);

      grant(guarded);

      awaitHandled(25);
      awaitUp(messaging);
    }
  }

  @Test
  void tokenSupplierThatFailsLater_isNamed() throws Exception {
    try (FaultProxy proxy = node.openProxy();
        var messaging = watch(BrokerFixture.builder(proxy).token(this::token).build())) {
      var publisher = messaging.publisher(orders, Codec.text()).open();
      messaging
          .consumer(orders, Codec.text())
          .subscription("s")
          .start(delivery -> handled.add(delivery.value()));
      publisher.publish("before");
      awaitHandled(1);

      supplierFails = true;
      proxy.cut(FaultProxy.Cut.RESET);

      eventually()
          .untilAsserted(
              () ->
                  assertThat(messaging.health().findings())
                      .map(Health.Finding::toString)
                      .filteredOn(each -> each.contains("token supplier failed"))
                      .as("of the publisher and the consumer")
                      .hasSize(2)
                      .allMatch(each -> each.contains("the vault is sealed")));
      supplierFails = false;
      publisher.publish("after");
      awaitHandled(2);
    }
  }

  /** The connection for copies opens with the first failed message. */
  @Test
  void withoutAToken_retriesWaitInMemory() throws Exception {
    try (var messaging =
        watch(BrokerFixture.builder(node.serviceUrl()).token(this::token).build())) {
      var consumer = BrokerFixture.from(messaging, orders).pull();
      send(node, orders, 0, 1);
      var first = requireNonNull(consumer.poll(TIMEOUT));
      supplierFails = true;

      first.retryAfter(Duration.ofMillis(10));

      assertThat(requireNonNull(consumer.poll(TIMEOUT), "no retry").attempt()).isEqualTo(2);
      awaitFinding(messaging, "retries-in-process", "token supplier failed");
    }
  }

  @Test
  void denialOverHttp_isNamed() {
    node.rest().createTopic(orders);
    try (var messaging = watch(BrokerFixture.builder(node.adminUrl()).token(this::token).build())) {
      messaging.publisher(orders, Codec.text()).open().publish("allowed");

      BrokerFixture.from(messaging, orders).pull();
      eventually()
          .untilAsserted(
              () ->
                  assertThatThrownBy(() -> BrokerFixture.from(messaging, refunds).pull())
                      .hasMessageContainingAll(refunds, "Unauthorized"));
    }
  }
}
