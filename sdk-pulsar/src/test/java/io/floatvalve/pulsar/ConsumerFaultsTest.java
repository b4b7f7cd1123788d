package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.spi.RepublishDetails;
import io.floatvalve.pulsar.internal.publish.ProducerSettings;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import java.lang.reflect.Proxy;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.EncryptionKeyInfo;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests consumers after failures of the broker, the network or the configuration. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class ConsumerFaultsTest {
  private static String copy(ReceiveLink link, Received original, boolean deadLetter)
      throws Exception {
    CompletableFuture<String> done = new CompletableFuture<>();
    link.republish(
        original,
        new RepublishDetails(deadLetter, 1, Duration.ZERO, "failed", Instant.now()),
        failure -> done.complete(failure == null ? "" : failure));
    return done.get(60, TimeUnit.SECONDS);
  }

  private static void requestAdminApi(PulsarNode node, String method, String topic, String rest) {
    var unused = node.rest().send(method, "persistent/public/default/" + topic + rest, "");
  }

  @ParameterizedTest
  @ValueSource(strings = {"?force=true", "/subscription/s?force=true"})
  void deletedDeadLetterTopicOrSubscription_isCreatedAgain(String deleted) throws Exception {
    PulsarNode node = PulsarNode.shared();
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("deleted");
      String letters = topic + "-s-DLQ";
      fixture.send(topic, 0, 2);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(10, 0);
      List<Received> failed = fixture.receive(link, 2);
      assertThat(copy(link, failed.get(0), true)).isEmpty();

      requestAdminApi(node, "DELETE", letters, deleted);
      eventually().untilAsserted(() -> assertThat(copy(link, failed.get(1), true)).isEmpty());

      assertThat(node.rest().topicStats(letters).number("subscriptions", "s", "msgBacklog"))
          .isPositive();
    }
  }

  /**
   * The topic is deleted while a dead letter is being sent. Pulsar's client creates the topic
   * again, and sends the dead letter to it.
   */
  @Test
  void deadLetter_isStored_ifItsTopicIsDeleted(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("late");
      String letters = topic + "-s-DLQ";
      fixture.send(topic, 0, 2);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(10, 0);
      List<Received> failed = fixture.receive(link, 2);
      assertThat(copy(link, failed.get(0), true)).isEmpty();
      int sent = fixture.tap.frames(PulsarFrame.Send.class).size();
      AtomicBoolean deleted = new AtomicBoolean();
      Object lock = new Object();
      fixture.proxy.tap(
          (connection, direction, bytes) -> {
            synchronized (lock) { // other threads must not send anything to the broker meanwhile
              if (fixture.tap.frames(PulsarFrame.Send.class).size() > sent && !deleted.get()) {
                node.rest().deleteTopic(letters);
                deleted.set(true);
              }
            }
          });

      assertThat(copy(link, failed.get(1), true)).isEmpty();

      assertThat(deleted).isTrue();
      assertThat(node.rest().topicStats(letters).names("subscriptions")).containsExactly("s");
      assertThat(BrokerFixture.backlog(node, letters)).isEqualTo(1);
    }
  }

  @Test
  void resetCursor_redeliversAllMessages(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("reset");
      fixture.sendBatches(topic, 0, 10, 10);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(20, 0);
      List<Received> first = fixture.receive(link, 10);
      first.subList(0, 5).forEach(link::ack);
      assertThat(link.flush(TIMEOUT)).isZero();
      // The answer follows the acknowledgements, so none of them arrives during the reset.
      fixture.openWithoutRetries(topic("other"));

      requestAdminApi(node, "POST", topic, "/subscription/s/resetcursor/0");
      eventually().until(() -> fixture.listener.reconnected.get() > 0);

      List<Received> again = fixture.receive(link, 10);
      assertThat(again)
          .extracting(BrokerFixture::number)
          .containsExactlyInAnyOrder(0, 1, 2, 3, 4, 5, 6, 7, 8, 9);
      first.subList(5, 10).forEach(link::ack); // as if handlers had completed meanwhile
      again.forEach(link::ack);
      eventually()
          .until(
              () -> node.rest().topicStats(topic).number("subscriptions", "s", "msgBacklog") == 0);
    }
  }

  /** An RSA key pair in the format that Pulsar's client reads. */
  static final class Keys implements CryptoKeyReader {
    private static final long serialVersionUID = 1L;
    private final byte[] publicKey;
    private final byte[] privateKey;

    Keys() throws Exception {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
      generator.initialize(2048);
      KeyPair pair = generator.generateKeyPair();
      publicKey = pem("PUBLIC KEY", pair.getPublic().getEncoded());
      privateKey = pem("PRIVATE KEY", pair.getPrivate().getEncoded());
    }

    private static byte[] pem(String kind, byte[] encoded) {
      String dashes = "-----";
      return (dashes
              + "BEGIN "
              + kind
              + dashes
              + "\n"
              + Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(encoded)
              + "\n"
              + dashes
              + "END "
              + kind
              + dashes
              + "\n")
          .getBytes(UTF_8);
    }

    @Override
    public EncryptionKeyInfo getPublicKey(String name, Map<String, String> metadata) {
      return new EncryptionKeyInfo(publicKey, Map.of());
    }

    @Override
    public EncryptionKeyInfo getPrivateKey(String name, Map<String, String> metadata) {
      return new EncryptionKeyInfo(privateKey, Map.of());
    }
  }

  private static void sendEncrypted(BrokerFixture fixture, String topic, Keys keys, int count)
      throws Exception {
    try (Producer<byte[]> producer =
        fixture
            .pulsarClient()
            .newProducer()
            .topic(topic)
            .batcherBuilder(BatcherBuilder.DEFAULT)
            .batchingMaxPublishDelay(1, TimeUnit.MINUTES)
            .cryptoKeyReader(keys)
            .addEncryptionKey("k")
            .create()) {
      for (int i = 0; i < count; i++) {
        var unused = producer.sendAsync(("secret" + i).getBytes(UTF_8));
        if (i % 2 == 1) {
          producer.flush(); // batches of two
        }
      }
    }
  }

  @Test
  void undecryptableMessages_stayInTheTopic_andBlockNoOthers(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("undecryptable");
      sendEncrypted(fixture, topic, new Keys(), 20);
      fixture.send(topic, 0, 5);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(4, 0);

      List<Received> readable = fixture.receive(link, 5);
      readable.forEach(link::ack);

      assertThat(readable).extracting(BrokerFixture::number).containsExactly(0, 1, 2, 3, 4);
      assertThat(link.observe().broken()).isEqualTo(20);
      eventually()
          .until(
              () -> node.rest().topicStats(topic).number("subscriptions", "s", "msgBacklog") == 10);
    }
  }

  @Test
  void republishedEncryptedMessage_staysEncrypted(PulsarNode node) throws Exception {
    Keys keys = new Keys();
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("encrypted");
      sendEncrypted(fixture, topic, keys, 2);
      ReceiveLink link =
          fixture.open(
              BrokerFixture.request(
                  topic, Ordering.NONE, BrokerFixture.subscription(c -> c.cryptoKeyReader(keys))));
      link.setPrefetch(4, 0);
      assertThat(copy(link, fixture.receive(link, 1).get(0), true)).isEmpty();

      try (org.apache.pulsar.client.api.Consumer<byte[]> letters =
          fixture
              .pulsarClient()
              .newConsumer()
              .topic(topic + "-s-DLQ")
              .subscriptionName("s")
              .subscriptionType(SubscriptionType.Shared)
              .cryptoKeyReader(keys)
              .subscribe()) {
        var letter = letters.receive((int) TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        assertThat(letter.getEncryptionCtx()).isPresent();
        assertThat(letter.getData()).isEqualTo("secret0".getBytes(UTF_8));
      }
    }
  }

  @Test
  void attemptHeader_isOnlyReadFromTheRetryTopic(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("claimed");
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(4, 0);
      for (String each : List.of(topic, topic + "-s-RETRY")) {
        try (Producer<byte[]> producer =
            fixture.pulsarClient().newProducer().topic(each).create()) {
          producer
              .newMessage()
              .value("1".getBytes(UTF_8))
              .property("floatvalve-attempts", "2147483647")
              .send();
        }
        Received message = fixture.receive(link, 1).get(0);
        assertThat(message.attempts()).isEqualTo(each.equals(topic) ? 0 : 1_000_000);
        link.ack(message);
      }
    }
  }

  @Test
  void publishersConsumersAndDeadLetters_useSeparateConnections(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("separate");
      fixture.send(topic, 0, 1);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(4, 0);

      assertThat(copy(link, fixture.receive(link, 1).get(0), true)).isEmpty();

      eventually().untilAsserted(() -> assertThat(fixture.proxy.connections()).isEqualTo(2));
      var unused = fixture.broker.openPublish(publishRequest(topic), listenerThatDoesNothing());
      assertThat(fixture.proxy.connections()).isGreaterThan(2);
    }
  }

  private static Broker.PublishRequest publishRequest(String topic) {
    return new Broker.PublishRequest(
        Address.topic(topic),
        1,
        new ProducerSettings(null, Duration.ofSeconds(30), settings -> {}),
        Duration.ofSeconds(30));
  }

  @Test
  void frequentConnectionLoss_isReported(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      ReceiveLink link = fixture.openWithoutRetries(topic("flapping"));
      link.setPrefetch(4, 0);
      for (int i = 0; i < 5; i++) {
        int times = i;
        eventually().until(() -> fixture.listener.reconnected.get() == times);
        fixture.proxy.cut(FaultProxy.Cut.RESET);
        eventually().until(() -> fixture.listener.disconnected.get() == times + 1);
      }

      eventually().until(() -> fixture.proxy.connections() > 0);
      assertThat(link.observe().connected()).isFalse();
      eventually().until(() -> link.observe().connected());
    }
  }

  @Test
  void missingRetryTopic_isReported_andMessagesAreHandled(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = BrokerFixture.namespaceWithoutTopicCreation(node) + "/" + topic("strict");
      node.rest().createTopic(topic);
      fixture.send(topic, 0, 5);

      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(4, 0);

      eventually().until(() -> !link.findings().isEmpty());
      assertThat(link.findings()).singleElement().asString().contains(topic + "-s-RETRY");
      assertThat(fixture.receive(link, 5)).hasSize(5);
      try (PulsarMessaging messaging = watch(PulsarMessaging.create(node.serviceUrl()))) {
        var unused = messaging.consumer(topic).subscription("s").start(delivery -> {});
        eventually()
            .untilAsserted(
                () ->
                    assertThat(messaging.health().findings())
                        .anySatisfy(each -> assertThat(each.code()).isEqualTo("restricted")));
      }
    }
  }

  @Test
  void exceededBacklogQuota_isReportedWhenOpeningAPublisher(PulsarNode node) throws Exception {
    String topic = topic("full");
    node.rest().createTopic(topic);
    node.rest().createSubscriptionFromFirst(topic, "s");
    try (Producer<byte[]> producer =
        BrokerFixture.pulsarClient(node).newProducer().topic(topic).create()) {
      producer.send(new byte[10]);
    }
    var unused =
        node.rest()
            .send(
                "POST",
                "persistent/public/default/"
                    + topic
                    + "/backlogQuota?backlogQuotaType=destination_storage",
                "{\"limitTime\":-1,\"limitSize\":1,\"policy\":\"producer_exception\"}");

    PulsarBroker broker = new PulsarBroker(BrokerFixture.at(node.serviceUrl()));
    try {
      eventually()
          .untilAsserted(
              () ->
                  assertThatThrownBy(
                          () ->
                              broker.openPublish(publishRequest(topic), listenerThatDoesNothing()))
                      .hasMessageContaining("backlog"));
    } finally {
      broker.close(BrokerFixture.CLOSE_TIMEOUT);
    }
  }

  private static PublishLink.Listener listenerThatDoesNothing() {
    return (PublishLink.Listener)
        Proxy.newProxyInstance(
            ConsumerFaultsTest.class.getClassLoader(),
            new Class<?>[] {PublishLink.Listener.class},
            (proxy, method, arguments) -> null);
  }
}
