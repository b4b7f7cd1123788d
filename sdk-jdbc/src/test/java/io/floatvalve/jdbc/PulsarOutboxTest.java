package io.floatvalve.jdbc;

import static io.floatvalve.jdbc.OutboxFixture.numbered;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.PublishException;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.util.List;
import org.apache.pulsar.client.api.CompressionType;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.schema.SchemaDefinition;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** What a plain client finds on Pulsar. */
@NeedsPulsar
@Execution(ExecutionMode.CONCURRENT)
final class PulsarOutboxTest {
  private TestDatabase database;
  private PulsarMessaging messaging;
  private Outbox outbox;
  private PulsarClient plain;
  private String topic;

  static final class OldOrder {
    String id;
  }

  static final class NewOrder {
    String customer = "Ada";
    String id = "7";
  }

  @BeforeEach
  void open(PulsarNode node) throws Exception {
    database = TestDatabase.withTables(null);
    topic = database.name;
    messaging = PulsarMessaging.create(node.serviceUrl());
    outbox = Outbox.create(database.pool, messaging);
    plain = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
  }

  @AfterEach
  void close() throws IOException {
    messaging.close();
    plain.close();
    database.close();
  }

  private <T> Consumer<T> subscribe(Schema<T> schema) throws IOException {
    return plain.newConsumer(schema).topic(topic).subscriptionName("plain").subscribe();
  }

  /** Gives both classes the same name, like two versions of an application. */
  private static <T> Schema<T> versionOfOrder(Class<T> type) {
    String definition = Schema.AVRO(type).getSchemaInfo().getSchemaDefinition();
    return Schema.AVRO(
        SchemaDefinition.<T>builder()
            .withJsonDef(definition.replace(type.getSimpleName(), "Order"))
            .build());
  }

  @Test
  void shortAndFullNameOfATopic_shareTheOrder() throws Exception {
    Consumer<byte[]> consumer = subscribe(Schema.BYTES);
    var byShort = outbox.open(messaging.publisher(topic, Codec.text()).keyedBy(value -> "a"));
    var byFull =
        outbox.open(
            messaging
                .publisher("persistent://public/default/" + topic, Codec.text())
                .keyedBy(value -> "a"));
    List<String> values = numbered("a", 50);

    outbox.inTransaction(
        connection ->
            values.forEach(each -> (each.endsWith("0") ? byFull : byShort).publish(each)));

    for (String each : values) {
      assertThat(consumer.receive(30, SECONDS).getData()).asString().isEqualTo(each);
    }
  }

  @Test
  void message_keepsItsSchema_inARelayWithAnother() throws Exception {
    var consumer = subscribe(Schema.AUTO_CONSUME());
    var unused = outbox.open(messaging.publisher(topic, versionOfOrder(OldOrder.class)));
    var newer = outbox.open(messaging.publisher(topic, versionOfOrder(NewOrder.class)));

    outbox.inTransaction(connection -> newer.publish(new NewOrder()));

    var received = consumer.receive(30, SECONDS).getValue();
    assertThat(received.getField("id")).isEqualTo("7");
    assertThat(received.getField("customer")).isEqualTo("Ada");
  }

  @Test
  void forwardedMessage_keepsItsBinaryKeyAndItsOrderingKey() throws Exception {
    Consumer<byte[]> consumer = subscribe(Schema.BYTES);
    var forward = outbox.open(messaging.publisher(topic));
    var unused =
        messaging
            .consumer(topic + "-in")
            .subscription("s")
            .start(
                outbox.inbox(
                    delivery -> "1", (delivery, c) -> forward.publish(delivery.message())));

    try (Producer<byte[]> producer = plain.newProducer().topic(topic + "-in").create()) {
      producer
          .newMessage()
          .keyBytes(new byte[] {-1, 0})
          .orderingKey(new byte[] {-2})
          .value(new byte[1])
          .send();
    }

    Message<byte[]> received = consumer.receive(30, SECONDS);
    assertThat(received.getKeyBytes()).containsExactly(-1, 0);
    assertThat(received.getOrderingKey()).containsExactly(-2);
  }

  @Test
  void messageOfAConfiguredProducer_isNotSentByAnotherOne() throws Exception {
    Consumer<byte[]> consumer = subscribe(Schema.BYTES);
    var builder =
        messaging.publisher(topic).configureProducer(p -> p.compressionType(CompressionType.LZ4));
    var configured = outbox.open(builder);
    outbox.close();
    outbox.inTransaction(connection -> configured.publish(new byte[6 << 20]));
    outbox = Outbox.create(database.pool, messaging);
    var ordinary = outbox.open(messaging.publisher(topic));

    eventually()
        .until(() -> database.count("floatvalve_outbox where error = 'NEEDS_PUBLISHER'") == 1);
    assertThatThrownBy(() -> outbox.open(builder)).hasMessageContaining("configureProducer");
    assertThatThrownBy(
            () -> outbox.inTransaction(connection -> ordinary.publish(new byte[6 << 20])))
        .isInstanceOf(PublishException.class);

    outbox.close();
    var unused = Outbox.create(database.pool, messaging).open(builder);
    assertThat(consumer.receive(30, SECONDS).getData()).hasSize(6 << 20);
  }
}
