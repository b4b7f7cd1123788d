package io.floatvalve.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Codec;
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

  /** The ID of the message that {@link #decodingConsumer} cannot decode. */
  static final String UNDECODABLE = "undecodable";

  static final String DECODING_ERROR = "not an order";

  enum Storage {
    DEFAULT_QUEUE,
    CLASSIC_QUEUE,
    SINGLE_ACTIVE_QUEUE,
    LIMITED_QUEUE,
    TOPIC
  }

  static Orders declare(Storage storage, String uri, String source) {
    Messaging messaging =
        storage == Storage.TOPIC ? PulsarMessaging.create(uri) : RabbitMessaging.create(uri);
    if (storage == Storage.CLASSIC_QUEUE) {
      ((RabbitMessaging) messaging).declare(RabbitQueue.classic(source));
    } else if (storage == Storage.SINGLE_ACTIVE_QUEUE) {
      ((RabbitMessaging) messaging)
          .declare(RabbitQueue.quorum(source).withoutDeliveryLimit().singleActiveConsumer());
    } else if (storage == Storage.LIMITED_QUEUE) {
      ((RabbitMessaging) messaging)
          .declare(RabbitQueue.quorum(source).argument("x-delivery-limit", 20));
    } else {
      messaging.declare(source);
    }
    return new Orders(messaging, source);
  }

  String deadLetters() {
    return source + ".dead";
  }

  PullConsumer<byte[]> consume() {
    return consumer(source).deadLetter(deadLetters()).pull();
  }

  PullConsumer<byte[]> consumeDeadLetters() {
    return consumer(deadLetters()).pull();
  }

  ConsumerBuilder<byte[]> consumer(String name) {
    return subscribed(messaging.consumer(name));
  }

  ConsumerBuilder<byte[]> decodingConsumer() {
    Codec<byte[]> codec =
        new Codec<>() {
          @Override
          public Message encode(byte[] value) {
            return Message.builder(value).build();
          }

          @Override
          public byte[] decode(Message message) {
            if (UNDECODABLE.equals(message.messageId())) {
              throw new IllegalArgumentException(DECODING_ERROR);
            }
            return message.payload();
          }
        };
    return consumerWith(codec);
  }

  <T> ConsumerBuilder<T> consumerWith(Codec<T> codec) {
    return subscribed(messaging.consumer(source, codec));
  }

  private <T> ConsumerBuilder<T> subscribed(ConsumerBuilder<T> builder) {
    return messaging instanceof PulsarMessaging ? builder.subscription("billing") : builder;
  }

  static <T> Delivery<T> next(PullConsumer<T> consumer) throws InterruptedException {
    return Objects.requireNonNull(
        consumer.poll(Duration.ofMinutes(1)), "an expected message did not arrive in a minute");
  }

  /** Waits until a consumer has counted this result, and so has stored its retry or dead letter. */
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
