package io.floatvalve.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.DeadLetters;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.net.ConnectException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import tools.jackson.databind.json.JsonMapper;

/**
 * A program that lets a release store the messages of one {@link Story}, and notes their right
 * values. It runs with the jars of that release, so each step may call only what its format had.
 */
public final class StoryWriter {
  static final String EXPECTED_FILE = "expected.json";

  /** Separates the publish time of an original from the time at which its last retry is stored. */
  private static final Duration FIRST_DELAY = Duration.ofSeconds(3);

  /** Longer than a test waits, so that a reader fails if it begins the delay anew. */
  private static final Duration LAST_DELAY = Duration.ofMinutes(2);

  /** A message only counts as one that keeps failing once at least ten new ones have succeeded. */
  private static final int SUCCESSES_BEFORE = 20;

  /** In an outage, a consumer calls its handler for several messages before it pauses. */
  private static final int MORE_THAN_ARE_CALLED = 20;

  private final int format;
  private final Storage storage;
  private final String uri;
  private final Orders orders;
  private final Publisher<byte[]> publisher;

  private StoryWriter(int format, Storage storage, String uri, Orders orders) throws Exception {
    this.format = format;
    this.storage = storage;
    this.uri = uri;
    this.orders = orders;
    publisher = openPublisher();
  }

  /** The arguments are the format, the story, the storage, the URI, the source and a folder. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[5]);
    BeforeUpgrade.writeLocationOfJar(folder);
    Storage storage = Storage.valueOf(args[2]);
    try (Orders orders = Orders.declare(storage, args[3], args[4])) {
      int format = Integer.parseInt(args[0]);
      // Some stories begin with a publish, and from format 13, declare does not create the topic.
      if (format >= 12 && orders.messaging() instanceof PulsarMessaging pulsar) {
        pulsar.declareSubscription(orders.source(), "billing");
      }
      StoryWriter writer = new StoryWriter(format, storage, args[3], orders);
      JsonMapper.shared()
          .writeValue(folder.resolve(EXPECTED_FILE), writer.write(Story.valueOf(args[1])));
    }
  }

  private List<Expected> write(Story story) throws Exception {
    return switch (story) {
      case ORDERS -> leaveOrders();
      case RETRY_IN_SOURCE -> List.of(leaveRetryInSource());
      case DECLARATION -> List.of(publish("queued"));
      case OUTAGE -> List.of(leaveOutageFailure(backingOff()));
      case KEEPS_FAILING -> List.of(leaveMessageThatKeepsFailing());
      case HANDED_OVER -> handOver();
      case MAX_OUTAGE ->
          List.of(
              leaveOutageFailure(
                  backingOff().deadLetter(orders.deadLetters()).maxOutage(Duration.ofHours(1))));
      case RETRIED_IN_ROLLBACK -> List.of(failAgain());
      case REPLAYED_IN_ROLLBACK -> {
        deadLetterAndReplay("outage");
        yield List.of(failAgain());
      }
      case SEALED_JSON -> leaveEvents();
      case DELAYED ->
          List.of(
              publishDelayed(Orders.message("with-key").toBuilder()),
              publishDelayed(Orders.message("without-key").toBuilder().key(null)));
      case ADDED_DEAD_LETTERS -> leaveToSwitchedListener(true);
      case COPIED_DEAD_LETTER -> leaveToSwitchedListener(false);
    };
  }

  private List<Expected> leaveOrders() throws Exception {
    List<Expected> left = new ArrayList<>(List.of(leaveUndecodable()));
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      left.add(leaveRetry(consumer));
      left.add(leaveDeadLetter(consumer));
    }
    if (format >= 3) {
      left.add(publish("replayed"));
      deadLetterAndReplay("replayed");
    }
    left.add(publish("queued"));
    return left;
  }

  private Expected leaveUndecodable() throws InterruptedException {
    Instant start = Instant.now();
    MessageConsumer consumer =
        orders.decodingConsumer().deadLetter(orders.deadLetters()).start(delivery -> {});
    try (consumer) {
      Expected message = publish(Orders.UNDECODABLE);
      orders.awaitResults("dead_lettered", 1);
      return message.failed(".*" + Orders.DECODING_ERROR + ".*", start);
    }
  }

  /** One failure is too few: a retry whose count cannot be read is taken for a second attempt. */
  private Expected leaveRetry(PullConsumer<byte[]> consumer) throws InterruptedException {
    Expected message = publish("retry");
    Orders.next(consumer).retryAfter(FIRST_DELAY);
    Delivery<byte[]> second = Orders.next(consumer);
    Instant due = Instant.now().plus(LAST_DELAY);
    second.retryAfter(LAST_DELAY);
    orders.awaitResults("retried", 2);
    return message.withAttempt(3).dueAt(due);
  }

