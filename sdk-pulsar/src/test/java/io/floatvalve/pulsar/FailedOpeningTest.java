package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Delivery;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.EncryptionKeyInfo;
import org.apache.pulsar.client.api.ProducerAccessMode;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Failed attempts to open something leave no producer, consumer or connection at the broker. */
@NeedsPulsar(ownProcess = true)
final class FailedOpeningTest {
  private static final int ATTEMPTS = 3;

  private final String topic = BrokerFixture.topic("failing");
  private final PulsarTap tap = new PulsarTap();
  private final List<AutoCloseable> others = new ArrayList<>();
  private final PulsarNode node;
  private final FaultProxy proxy;
  private final PulsarMessaging messaging;

  FailedOpeningTest(PulsarNode node) {
    this.node = node;
    proxy = node.openProxy().tap(tap);
    messaging = BrokerFixture.messaging(proxy);
  }

  @AfterEach
  void close() throws Exception {
    messaging.close();
    proxy.close();
    for (AutoCloseable each : others) {
      each.close();
    }
  }

  /** Has a good private key. The public one is missing or malformed until it is repaired. */
  @SuppressWarnings("serial") // never serialised
  private static final class BadKeys implements CryptoKeyReader {
    final CryptoKeyReader good = new ConsumerFaultsTest.Keys();
    final AtomicInteger requests = new AtomicInteger();
    volatile String fault;

    BadKeys(String fault) throws Exception {
      this.fault = fault;
    }

    @Override
    public EncryptionKeyInfo getPublicKey(String name, Map<String, String> metadata) {
      requests.incrementAndGet();
      return switch (fault) {
        case "missing" -> new EncryptionKeyInfo();
        case "malformed" -> new EncryptionKeyInfo("no key".getBytes(UTF_8), Map.of());
        default -> good.getPublicKey(name, metadata);
      };
    }

    @Override
    public EncryptionKeyInfo getPrivateKey(String name, Map<String, String> metadata) {
      return good.getPrivateKey(name, metadata);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"missing", "malformed"})
  void publisher_withABadKey_leavesNoProducer_andOpensWithAGoodOne(String fault) throws Exception {
    node.rest().createTopic(topic);
    BadKeys keys = new BadKeys(fault);
    try (PulsarMessaging impatient = BrokerFixture.impatientMessaging(proxy)) {
      var publisher =
          impatient
              .publisher(topic)
              .configureProducer(each -> each.cryptoKeyReader(keys).addEncryptionKey("k"))
              .open();
      eventually().until(() -> keys.requests.get() >= ATTEMPTS);
      assertThat(producers(topic)).isZero();
      assertThat(impatient.explain()).contains("public key");

      keys.fault = "none";
      publisher.publish(new byte[1]);

      assertThat(producers(topic)).isOne();
      ConnectionCountTest.awaitConnections(proxy, 1);
    }
  }

  @Test
  void publisher_withoutItsKeyFile_leavesNoProducer() {
    node.rest().createTopic(topic);
    try (PulsarMessaging impatient = BrokerFixture.impatientMessaging(proxy)) {
      var builder =
          impatient
              .publisher(topic)
              .configureProducer(
                  each ->
                      each.defaultCryptoKeyReader("file:no-such-key.pem").addEncryptionKey("k"));

      for (int i = 0; i < ATTEMPTS; i++) {
        builder.open().close();
      }

      assertThat(producers(topic)).isZero();
    }
  }

  @ParameterizedTest
  @CsvSource({"taken, Producer", "terminated, Terminated", "schema, Schema"})
  void rejectedPublisher_leavesNoProducerOnOtherPartitions(String reason, String error)
      throws Exception {
    node.rest().createPartitionedTopic(topic, 2);
    rejectProducers(topic + "-partition-1", reason);

    assertThatEachAttemptFails(messaging.publisher(topic, Schema.STRING)::open, error);

    eventually().until(() -> producers(topic + "-partition-0") == 0);
    eventually().until(() -> producers(topic + "-partition-1") == others.size());
    ConnectionCountTest.awaitConnections(proxy, 1);
  }

  @Test
  void secondStandby_takesOver_afterItsTopicWasUnloaded() throws Exception {
    PulsarClient earlier = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
    others.add(earlier);
    var waiting =
        earlier.newProducer().topic(topic).accessMode(ProducerAccessMode.WaitForExclusive);
    waiting.clone().create();
    var unusedFirstStandby = waiting.clone().createAsync();
    try (PulsarMessaging impatient =
        watch(
            ((MessagingBuilder) BrokerFixture.builder(proxy))
                .timeouts(Timeouts.DEFAULTS.withOpen(Duration.ofMillis(200)))
                .build())) {
      var publisher =
          impatient
              .publisher(topic)
              .configureProducer(each -> each.accessMode(ProducerAccessMode.WaitForExclusive))
              .open();
      eventually().until(() -> requests("PARTITIONED_METADATA") > 10);

      // The broker never answers the request of the second producer in line.
      node.rest().unloadTopic(topic);
      earlier.shutdown();

      publisher.publish(new byte[1]);

      assertThat(producers(topic)).isOne();
    }
  }

