package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.floatvalve.Codec;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.util.List;
import java.util.Objects;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The broker creates a topic before it rejects its subscription, and that topic keeps nothing. */
@NeedsPulsar
final class RejectedSubscriptionTest {
  private static final String EXPLANATION = "confirms messages but keeps none";

  private final PulsarNode node;
  private final PulsarMessaging messaging;

  RejectedSubscriptionTest(PulsarNode node) {
    this.node = node;
    messaging = messaging(node);
  }

  @AfterEach
  void close() {
    messaging.close();
  }

  /** Returns a missing topic, in a namespace that forbids Shared or all new subscriptions. */
  private String topicUnderAPolicy(boolean onlyShared, boolean partitioned) {
    String namespace = BrokerFixture.namespaceThatCreates(node, partitioned);
    String policy = onlyShared ? "subscriptionTypesEnabled" : "autoSubscriptionCreation";
    String value = onlyShared ? "[\"Failover\"]" : "{\"allowAutoSubscriptionCreation\":false}";
    node.rest().send("POST", "namespaces/" + namespace + "/" + policy, value);
    return "persistent://" + namespace + "/orders";
  }

  /** If the broker is slow, a consumer starts before its rejection. Such an attempt is repeated. */
  private Throwable rejection(String topic, boolean consumer) {
    ThrowingCallable attempt =
        consumer
            ? BrokerFixture.from(messaging, topic)::pull
            : () -> messaging.declareSubscription(topic, "s");
    return eventually().until(() -> catchThrowable(attempt), Objects::nonNull);
  }

  private Publisher<String> publisher(String topic) {
    return messaging.publisher(topic, Codec.text()).open();
  }

  private static PublishOutcome publish(Publisher<String> publisher) {
    return publisher.publishAsync("order").join();
  }

  @ParameterizedTest
  @CsvSource({"true,false", "true,true", "false,false"})
  void newTopic_getsNoMessage_untilItHasItsSubscription(boolean consumer, boolean partitioned) {
    String topic = topicUnderAPolicy(consumer, partitioned);
    Publisher<String> earlier = publisher(topic);

    for (int attempt = 0; attempt < 2; attempt++) {
      assertThat(rejection(topic, consumer)).hasMessageContaining(EXPLANATION);
    }

    assertThat(publish(earlier).kind()).isEqualTo(Kind.RETURNED);
    assertThat(publish(publisher(topic)).toString()).contains("Returned", EXPLANATION);

    node.rest().createSubscription(topic, "s");

    eventually().until(() -> publish(earlier).kind() == Kind.CONFIRMED);
    List<String> partitions =
        partitioned ? List.of(topic + "-partition-0", topic + "-partition-1") : List.of(topic);
    assertThat(partitions.stream().mapToLong(each -> backlog(node, each)).sum()).isOne();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void topicWithAnotherSubscription_stillGetsMessages(boolean consumer) {
    String topic = topicUnderAPolicy(consumer, false);
    node.rest().createSubscription(topic, "other");

    assertThat(rejection(topic, consumer)).hasMessageNotContaining(EXPLANATION);

    assertThat(publish(publisher(topic)).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(node.rest().backlog(topic, "other")).isOne();
  }

  @Test
  void allowedSubscription_makesTheTopicUsable() {
    String topic = topicUnderAPolicy(true, false);
    assertThat(rejection(topic, true)).hasMessageContaining(EXPLANATION);

    messaging.consumer(topic).subscription("other").ordered().pull().close();

    assertThat(publish(publisher(topic)).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(node.rest().backlog(topic, "other")).isOne();
  }

  @Test
  void declareWithoutSubscription_makesTheTopicUsable() {
    String topic = topicUnderAPolicy(false, false);
    assertThat(rejection(topic, false)).hasMessageContaining(EXPLANATION);

    messaging.declareWithoutSubscription(topic);

    assertThat(publish(publisher(topic)).kind()).isEqualTo(Kind.CONFIRMED);
  }
}