  private Expected leaveDeadLetter(PullConsumer<byte[]> consumer) throws InterruptedException {
    Instant start = Instant.now();
    Expected message = publish("dead");
    Orders.next(consumer).retryAfter(Duration.ofMillis(10));
    Orders.next(consumer).deadLetter(BeforeUpgrade.REASON);
    orders.awaitResults("dead_lettered", 1);
    return message.withAttempt(2).failed(BeforeUpgrade.REASON, start);
  }

  private void deadLetterAndReplay(String id) throws InterruptedException {
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      Orders.next(consumer).deadLetter(BeforeUpgrade.REASON);
    }
    DeadLetters letters = orders.messaging().deadLetters(orders.deadLetters());
    DeadLetters own = storage == Storage.TOPIC ? letters.subscription("billing") : letters;
    assertThat(own.filter(each -> id.equals(each.message().messageId())).replay()).isOne();
  }

  /** Such a retry has no due time that a later version must keep. */
  private Expected leaveRetryInSource() throws Exception {
    String type = storage == Storage.CLASSIC_QUEUE ? "classic" : "quorum";
    try (Connection plain = connectPlainClient()) {
      Map<String, Object> arguments = Map.of("x-queue-type", type, "x-expires", 600_000);
      plain.createChannel().queueDeclare(orders.source() + ".retry", true, false, false, arguments);
    }
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      return leaveRetry(consumer).dueAt(null);
    }
  }

  private Expected leaveOutageFailure(ConsumerBuilder<byte[]> builder) throws Exception {
    return publish("outage").dueAt(failOnce(builder));
  }

  private Expected failAgain() throws Exception {
    return expect(Orders.message("outage")).dueAt(failOnce(backingOff()));
  }

  /** Returns when the retry is due. */
  private static Instant failOnce(ConsumerBuilder<byte[]> builder) throws Exception {
    CompletableFuture<Instant> due = new CompletableFuture<>();
    MessageConsumer consumer =
        builder.start(
            delivery -> {
              due.complete(Instant.now().plus(LAST_DELAY));
              delivery.retryAfter(LAST_DELAY);
              throw new ConnectException("the database is down");
            });
    try (consumer) {
      return due.get(1, MINUTES);
    }
  }

  private Expected leaveMessageThatKeepsFailing() throws InterruptedException {
    Semaphore succeeded = new Semaphore(0);
    Semaphore failed = new Semaphore(0);
    MessageConsumer consumer =
        backingOff()
            .concurrency(1)
            .start(
                delivery -> {
                  if ("dead-host".equals(delivery.message().messageId())) {
                    failed.release();
                    throw new ConnectException("the host of one customer is down");
                  }
                  succeeded.release();
                });
    try (consumer) {
      for (int i = 0; i < SUCCESSES_BEFORE; i++) {
        publishHealthy(succeeded);
      }
      Expected message = publish("dead-host");
      while (failed.availablePermits() < 3) {
        publishHealthy(succeeded);
      }
      return message.withAttempt(null);
    }
  }

  private void publishHealthy(Semaphore succeeded) throws InterruptedException {
    publish("healthy");
    assertThat(succeeded.tryAcquire(1, MINUTES)).isTrue();
  }

  /** The plain client stands for another instance. It returns its messages when it closes. */
  private List<Expected> handOver() throws Exception {
    List<Expected> messages =
        IntStream.range(0, MORE_THAN_ARE_CALLED)
            .mapToObj(
                i -> Message.builder(("order " + i).getBytes(UTF_8)).messageId("waiting-" + i))
            .map(each -> publish(each.build()))
            .toList();
    CountDownLatch called = new CountDownLatch(1);
    CountDownLatch handedOver = new CountDownLatch(1);
    try (Connection plain = connectPlainClient()) {
      MessageConsumer failing =
          backingOff()
              .concurrency(1)
              .prefetch(messages.size())
              .start(
                  delivery -> {
                    called.countDown();
                    throw new ConnectException("the database is down");
                  });
      try (failing) {
        assertThat(called.await(1, MINUTES)).isTrue();
        Channel channel = plain.createChannel();
        channel.basicQos(1);
        channel.basicConsume(orders.source(), false, (tag, delivery) -> {}, tag -> {});
        channel.basicQos(messages.size());
        channel.basicConsume(
            orders.source() + ".retry",
            false,
            (tag, retry) -> {
              Object mark = retry.getProperties().getHeaders().get("x-floatvalve-refusal");
              if (String.valueOf(mark).startsWith("ffffffff")) {
                handedOver.countDown();
              }
            },
            tag -> {});
        assertThat(handedOver.await(1, MINUTES)).isTrue();
      }
    }
    return messages;
  }

  private List<Expected> leaveEvents() throws InterruptedException {
    List<Expected> left = new ArrayList<>();
    Instant start = Instant.now();
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      left.add(publishEvent("retry").withAttempt(2));
      Orders.next(consumer).retryAfter(LAST_DELAY);
      orders.awaitResults("retried", 1);
      Expected dead = publishEvent("dead");
      Orders.next(consumer).deadLetter(BeforeUpgrade.REASON);
      orders.awaitResults("dead_lettered", 1);
      left.add(dead.failed(BeforeUpgrade.REASON, start));
    }
    left.add(publishEvent("queued"));
    if (format >= 13) {
      left.add(publishEvent("archived"));
    }
    return left;
  }

  private Expected publishEvent(String id) {
    return publish(OrderEvent.message(id)).withContent(OrderEvent.BY_ID.get(id).toString());
  }

  private Expected publishDelayed(Message.Builder message) {
    Instant due = Instant.now().plus(LAST_DELAY);
    return publish(message.deliverAfter(LAST_DELAY).build()).dueAt(due);
  }

  private List<Expected> leaveToSwitchedListener(boolean alsoRequeued) throws InterruptedException {
    List<Expected> left = new ArrayList<>();
    Instant start = Instant.now();
    try (SwitchedListener listener = new SwitchedListener(uri, orders.source())) {
      Expected undecodable = publish(Orders.UNDECODABLE);
      listener.awaitDeadLetters(1);
      left.add(undecodable.failed(".*MessageConversionException.*", start));
      if (alsoRequeued) {
        Message convertible = Orders.message("dead").toBuilder().contentEncoding("UTF-8").build();
        Expected dead = publish(convertible).withAttempt(SwitchedListener.ATTEMPTS);
        listener.awaitDeadLetters(2);
        left.add(dead.failed(".*IllegalStateException.*", start));
      }
    }
    return left;
  }

  private ConsumerBuilder<byte[]> backingOff() {
    return orders.consumer(orders.source()).backOffOn(ConnectException.class);
  }

  private Expected publish(String id) {
    return publish(Orders.message(id));
  }

  private Expected publish(Message message) {
    assertThat(publisher.publishAsync(message).join()).isInstanceOf(PublishOutcome.Confirmed.class);
    return expect(message);
  }

  private Expected expect(Message message) {
    String content = Expected.contentOf(message, message.headers());
    String key = storage == Storage.TOPIC ? null : routingKey();
    return new Expected(message.messageId(), 1, key, Instant.now(), null, null, content);
  }

  private Publisher<byte[]> openPublisher() throws Exception {
    if (!(orders.messaging() instanceof RabbitMessaging rabbit)) {
      return orders.messaging().publisher(orders.source()).open();
    }
    try (Connection plain = connectPlainClient()) {
      plain.createChannel().queueBind(orders.source(), "amq.direct", routingKey());
    }
    return rabbit.exchangePublisher("amq.direct", routingKey(), Codec.bytes()).open();
  }

  /** It is not the name of the queue, so a replay or a retry can have it only from its header. */
  private String routingKey() {
    return orders.source() + ".created";
  }

  private Connection connectPlainClient() throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(uri);
    return factory.newConnection();
  }
}
