package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A publisher creates no topic, because one without a subscription would keep no message. */
@NeedsPulsar
final class MissingTopicTest {
  private final String topic = topic("missing");
  private final PulsarNode node;

  MissingTopicTest(PulsarNode node) {
    this.node = node;
  }

  private static PublishOutcome publish(Publisher<String> publisher) {
    return publisher.publishAsync("order").join();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void messages_areReturned_andNoTopicIsCreated(boolean overHttp) {
    try (var messaging =
        BrokerFixture.builder(overHttp ? node.adminUrl() : node.serviceUrl()).build()) {
      var publisher = messaging.publisher(topic, Codec.text()).open();
      assertThat(findings(messaging)).isEmpty();

      var outcomes = IntStream.range(0, 20_000).mapToObj(i -> publisher.publishAsync("order"));

      assertThat(outcomes.toList())
          .allSatisfy(each -> assertThat(each.join().kind()).isEqualTo(Kind.RETURNED));
      assertThat(publish(publisher).toString()).contains(topic, "declareSubscription");
      assertThat(findings(messaging)).containsExactly("messages-not-confirmed");
      assertThat(node.rest().send("GET", "persistent/public/default", "")).doesNotContain(topic);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void declare_createsNoTopic_andTheOutcomeNamesWhatDoes(boolean partitioned) {
    String namespace = BrokerFixture.namespaceThatCreates(node, partitioned);
    String orders = namespace + "/" + topic;
    try (var messaging = messaging(node)) {
      messaging.declare(orders);

      PublishOutcome outcome = publish(messaging.publisher(orders, Codec.text()).open());

      assertThat(outcome.kind()).isEqualTo(Kind.RETURNED);
      assertThat(outcome.toString())
          .contains(
              "declare does not create",
              "declareSubscription(\"" + orders,
              "declareWithoutSubscription(\"" + orders);
      assertThat(BrokerFixture.topicsOf(node, namespace)).doesNotContain(topic);
    }
  }

  @ParameterizedTest
  @CsvSource({"public/typo, false", "typo/default, false", "public/typo, true"})
  void missingNamespace_failsOpen(String namespace, boolean overHttp) {
    try (var messaging =
        BrokerFixture.builder(overHttp ? node.adminUrl() : node.serviceUrl()).build()) {
      assertThatThrownBy(() -> messaging.publisher(namespace + "/orders").open())
          .isInstanceOf(MessagingException.class)
          .hasMessageContaining("the namespace " + namespace + " does not exist");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void topicThatOnlyAnOperatorMayCreate_isFoundLater(boolean overHttp) {
    String orders = BrokerFixture.namespaceWithoutTopicCreation(node) + "/orders";
    try (var messaging =
        BrokerFixture.builder(overHttp ? node.adminUrl() : node.serviceUrl()).build()) {
      var publisher = messaging.publisher(orders, Codec.text()).open();
      assertThat(publish(publisher).kind()).isEqualTo(Kind.RETURNED);

      node.rest().createTopic(orders);

      eventually().until(() -> publish(publisher).kind() == Kind.CONFIRMED);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void topicOfAnotherService_isFound(boolean partitioned) {
    try (var messaging = messaging(node)) {
      var publisher = messaging.publisher(topic, Codec.text()).open();
      assertThat(publish(publisher).kind()).isEqualTo(Kind.RETURNED);

      if (partitioned) {
        node.rest().createPartitionedTopic(topic, 3);
      } else {
        node.rest().createTopic(topic);
      }

      eventually().until(() -> publish(publisher).kind() == Kind.CONFIRMED);
    }
  }

  @Test
  void topicThatIsCreatedAfterOpen_getsTheFirstMessage() {
    try (var messaging = messaging(node)) {
      var publisher = messaging.publisher(topic, Codec.text()).open();
      node.rest().createTopic(topic);

      assertThat(publish(publisher).kind()).isEqualTo(Kind.CONFIRMED);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ownSubscription_getsTheNextMessage(boolean declared) {
    try (var messaging = messaging(node)) {
      var publisher = messaging.publisher(topic, Codec.text()).open();
      assertThat(publish(publisher).kind()).isEqualTo(Kind.RETURNED);

      if (declared) {
        messaging.declareSubscription(topic, "s");
      } else {
        var unused = BrokerFixture.from(messaging, topic).pull();
      }

      assertThat(publish(publisher).kind()).isEqualTo(Kind.CONFIRMED);
      assertThat(backlog(node, topic)).isEqualTo(1);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ownConsumerThatStartsSlowly_isAwaited_unlessItIsClosed(boolean closed) throws Exception {
    var released = new CompletableFuture<Boolean>();
    try (FaultProxy proxy = node.openProxy();
        var messaging = BrokerFixture.impatientMessaging(proxy)) {
      var unused = BrokerFixture.from(messaging, topic("other")).pull();
      int consuming = proxy.accepted();
      proxy.tap(
          (connection, direction, bytes) -> {
            if (connection <= consuming) {
              released.join();
            }
          });
      try {
        var consumer = BrokerFixture.from(messaging, topic).pull();
        var outcome = messaging.publisher(topic, Codec.text()).open().publishAsync("order");
        eventually().during(Duration.ofSeconds(1)).until(() -> !outcome.isDone());

        if (closed) {
          consumer.close();
          assertThat(outcome.join().kind()).isEqualTo(Kind.RETURNED);
        } else {
          released.complete(true);
          assertThat(outcome.join().kind()).isEqualTo(Kind.CONFIRMED);
          assertThat(backlog(node, topic)).isEqualTo(1);
        }
      } finally {
        released.complete(true);
      }
    }
  }

  @Test
  void manyMessages_causeOneCheckASecond() throws Exception {
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        var messaging = messaging(proxy)) {
      var publisher = messaging.publisher(topic, Codec.text()).open();
      tap.clear();
      long start = System.nanoTime();

      for (int i = 0; i < 100; i++) {
        assertThat(publish(publisher).kind()).isEqualTo(Kind.RETURNED);
      }

      long seconds = Duration.ofNanos(System.nanoTime() - start).toSeconds();
      assertThat(tap.frames(PulsarFrame.Other.class))
          .filteredOn(each -> each.name().equals("PARTITIONED_METADATA"))
          .hasSizeBetween(1, 2 * ((int) seconds + 2)); // of the namespace and of the topic
    }
  }

  @Test
  void outage_isNoMissingTopic() throws Exception {
    try (FaultProxy proxy = node.openProxy();
        var messaging = messaging(proxy)) {
      var publisher = messaging.publisher(topic, Codec.text()).open();
      proxy.refuse().cut(FaultProxy.Cut.RESET);

      var outcome = publisher.publishAsync("order");
      node.rest().createTopic(topic);
      eventually().during(Duration.ofSeconds(2)).until(() -> !outcome.isDone());
      proxy.accept();

      assertThat(outcome.join().kind()).isEqualTo(Kind.CONFIRMED);
    }
  }
}
