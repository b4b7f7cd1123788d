package io.floatvalve.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.PullConsumer;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;

/**
 * The parts of an application that are the same before and after an upgrade. They may use only the
 * released API.
 */
record Orders(Messaging messaging, String source) implements AutoCloseable {
  /** How many messages each group has. */
  static final int COUNT = 5;

  enum Storage {
    DEFAULT_QUEUE,
    CLASSIC_QUEUE,
    TOPIC
  }

  static Orders declare(Storage storage, String uri, String source) {
    Messaging messaging =
        storage == Storage.TOPIC ? PulsarMessaging.create(uri) : RabbitMessaging.create(uri);
    if (storage == Storage.CLASSIC_QUEUE) {
      ((RabbitMessaging) messaging).declare(RabbitQueue.classic(source));
    } else {
      messaging.declare(source);
    }
    return new Orders(messaging, source);
  }

  PullConsumer<byte[]> consume() {
    return consumer(source).deadLetter(source + ".dead").pull();
  }

  PullConsumer<byte[]> consumeDeadLetters() {
    return consumer(source + ".dead").pull();
  }

  ConsumerBuilder<byte[]> consumer(String name) {
    ConsumerBuilder<byte[]> builder = messaging.consumer(name);
    return messaging instanceof PulsarMessaging ? builder.subscription("billing") : builder;
  }

  static Delivery<byte[]> next(PullConsumer<byte[]> consumer) throws InterruptedException {
    return Objects.requireNonNull(
        consumer.poll(Duration.ofMinutes(1)), "an expected message did not arrive in a minute");
  }

  /** In 0.2.0, a pull consumer does not wait for its retries and dead letters when it closes. */
  void awaitResults(String result, int count) throws InterruptedException {
    Instant deadline = Instant.now().plusSeconds(60);
    while (messaging.metrics().stream()
        .noneMatch(each -> each.tags().containsValue(result) && each.value() >= count)) {
      if (Instant.now().isAfter(deadline)) {
        throw new AssertionError("fewer than " + count + " messages have the result " + result);
      }
      Thread.sleep(20);
    }
  }

  static List<String> ids(String... groups) {
    return List.of(groups).stream()
        .flatMap(group -> IntStream.range(0, COUNT).mapToObj(i -> group + "-" + i))
        .toList();
  }

  static Message message(String id) {
    return Message.builder(("Größe of " + id).getBytes(UTF_8))
        .messageId(id)
        .key("key of " + id)
        .appId("shop")
        .type("order")
        .contentType("text/plain")
        .contentEncoding("identity")
        .correlationId("request of " + id)
        .replyTo("replies")
        .priority(3)
        .timestamp(Instant.parse("2026-01-02T03:04:05Z"))
        .header("text", "süß")
        .header("int", 42)
        .header("long", 1L << 40)
        .header("double", 0.5)
        .header("flag", true)
        .header("time", Instant.parse("2026-06-07T08:09:10Z"))
        .header("bytes", new byte[] {0, -1})
        .header("nested", Map.of("items", List.of(1, "two")))
        .build();
  }

  @Override
  public void close() {
    messaging.close();
  }
}
