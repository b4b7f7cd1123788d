package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTokens;
import io.floatvalve.testkit.Readings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Retries and dead letters under the policies and permissions that an operator has set. */
@NeedsPulsar(ownProcess = true)
@Timeout(180)
final class FailureTopicsTest {
  private static final Duration DELAY = Duration.ofSeconds(2);
  private static final String ROOT_TOKEN = PulsarTokens.issue("root", Duration.ofDays(1));
  private static PulsarNode node;
  private static PulsarClient plain;

  private final String namespace = "public/" + topic("operated");
  private final String topic = "persistent://" + namespace + "/orders";
  private final String retries = topic + "-s-RETRY";
  private final String dead = topic + "-dead";
  private final PulsarMessaging messaging =
      watch(
          BrokerFixture.builder(node.serviceUrl())
              .token(() -> PulsarTokens.issue("app", Duration.ofDays(1)))
              .build());

  @BeforeAll
  static void startBroker() throws Exception {
    List<String> settings = new ArrayList<>(PulsarTokens.settings());
    settings.add("anonymousUserRole=root"); // `rest()` sends no token
    node = PulsarNode.start(settings);
    plain =
        PulsarClient.builder()
            .serviceUrl(node.serviceUrl())
            .authentication(AuthenticationFactory.token(ROOT_TOKEN))
            .build();
  }

  @AfterAll
  static void stopBroker() throws Exception {
    plain.shutdown();
    node.close();
  }

  @BeforeEach
  void createNamespace() {
    node.rest().createNamespace(namespace);
    setPolicy("permissions/app", "[\"produce\",\"consume\"]");
  }

  @AfterEach
  void closeMessaging() {
    messaging.close();
  }

  private void setPolicy(String name, String json) {
    node.rest().send("POST", "namespaces/" + namespace + "/" + name, json);
  }

  private static String path(String topic) {
    return topic.replace(":/", "");
  }

  private PulsarConsumerBuilder<String> consumer() {
    return messaging.consumer(topic, Codec.text()).subscription("s").retryDelays(DELAY);
  }

  private static void send(String topic, Map<String, String> properties) throws Exception {
    try (var producer = plain.newProducer(Schema.STRING).topic(topic).create()) {
      producer.newMessage().value("order").key("k").properties(properties).send();
    }
  }

  private Delivery<String> sendAndReceive(PullConsumer<String> consumer) throws Exception {
    send(topic, Map.of());
    return requireNonNull(consumer.poll(TIMEOUT));
  }

  private static void assertSecondAttempt(PullConsumer<String> consumer) throws Exception {
    Delivery<String> again = requireNonNull(consumer.poll(TIMEOUT));
    assertThat(again.value()).isEqualTo("order");
    assertThat(again.attempt()).isEqualTo(2);
    again.ack();
  }

  private static void awaitBacklog(String topic, long messages) {
    eventually().ignoreExceptions().until(() -> BrokerFixture.backlog(node, topic) == messages);
  }

  @Test
  void withoutProducePermission_retriesWaitInMemory() throws Exception {
    setPolicy("permissions/app", "[\"consume\"]");
    var consumer = consumer().pull();
    sendAndReceive(consumer).retry();

    assertSecondAttempt(consumer);
    BrokerFixture.awaitFinding(messaging, "retries-in-process", retries, "permission produce");
  }

  @Test
  void delayAboveTheBrokersLimit_waitsInMemory() throws Exception {
    setPolicy(
        "delayedDelivery", "{\"active\":true,\"tickTime\":1000,\"maxDeliveryDelayInMillis\":100}");
    var consumer = consumer().pull();
    sendAndReceive(consumer).retry();

    assertSecondAttempt(consumer);
    BrokerFixture.awaitFinding(messaging, "retries-in-process", retries, "delay");
  }

