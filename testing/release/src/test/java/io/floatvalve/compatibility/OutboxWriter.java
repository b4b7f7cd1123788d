package io.floatvalve.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.OutboxInterceptor;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;

/**
 * A program that lets a release fill the tables of its outbox and inbox, and saves their rows. Like
 * {@link StoryWriter}, it runs with the jars of that release.
 */
public final class OutboxWriter {
  static final String ROWS_FILE = "rows.json";

  /** The ID of the message that the inbox has handled. */
  static final String HANDLED = "handled";

  // On Pulsar, a further row has a schema and these keys.
  static final String TEXT = "Grüße";
  static final String BINARY_KEY = "schlüssel";
  static final String ORDERING_KEY = "ordnung";

  private static final String KEY = "account";

  private static final OutboxInterceptor FAILS_IN_THE_RELAY =
      new OutboxInterceptor() {
        @Override
        public Message store(String destination, Message message) {
          return message;
        }

        @Override
        public CompletableFuture<PublishOutcome> relay(
            String destination,
            Message message,
            Function<Message, CompletableFuture<PublishOutcome>> next) {
          throw new IllegalStateException("the rows must stay");
        }
      };

  private OutboxWriter() {}

  /** Returns the messages of the rows. The first one fails, and so holds back the others. */
  static List<Message> waitingFor(Storage storage) {
    Message.Builder large = Message.builder("Größe ".repeat(1_100).getBytes(UTF_8));
    Message.Builder special =
        storage == Storage.TOPIC
            ? Message.tombstone(KEY).toBuilder()
            : Message.builder(new byte[0]).expiration(Duration.ofHours(1)).persistent(false);
    return List.of(
        Orders.message("failed").toBuilder().key(KEY).build(),
        large.messageId("large").key(KEY).build(),
        special.messageId("special").key(KEY).build());
  }

  /** Hashes in the rows depend on this name, so a test cannot choose another one. */
  static String sourceIn(int format) {
    return "outbox-of-format-" + format;
  }

  static String textsOf(String source) {
    return source + "-texts";
  }

  /** The arguments are the format, the storage, the URI and a folder. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[3]);
    BeforeUpgrade.writeLocationOfJar(folder);
    Storage storage = Storage.valueOf(args[1]);
    String source = sourceIn(Integer.parseInt(args[0]));
    try (PlainTables tables = new PlainTables()) {
      Outbox.createTables(tables.dataSource());
      try (Orders orders = Orders.declare(storage, args[2], source)) {
        handleOne(orders, tables);
      }
      try (Messaging messaging =
          storage == Storage.TOPIC
              ? PulsarMessaging.builder()
                  .serviceUrl(args[2])
                  .interceptor(FAILS_IN_THE_RELAY)
                  .build()
              : RabbitMessaging.builder().uri(args[2]).interceptor(FAILS_IN_THE_RELAY).build()) {
        Outbox outbox = Outbox.create(tables.dataSource(), messaging);
        if (messaging instanceof PulsarMessaging pulsar) {
          Message text = receiveText(messaging, args[2], textsOf(source));
          var texts = outbox.open(pulsar.publisher(textsOf(source), Schema.STRING));
          store(outbox, texts, List.of(text));
        }
        store(outbox, outbox.open(messaging.publisher(source)), waitingFor(storage));
        int keys = storage == Storage.TOPIC ? 2 : 1;
        await().atMost(1, MINUTES).until(() -> tables.count("outbox where attempts > 0") == keys);
        tables.save(folder.resolve(ROWS_FILE)); // before the lease is given up, as after a kill
      }
    }
  }

  private static void handleOne(Orders orders, PlainTables tables) throws Exception {
    Outbox outbox = Outbox.create(tables.dataSource(), orders.messaging());
    var unused = orders.consumer(orders.source()).start(outbox.inbox((delivery, connection) -> {}));
    try (Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open()) {
      publisher.publish(Orders.message(HANDLED));
      await().atMost(1, MINUTES).until(() -> tables.count("inbox") == 1);
    }
  }

  private static Message receiveText(Messaging messaging, String uri, String topic)
      throws Exception {
    try (PullConsumer<byte[]> consumer = messaging.consumer(topic).subscription("billing").pull();
        PulsarClient client = PulsarClient.builder().serviceUrl(uri).build();
        Producer<String> producer = client.newProducer(Schema.STRING).topic(topic).create()) {
      producer
          .newMessage()
          .keyBytes(BINARY_KEY.getBytes(UTF_8))
          .orderingKey(ORDERING_KEY.getBytes(UTF_8))
          .value(TEXT)
          .send();
      var delivery = Orders.next(consumer);
      delivery.ack();
      return delivery.message();
    }
  }

  private static void store(Outbox outbox, OutboxPublisher<?> publisher, List<Message> all)
      throws Exception {
    outbox.inTransaction(connection -> all.forEach(each -> publisher.publish(connection, each)));
  }
}