  @ParameterizedTest
  @CsvSource({"taken, Busy", "schema, Schema"})
  void rejectedConsumer_leavesNoConsumerOnOtherPartitions(String reason, String error)
      throws Exception {
    node.rest().createPartitionedTopic(topic, 2);
    node.rest().createSubscription(topic, "s");
    if (reason.equals("taken")) {
      others.add(
          BrokerFixture.pulsarClient(node)
              .newConsumer(Schema.STRING)
              .topic(topic + "-partition-1")
              .subscriptionName("s")
              .subscribe());
    } else {
      rejectProducers(topic, reason);
    }
    var builder =
        messaging
            .consumer(topic, Schema.STRING)
            .subscription("s")
            .subscriptionType(SubscriptionType.Exclusive);

    assertThatEachAttemptFails(builder::pull, error);

    eventually().until(() -> consumers(topic + "-partition-0") == 0);
    eventually().until(() -> consumers(topic + "-partition-1") == others.size());
    eventually().until(() -> proxy.connections() <= 2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"missing", "malformed"})
  void retry_withABadPublicKey_leavesNoProducer(String fault) throws Exception {
    BadKeys keys = new BadKeys(fault);
    sendEncrypted(topic, keys.good);
    var unused =
        BrokerFixture.from(messaging, topic)
            .configureConsumer(each -> each.cryptoKeyReader(keys))
            .retryDelays(Duration.ofMillis(10))
            .start(Delivery::retry);

    eventually().until(() -> keys.requests.get() >= 2);

    assertThat(producers(topic + "-s-RETRY")).isZero();
    eventually().until(() -> proxy.connections() <= 2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"taken", "terminated"})
  void rejectedDeadLetter_leavesNoProducer(String reason) throws Exception {
    String dead = topic + "-dead";
    node.rest().createTopic(dead);
    rejectProducers(dead, reason);
    BrokerFixture.send(node, topic, 0, 1);
    var consumer = BrokerFixture.from(messaging, topic).deadLetter(dead).pull();

    requireNonNull(consumer.poll(TIMEOUT)).deadLetter("bad");
    eventually().until(() -> requests("PRODUCER") >= 2);

    eventually().until(() -> producers(dead) == others.size() && consumers(dead) == 0);
    ConnectionCountTest.awaitConnections(proxy, 2);
  }

  @Test
  void replay_withABadPublicKey_leavesNoProducer() throws Exception {
    String dead = topic + "-dead";
    BadKeys keys = new BadKeys("missing");
    messaging.declareSubscription(topic, "s");
    messaging.declareSubscription(dead, "s");
    sendEncrypted(dead, keys.good);
    var letters = messaging.deadLetters(dead, keys).subscription("s").defaultOrigin(topic);

    assertThatEachAttemptFails(letters::replay, "public key");

    assertThat(producers(topic + "-s-RETRY")).isZero();
    eventually().until(() -> consumers(dead) == 0);
    assertThat(BrokerFixture.backlog(node, dead)).isOne();
  }

  /** If the broker is slow, opening returns before the rejection. Such an attempt is repeated. */
  private static void assertThatEachAttemptFails(Callable<?> attempt, String error) {
    for (int i = 0; i < ATTEMPTS; i++) {
      eventually()
          .untilAsserted(
              () ->
                  assertThatThrownBy(() -> closeIfOpen(attempt.call()))
                      .isInstanceOf(MessagingException.class)
                      .hasMessageContaining(error));
    }
  }

  private static void closeIfOpen(Object result) throws Exception {
    if (result instanceof AutoCloseable open) {
      open.close();
    }
  }

  private void rejectProducers(String name, String reason) throws Exception {
    var client = BrokerFixture.pulsarClient(node);
    switch (reason) {
      case "taken" ->
          others.add(
              client.newProducer().topic(name).accessMode(ProducerAccessMode.Exclusive).create());
      case "terminated" ->
          node.rest().send("POST", "persistent/public/default/" + name + "/terminate", "");
      default -> client.newProducer(Schema.INT64).topic(name).create().close();
    }
  }

  private void sendEncrypted(String name, CryptoKeyReader keys) throws Exception {
    try (var producer =
        BrokerFixture.pulsarClient(node)
            .newProducer()
            .topic(name)
            .cryptoKeyReader(keys)
            .addEncryptionKey("k")
            .create()) {
      producer.send(new byte[1]);
    }
  }

  private int producers(String name) {
    return node.rest().topicStats(name).size("publishers");
  }

  private int consumers(String name) {
    return node.rest().topicStats(name).size("subscriptions", "s", "consumers");
  }

  private long requests(String command) {
    return tap.frames(PulsarFrame.Other.class).stream()
        .filter(each -> each.name().equals(command))
        .count();
  }
}