  @Test
  void withoutDelayedDelivery_delaysHold() throws Exception {
    setPolicy("delayedDelivery", "{\"active\":false,\"tickTime\":1000}");
    var consumer = consumer().pull();
    sendAndReceive(consumer).retryAfter(Duration.ofHours(1));
    awaitBacklog(retries, 1);
    Delivery<String> second = sendAndReceive(consumer);
    assertThat(second.attempt()).isEqualTo(1);
    long failed = System.currentTimeMillis();
    second.retry();

    assertSecondAttempt(consumer);
    assertThat(System.currentTimeMillis() - failed).isGreaterThan(DELAY.toMillis() - 100);
    consumer.close();
    awaitBacklog(retries, 1);
  }

  /** The retry has only the properties that all versions of Floatvalve write. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void orderedConsumer_readsWaitingRetries(boolean byKey) throws Exception {
    node.rest().createTopic(retries);
    node.rest().createSubscriptionFromFirst(retries, "s");
    send(
        retries,
        Map.of(
            "floatvalve-attempts",
            "1",
            "floatvalve-origin-topic",
            topic,
            "floatvalve-origin-id",
            "1:2:-1"));

    assertSecondAttempt((byKey ? consumer().orderedBy(m -> m.key()) : consumer().ordered()).pull());
    awaitBacklog(retries, 0);
  }

  @Test
  void retryTopicThatAppearsLater_isRead() throws Exception {
    var consumer =
        consumer()
            .ordered()
            .configureConsumer(c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))
            .pull();
    sendAndReceive(consumer).ack();
    assertThat(node.rest().send("GET", "persistent/" + namespace, ""))
        .contains(topic)
        .doesNotContain(retries);

    node.rest().createPartitionedTopic(retries, 2);
    send(retries, Map.of("RECONSUMETIMES", "1", "DELAY_TIME", "no number"));

    assertSecondAttempt(consumer);
  }

  @Test
  void roleThatMayNotListTopics_findsItsRetries_butNoPattern() throws Exception {
    Pattern pattern = Pattern.compile(namespace + "/refunds.*");
    var unused =
        messaging
            .consumer(pattern, Codec.text())
            .subscription("s")
            .configureConsumer(c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))
            .pull();
    for (String each : List.of(topic, retries)) {
      node.rest().createTopic(each);
      node.rest().send("POST", path(each) + "/permissions/app", "[\"consume\"]");
    }
    send(retries, Map.of("RECONSUMETIMES", "1"));

    node.rest().send("DELETE", "namespaces/" + namespace + "/permissions/app", "");

    BrokerFixture.awaitFinding(messaging, "partition-unavailable", "new topics are not found");
    assertThatThrownBy(() -> messaging.consumer(pattern, Codec.text()).subscription("s").pull())
        .hasMessageContainingAll("refunds.*", "not authorized");
    assertSecondAttempt(consumer().ordered().pull());
  }

  @Test
  void retryTopicThatCannotBeRead_isReported() throws Exception {
    var other =
        plain
            .newConsumer()
            .topic(retries)
            .subscriptionName("s")
            .subscriptionType(SubscriptionType.Exclusive)
            .subscribe();
    var unused = consumer().ordered().pull();

    BrokerFixture.awaitFinding(messaging, "retries-not-read", retries);
    other.close();
  }

  /** Without the permission to consume, nothing shows whether a subscription would keep it. */
  @Test
  void deadLetter_waitsForThePermissionToConsume() throws Exception {
    setPolicy("permissions/app", "[\"produce\"]");
    node.rest().createTopic(topic);
    node.rest().createTopic(dead);
    node.rest().send("POST", path(topic) + "/permissions/app", "[\"consume\"]");
    sendAndReceive(consumer().deadLetter(dead).pull()).deadLetter("bad");
    BrokerFixture.awaitFinding(messaging, "dead-letters-refused", dead, "also consume");
    awaitBacklog(topic, 1);

    node.rest().send("POST", path(dead) + "/permissions/app", "[\"consume\"]");

    awaitBacklog(dead, 1);
    awaitBacklog(topic, 0);
  }

  @Test
  void withoutSharedSubscriptions_deadLettersAreStored() throws Exception {
    setPolicy("subscriptionTypesEnabled", "[\"Failover\"]");

    sendAndReceive(consumer().ordered().deadLetter(dead).pull()).deadLetter("bad");

    awaitBacklog(dead, 1);
  }

