package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.apache.pulsar.client.api.ProducerAccessMode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One message breaks each connection that carries it, because of its content or its size. */
@NeedsPulsar(ownProcess = true)
@Execution(ExecutionMode.CONCURRENT)
final class UndeliverableMessageTest {
  private static final String FORBIDDEN = "what-the-firewall-dislikes";

  private final String topic = BrokerFixture.topic("undeliverable");

  private static void onForbiddenContent(FaultProxy proxy, IntConsumer breakConnection) {
    proxy.tap(
        (connection, direction, bytes) -> {
          if (direction == Direction.TO_BROKER
              && ISO_8859_1.decode(bytes).toString().contains(FORBIDDEN)) {
            breakConnection.accept(connection);
          }
        });
  }

  private void store(PulsarNode node, String to, byte[]... payloads) throws Exception {
    try (var producer =
        BrokerFixture.pulsarClient(node).newProducer().topic(to).enableBatching(false).create()) {
      for (byte[] each : payloads) {
        producer.send(each);
      }
    }
  }

  private static byte[] random(int size) {
    byte[] bytes = new byte[size];
    new Random(1).nextBytes(bytes);
    return bytes;
  }

  private static PulsarMessaging withKeepAlive(FaultProxy proxy, int seconds) {
    return watch(
        ((MessagingBuilder) BrokerFixture.builder(proxy))
            .timeouts(Timeouts.DEFAULTS.withOpen(Duration.ofSeconds(3)))
            .client(client -> client.keepAliveInterval(seconds, TimeUnit.SECONDS))
            .build());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 3})
  void publisher_continuesAfterTheTimeoutOfTheMessage(int partitions, PulsarNode node) {
    assertThatAPublisherContinues(partitions, ProducerAccessMode.Shared, TIMEOUT, node);
  }

  @Tag("long")
  @Test
  void exclusivePublisher_continuesAfterTheSendTimeoutOfTheClient(PulsarNode node) {
    assertThatAPublisherContinues(0, ProducerAccessMode.Exclusive, TIMEOUT.plusMinutes(1), node);
  }

  private void assertThatAPublisherContinues(
      int partitions, ProducerAccessMode mode, Duration limit, PulsarNode node) {
    if (partitions > 0) {
      node.rest().createPartitionedTopic(topic, partitions);
    } else {
      node.rest().createTopic(topic);
    }
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      // The delay lets each connection live long enough to be noticed.
      proxy.delay(Direction.TO_BROKER, Duration.ofMillis(100));
      onForbiddenContent(proxy, connection -> proxy.cut(FaultProxy.Cut.RESET));
      Publisher<String> publisher =
          messaging
              .publisher(topic, Codec.text())
              .timeout(Duration.ofSeconds(2))
              .configureProducer(producer -> producer.accessMode(mode))
              .open();
      eventually().until(() -> outcomeOf(publisher, "before") == Kind.CONFIRMED);

      assertThat(outcomeOf(publisher, FORBIDDEN)).isEqualTo(Kind.UNKNOWN);

      AtomicInteger inARow = new AtomicInteger();
      eventually()
          .atMost(limit)
          .until(
              () -> {
                boolean confirmed = outcomeOf(publisher, "after") == Kind.CONFIRMED;
                return inARow.updateAndGet(count -> confirmed ? count + 1 : 0) >= 10;
              });
    }
  }

  private static Kind outcomeOf(Publisher<String> publisher, String text) {
    return publisher.publishAsync(text).join().kind();
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void failedMessages_passOneThatIsTooLargeForTheNetwork(boolean deadLetter, PulsarNode node)
      throws Exception {
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = withKeepAlive(proxy, 2);
        var consumer =
            BrokerFixture.from(messaging, topic)
                .retryDelays(Duration.ofHours(1))
                .deadLetter(topic + "-dead")
                .pull()) {
      store(node, topic, new byte[1], random(4 << 20), new byte[1]);
      String target = topic + (deadLetter ? "-dead" : "-s-RETRY");
      fail(requireNonNull(consumer.poll(TIMEOUT)), deadLetter);
      eventually().until(() -> BrokerFixture.backlog(node, topic) == 2);
      var large = requireNonNull(consumer.poll(TIMEOUT));
      var small = requireNonNull(consumer.poll(TIMEOUT));
      proxy.rate(Direction.TO_BROKER, 20_000);
      int connections = proxy.accepted();

      fail(large, deadLetter);
      eventually().until(() -> proxy.accepted() > connections);
      fail(small, deadLetter);

      eventually().until(() -> BrokerFixture.backlog(node, topic) == 1);
      assertThat(BrokerFixture.backlog(node, target)).isGreaterThanOrEqualTo(2);
      if (deadLetter) {
        BrokerFixture.awaitFinding(messaging, "failed-messages-stuck", "lost again and again");
      }
    }
  }

  private static void fail(Delivery<byte[]> delivery, boolean deadLetter) {
    if (deadLetter) {
      delivery.deadLetter("bad");
    } else {
      delivery.retry();
    }
  }

  @Tag("long")
  @Test
  void replay_leavesTheMessage_andReplaysTheOthers(PulsarNode node) throws Exception {
    String dead = topic + "-dead";
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      messaging.declareSubscription(topic, "s");
      messaging.declareSubscription(dead, "s");
      store(node, dead, FORBIDDEN.getBytes(ISO_8859_1), new byte[1], new byte[2]);
      // The reading connection stays, because Pulsar's client fails acknowledgements without one.
      onForbiddenContent(proxy, proxy::reset);

      assertThatThrownBy(messaging.deadLetters(dead).subscription("s").defaultOrigin(topic)::replay)
          .hasMessageContaining("no confirm came in time");

      assertThat(BrokerFixture.backlog(node, topic + "-s-RETRY")).isEqualTo(2);
      assertThat(BrokerFixture.backlog(node, dead)).isEqualTo(1);
    }
  }

  @Tag("long")
  @Test
  void consumer_receivesAMessageThatTakes45Seconds(PulsarNode node) throws Exception {
    try (FaultProxy proxy = node.openProxy().rate(Direction.FROM_BROKER, 100_000);
        PulsarMessaging messaging = BrokerFixture.messaging(proxy);
        var consumer = BrokerFixture.from(messaging, topic).pull()) {
      store(node, topic, random(4_500_000));

      assertThat(consumer.poll(Duration.ofSeconds(130))).isNotNull();
    }
  }

  @Test
  void consumer_thatLosesItsTopicAgainAndAgain_namesTheNetworkAndTheBrokerToo(PulsarNode node) {
    node.rest().createTopic(topic);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      var unused = BrokerFixture.from(messaging, topic).ordered().pull();

      eventually()
          .pollInterval(Duration.ofMillis(500))
          .until(
              () -> {
                var stats = node.rest().topicStats(topic);
                if (stats.has("subscriptions", "s", "activeConsumerName")) {
                  node.rest().unloadTopic(topic);
                }
                return messaging.explain().contains("again and again");
              });

      assertThat(messaging.explain()).contains("network may be unstable", "unloading");
    }
  }

  /** Each connection lives for 12 to 18 seconds, like one of a minute with the default. */
  @Tag("long")
  @Test
  void consumer_isDownWhileNoConnectionLastsForItsMessage(PulsarNode node) throws Exception {
    try (FaultProxy proxy = node.openProxy().rate(Direction.FROM_BROKER, 20_000);
        PulsarMessaging messaging = withKeepAlive(proxy, 6);
        var consumer = BrokerFixture.from(messaging, topic).pull()) {
      store(node, topic, random(4 << 20));

      eventually()
          .atMost(Duration.ofSeconds(90))
          .during(Duration.ofSeconds(20))
          .until(() -> messaging.health().status() == Health.Status.DOWN);
      assertThat(messaging.explain()).contains("keepAliveInterval");

      proxy.unlimited(Direction.FROM_BROKER);
      assertThat(consumer.poll(TIMEOUT)).isNotNull();
      eventually().until(() -> messaging.health().status() != Health.Status.DOWN);
    }
  }
}
