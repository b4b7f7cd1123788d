package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.pulsarClient;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.schema.GenericRecord;
import org.junit.jupiter.api.Test;

/** Consumes messages whose schema the application does not know. */
@NeedsPulsar
final class AutoConsumeTest {
  public static final class Order {
    public String customer = "Zoë";
  }

  @Test
  void eachMessage_keepsItsSchema_throughRetryDeadLetterAndReplay(PulsarNode node)
      throws Exception {
    String namespace = "public/" + topic("auto");
    String dead = "persistent://" + namespace + "/dead";
    node.rest().createNamespace(namespace);
    node.rest()
        .send(
            "PUT",
            "namespaces/" + namespace + "/schemaCompatibilityStrategy",
            "\"ALWAYS_COMPATIBLE\"");
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    AtomicBoolean repaired = new AtomicBoolean();
    try (PulsarMessaging messaging = messaging(node)) {
      messaging.declare(namespace + "/a"); // it gets its first schema while it is consumed
      publish(node, namespace + "/b", Schema.JSON(Order.class), new Order());
      publish(node, namespace + "/c", Schema.BYTES, new byte[] {7});
      messaging
          .consumer(Pattern.compile(namespace + "/.*"), Schema.AUTO_CONSUME())
          .subscription("s")
          .retryDelays(Duration.ofMillis(10))
          .maxAttempts(2)
          .deadLetter(dead)
          .start(
              delivery -> {
                handled.add(describe(delivery.value()));
                if (!repaired.get()) {
                  throw new IllegalStateException("fails");
                }
              });
      publish(node, namespace + "/a", Schema.AVRO(Order.class), new Order());
      publish(node, namespace + "/a", Schema.INT32, 4711);
      String[] values = {"AVRO Zoë", "JSON Zoë", "INT32 4711", "BYTES [7]"};

      eventually().ignoreExceptions().until(() -> backlog(node, dead) == 4);
      assertThat(handled).containsOnly(values).hasSize(8);
      try (var plain =
          pulsarClient(node)
              .newReader(Schema.AUTO_CONSUME())
              .topic(dead)
              .startMessageId(MessageId.earliest)
              .create()) {
        for (int i = 0; i < values.length; i++) {
          assertThat(values).contains(describe(plain.readNext().getValue()));
        }
      }

      handled.clear();
      repaired.set(true);
      messaging.deadLetters(dead).subscription("s").replay();
      eventually().untilAsserted(() -> assertThat(handled).containsOnly(values));
    }
  }

  private static <T> void publish(PulsarNode node, String topic, Schema<T> schema, T value)
      throws Exception {
    try (var producer = pulsarClient(node).newProducer(schema).topic(topic).create()) {
      producer.send(value);
    }
  }

  private static String describe(GenericRecord value) {
    Object content =
        value.getSchemaType().isStruct() ? value.getField("customer") : value.getNativeObject();
    return value.getSchemaType()
        + " "
        + (content instanceof byte[] bytes ? Arrays.toString(bytes) : content);
  }

  @Test
  void publisher_rejectsAutomaticSchemas(PulsarNode node) {
    try (PulsarMessaging messaging = messaging(node)) {
      assertThatThrownBy(() -> messaging.publisher("orders", Schema.AUTO_CONSUME()))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContainingAll("AUTO_CONSUME", "name the schema of orders");
      assertThatThrownBy(() -> messaging.publisher("orders", Schema.AUTO_PRODUCE_BYTES()))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("AUTO_PRODUCE_BYTES");
    }
  }
}
