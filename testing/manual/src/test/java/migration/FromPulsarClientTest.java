package migration;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Message;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Rows of the table in {@code docs/migrating.md}, checked against Pulsar's client. */
@NeedsPulsar
final class FromPulsarClientTest {
  private static final Instant EVENT_TIME = Instant.parse("2026-03-01T10:05:00Z");

  private final String topic = "orders-" + UUID.randomUUID();
  private final PulsarClient client;
  private final PulsarMessaging messaging;

  FromPulsarClientTest(PulsarNode pulsar) throws PulsarClientException {
    client = PulsarClient.builder().serviceUrl(pulsar.serviceUrl()).build();
    messaging = PulsarMessaging.create(pulsar.serviceUrl());
  }

  @AfterEach
  void close() throws PulsarClientException {
    messaging.close();
    client.close();
  }

  private ConsumerBuilder<String> plainConsumer(String subscription) {
    return client.newConsumer(Schema.STRING).topic(topic).subscriptionName(subscription);
  }

  @Test
  void eventTimeAndProperties_areTheTimestampAndTheHeaders() throws PulsarClientException {
    var plain = plainConsumer("archive").subscribe();
    List<Message> received = new CopyOnWriteArrayList<>();
    messaging
        .consumer(topic, Schema.STRING)
        .subscription("billing")
        .start(delivery -> received.add(delivery.message()));

    messaging
        .publisher(topic, Schema.STRING)
        .open()
        .publish("after", message -> message.timestamp(EVENT_TIME).header("tenant", "eu"));
    client
        .newProducer(Schema.STRING)
        .topic(topic)
        .create()
        .newMessage()
        .value("before")
        .eventTime(EVENT_TIME.toEpochMilli())
        .property("tenant", "eu")
        .send();

    var ofFloatvalve = plain.receive(60, TimeUnit.SECONDS);
    assertThat(ofFloatvalve.getValue()).isEqualTo("after");
    assertThat(ofFloatvalve.getEventTime()).isEqualTo(EVENT_TIME.toEpochMilli());
    assertThat(ofFloatvalve.getProperty("tenant")).isEqualTo("eu");
    eventually().until(() -> received.size() == 2);
    assertThat(received).extracting(Message::timestamp).containsOnly(EVENT_TIME);
    assertThat(received).extracting(Message::headers).containsOnly(Map.of("tenant", "eu"));
  }

  @Test
  void exclusiveSubscription_keepsItsPositionAndOrder_andAdmitsNoOtherConsumer()
      throws PulsarClientException {
    var producer = client.newProducer(Schema.STRING).topic(topic).create();
    try (var before = plainConsumer("billing").isAckReceiptEnabled(true).subscribe()) {
      for (String each : List.of("1", "2", "3", "4")) {
        producer.send(each);
      }
      before.acknowledge(before.receive(60, TimeUnit.SECONDS));
    }
    List<String> handled = new CopyOnWriteArrayList<>();

    messaging
        .consumer(topic, Schema.STRING)
        .subscription("billing")
        .subscriptionType(SubscriptionType.Exclusive)
        .ordered()
        .start(delivery -> handled.add(delivery.value()));

    eventually().untilAsserted(() -> assertThat(handled).containsExactly("2", "3", "4"));
    assertThatThrownBy(
            () -> plainConsumer("billing").subscriptionType(SubscriptionType.Failover).subscribe())
        .isInstanceOf(PulsarClientException.ConsumerBusyException.class);
  }

  @Test
  void seekBeforeTheFirstSubscription_saysWhatToCall() {
    String advice = "If no consumer has subscribed yet, call declareSubscription before seek";
    assertThatThrownBy(() -> messaging.seek(topic, "billing", EVENT_TIME))
        .hasMessageContainingAll("the topic does not exist", advice);
    messaging.declareSubscription(topic, "archive");
    assertThatThrownBy(() -> messaging.seek(topic, "billing", EVENT_TIME))
        .hasMessageContainingAll("the subscription does not exist", advice);
    var orders = messaging.publisher(topic, Schema.STRING).open();
    orders.publish("old");

    messaging.declareSubscription(topic, "billing");
    messaging.seek(topic, "billing", Instant.now().plusSeconds(1));

    orders.publish("new");
    List<String> handled = new CopyOnWriteArrayList<>();
    messaging
        .consumer(topic, Schema.STRING)
        .subscription("billing")
        .ordered()
        .start(delivery -> handled.add(delivery.value()));
    eventually().untilAsserted(() -> assertThat(handled).containsExactly("new"));
  }

  @Test
  void plainPattern_alsoReadsTheRetryTopic_unlessItIsNarrow(PulsarNode pulsar)
      throws PulsarClientException {
    String retries = topic + "-eu-billing-RETRY";
    pulsar.rest().createPartitionedTopic(topic + "-eu", 1);
    messaging.consumer(topic + "-eu").subscription("billing").start(delivery -> {});
    eventually()
        .ignoreExceptions()
        .until(() -> pulsar.rest().topicStats(retries).has("subscriptions", "billing"));

    client
        .newConsumer()
        .topicsPattern("public/default/" + topic + ".*")
        .subscriptionName("wide")
        .subscribe();
    client
        .newConsumer()
        .topicsPattern("public/default/" + topic + "-[a-z0-9]+")
        .subscriptionName("narrow")
        .subscribe();

    assertThat(pulsar.rest().topicStats(retries).names("subscriptions"))
        .containsOnly("billing", "wide");
    assertThat(pulsar.rest().topicStats(topic + "-eu-partition-0").names("subscriptions"))
        .contains("wide", "narrow");
  }
}