  /** The broker lets a subscription expire by the time at which a consumer last used it. */
  @Test
  void deadLetterSubscription_isRenewedWithoutDeadLetters() throws Exception {
    var consumer =
        consumer()
            .deadLetter(dead)
            .configureConsumer(c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))
            .pull();

    sendAndReceive(consumer).ack();
    // The broker can refuse this during a renewal.
    eventually()
        .ignoreExceptions()
        .untilAsserted(
            () -> node.rest().send("DELETE", path(dead) + "/subscription/s?force=true", ""));

    eventually()
        .until(() -> node.rest().send("GET", path(dead) + "/subscriptions", "").contains("\"s\""));
  }

  /** The request runs the broker's check of the TTL, which is otherwise due every five minutes. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void expiredRetry_isNoticedWithoutTheAdminApi(boolean partitioned) throws Exception {
    if (partitioned) {
      node.rest().createPartitionedTopic(retries, 1);
    }
    String stored = partitioned ? retries + "-partition-0" : retries;
    var consumer = consumer().retryDelays(Duration.ofSeconds(50)).pull();
    sendAndReceive(consumer).retry();
    awaitBacklog(stored, 1);
    eventually()
        .during(Duration.ofSeconds(2))
        .until(() -> !Readings.findings(messaging).contains("harmful-policy"));

    node.rest().send("POST", path(stored) + "/subscription/s/expireMessages/1", "");

    BrokerFixture.awaitFinding(messaging, "harmful-policy", retries, "before they were due");
    sendAndReceive(consumer).retry();
    BrokerFixture.awaitFinding(messaging, "retries-in-process", retries, "TTL");
    eventually().untilAsserted(() -> assertThat(BrokerFixture.backlog(node, stored)).isZero());
  }

  @Test
  void evictionByAge_isReported_althoughTheTopicHasItsOwnSizeQuota() {
    setPolicy(
        "backlogQuota?backlogQuotaType=message_age",
        "{\"limitTime\":600,\"policy\":\"consumer_backlog_eviction\"}");
    node.rest().createTopic(dead);
    node.rest()
        .send(
            "POST",
            path(dead) + "/backlogQuota",
            "{\"limitSize\":100000,\"policy\":\"producer_exception\"}");
    eventually()
        .until(
            () -> node.rest().send("GET", path(dead) + "/backlogQuotaMap", "").contains("100000"));
    try (PulsarMessaging admin =
        watch(
            BrokerFixture.builder(node.serviceUrl())
                .adminUrl(node.adminUrl())
                .token(() -> ROOT_TOKEN)
                .build())) {
      var unused = admin.consumer(topic).subscription("s").deadLetter(dead).pull();

      BrokerFixture.awaitFinding(admin, "harmful-policy", dead, "eviction", "both types");
    }
  }

  @Test
  void policiesThatDeleteRetriesOrDeadLetters_areReported() throws Exception {
    setPolicy("messageTTL", "600");
    setPolicy("backlogQuota", "{\"limitSize\":100000,\"policy\":\"consumer_backlog_eviction\"}");
    setPolicy("subscriptionExpirationTime", "5");
    try (PulsarMessaging admin =
        watch(
            BrokerFixture.builder(node.serviceUrl())
                .adminUrl(node.adminUrl())
                .token(() -> ROOT_TOKEN)
                .build())) {
      var consumer =
          admin
              .consumer(topic, Codec.text())
              .subscription("s")
              .retryDelays(Duration.ofHours(1))
              .deadLetter(dead)
              .pull();
      BrokerFixture.awaitFinding(admin, "harmful-policy", retries, "TTL of 10 min");
      BrokerFixture.awaitFinding(admin, "harmful-policy", dead, "TTL of 10 min");
      BrokerFixture.awaitFinding(admin, "harmful-policy", dead, "5 min");
      BrokerFixture.awaitFinding(admin, "harmful-policy", retries, "eviction");
      BrokerFixture.awaitFinding(admin, "harmful-policy", dead, "eviction");

      sendAndReceive(consumer).retry();

      BrokerFixture.awaitFinding(admin, "retries-in-process", retries, "TTL");
      assertThat(BrokerFixture.backlog(node, retries)).isZero();
    }
  }
}
