package io.floatvalve.compatibility;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.schema.GenericRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The current outbox and inbox continue with the tables and rows of each stored format. */
@Execution(ExecutionMode.CONCURRENT)
final class RecordedTablesTest {
  static Stream<OutboxRecording> recordings() throws IOException {
    return Recording.formats().boxed().flatMap(OutboxRecording::allIn);
  }

  /** Users have copied the scripts, so a change needs a migration and a new format. */
  @Test
  void scripts_areThoseOfTheLastFormat() throws IOException {
    int format = Recording.formats().max().orElseThrow();
    for (String name : OutboxRecording.SCRIPTS) {
      try (InputStream current =
          ClassLoader.getSystemResourceAsStream(OutboxRecording.RESOURCES + name)) {
        assertThat(current)
            .asString(UTF_8)
            .isEqualToNormalizingNewlines(Files.readString(OutboxRecording.script(format, name)));
      }
    }
  }

  @NeedsRabbit
  @NeedsPulsar
  @ParameterizedTest
  @MethodSource("recordings")
  void rows_areSentWholeAndInOrder_andAHandledMessageIsSkipped(OutboxRecording recorded)
      throws Exception {
    String source = OutboxWriter.sourceIn(recorded.format());
    String uri = SharedBroker.uri(recorded.storage());
    List<Message> waiting = OutboxWriter.waitingFor(recorded.storage());
    List<Message> handled = new CopyOnWriteArrayList<>();
    try (PlainTables tables = new PlainTables();
        Orders orders = Orders.declare(recorded.storage(), uri, source)) {
      tables.restore(OutboxRecording.script(recorded.format(), "schema-h2.sql"), recorded.rows());
      Outbox outbox = Outbox.create(tables.dataSource(), orders.messaging());
      var unusedConsumer =
          orders
              .consumer(source)
              .concurrency(1)
              .start(outbox.inbox((delivery, connection) -> handled.add(delivery.message())));
      orders.messaging().publisher(source).open().publish(Orders.message(OutboxWriter.HANDLED));

      var unusedPublisher = outbox.open(orders.messaging().publisher(source));
      if (recorded.storage() == Storage.TOPIC) {
        expectSchemaAndKeys(orders, outbox, uri);
      }

      eventually().until(() -> tables.count("outbox") == 0);
      eventually().until(() -> handled.size() >= waiting.size());
    }
    assertThat(handled.stream().map(RecordedTablesTest::describe))
        .isEqualTo(waiting.stream().map(RecordedTablesTest::describe).toList());
  }

  private static void expectSchemaAndKeys(Orders orders, Outbox outbox, String uri)
      throws IOException {
    String topic = OutboxWriter.textsOf(orders.source());
    try (PulsarClient client = PulsarClient.builder().serviceUrl(uri).build();
        Consumer<GenericRecord> plain =
            client
                .newConsumer(Schema.AUTO_CONSUME())
                .topic(topic)
                .subscriptionName("plain")
                .subscribe()) {
      var unused = outbox.open(orders.messaging().publisher(topic));

      var received = plain.receive(60, SECONDS);

      assertThat(received.getValue().getNativeObject()).isEqualTo(OutboxWriter.TEXT);
      assertThat(received.getKeyBytes()).asString(UTF_8).isEqualTo(OutboxWriter.BINARY_KEY);
      assertThat(received.getOrderingKey()).asString(UTF_8).isEqualTo(OutboxWriter.ORDERING_KEY);
    }
  }

  private static String describe(Message message) {
    Map<String, Object> headers = new HashMap<>(message.headers());
    headers.keySet().removeIf(name -> name.startsWith("x-"));
    return "%s %s, expiration %s, persistent %s, tombstone %s"
        .formatted(
            message.messageId(),
            Expected.contentOf(message, headers),
            message.expiration(),
            message.persistent(),
            message.isTombstone());
  }
}
