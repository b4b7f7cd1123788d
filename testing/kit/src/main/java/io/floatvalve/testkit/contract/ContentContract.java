package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessagingException;
import io.floatvalve.Publisher;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Messages arrive as they were published. */
interface ContentContract {

  /** Counts how often an object is deserialised. */
  final class Deserialised implements Serializable {
    private static final long serialVersionUID = 1;
    private static final AtomicInteger COUNT = new AtomicInteger();

    private void readObject(ObjectInputStream in) throws IOException, ClassNotFoundException {
      in.defaultReadObject();
      COUNT.incrementAndGet();
    }
  }

  @Test
  @AllBrokerVersions
  default void serialisedJavaObject_isDeliveredAsBytes(Fixture fixture) throws Exception {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
      out.writeObject(new Deserialised());
    }
    byte[] serialised = bytes.toByteArray();
    BlockingQueue<Delivery<byte[]>> handled = new LinkedBlockingQueue<>();
    fixture.consumer(Codec.bytes()).start(handled::add);

    fixture.publish(
        List.of(
            Message.builder(serialised)
                .contentType("application/x-java-serialized-object")
                .header("java-object", serialised)
                .header("JMSType", "ObjectMessage")
                .build()));

    Delivery<byte[]> delivery = handled.poll(LIMIT.toSeconds(), TimeUnit.SECONDS);
    assertThat(delivery).isNotNull();
    assertThat(delivery.message().payload()).isEqualTo(serialised);
    assertThat(delivery.message().headers().get("java-object")).isEqualTo(serialised);
    assertThat(Deserialised.COUNT).hasValue(0);
  }

  private static Message messageWithAllProperties() {
    return Message.builder("Grüße, \u0000 and \uD83D\uDC1F".getBytes(StandardCharsets.UTF_8))
        .key("a key")
        .contentType("text/plain; charset=utf-8")
        .messageId("id-1")
        .correlationId("correlation-1")
        .replyTo("answers")
        .timestamp(Instant.parse("2024-02-29T12:34:56Z"))
        .priority(3)
        .header("text", "zażółć")
        .header("empty", "")
        .header("yes", true)
        .header("byte", (byte) -7)
        .header("short", (short) -30_000)
        .header("int", Integer.MIN_VALUE)
        .header("long", Long.MAX_VALUE)
        .header("float", 1.5f)
        .header("double", -2.25e100)
        .header("decimal", new BigDecimal("12345.678"))
        .header("instant", Instant.parse("2020-01-01T00:00:00Z"))
        .header("bytes", new byte[] {0, -1, 127})
        .header("list", List.of("a", 1, List.of(2L)))
        .header("map", Map.of("inner", Map.of("deep", false)))
        .build();
  }

  @Test
  default void keyAndId_comeFromTheValue_unlessTheCallSetsThem(Fixture fixture) throws Exception {
    Map<String, String> arrived = new ConcurrentHashMap<>();
    var unused =
        fixture
            .consumer(Codec.text())
            .start(
                delivery ->
                    arrived.put(
                        delivery.value(),
                        delivery.message().key() + " " + delivery.message().messageId()));
    Publisher<byte[]> publisher =
        fixture
            .publisher()
            .keyedBy(value -> value[0] == '-' ? null : "k" + (char) value[0])
            .identifiedBy(value -> "i" + (char) value[1])
            .open();

    assertThatThrownBy(() -> publisher.publishAll(List.of(new byte[] {'x', '0'}, new byte[0])))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("keyedBy");
    publisher.publish(new byte[] {'a', '1'});
    publisher.publishAsync(new byte[] {'b', '2'}, message -> message.key("own")).join();
    publisher.publishAll(List.of(new byte[] {'c', '3'}, new byte[] {'-', '4'}));

    eventually().until(() -> arrived.keySet().containsAll(List.of("a1", "b2", "c3", "-4")));
    assertThat(arrived)
        .isEqualTo(Map.of("a1", "ka i1", "b2", "own i2", "c3", "kc i3", "-4", "null i4"));
  }

  private static void assertSameContent(Message found, Message published) {
    assertThat(found.payload()).isEqualTo(published.payload());
    assertThat(found.headers())
        .usingRecursiveComparison()
        .ignoringCollectionOrder()
        .isEqualTo(published.headers());
    found
        .headers()
        .forEach(
            (name, value) ->
                assertThat(value)
                    .as("header %s", name)
                    .satisfiesAnyOf(
                        same -> assertThat(same).isInstanceOf(List.class),
                        same -> assertThat(same).isInstanceOf(Map.class),
                        same ->
                            assertThat(same)
                                .hasSameClassAs(
                                    Objects.requireNonNull(published.headers().get(name)))));
    assertThat(found.key()).isEqualTo(published.key());
    assertThat(found.contentType()).isEqualTo(published.contentType());
    assertThat(found.messageId()).isEqualTo(published.messageId());
    assertThat(found.correlationId()).isEqualTo(published.correlationId());
    assertThat(found.replyTo()).isEqualTo(published.replyTo());
    assertThat(found.timestamp()).isEqualTo(published.timestamp());
    assertThat(found.priority()).isEqualTo(published.priority());
  }

  @Test
  @AllBrokerVersions
  default void retriesAndDeadLetters_equalThePublishedMessage(Fixture fixture) throws Exception {
    Message published = messageWithAllProperties();
    List<Message> seen = new ArrayList<>();
    MessageConsumer consumer =
        fixture
            .consumer()
            .maxAttempts(2)
            .retryDelays(Duration.ofMillis(300))
            .start(
                delivery -> {
                  synchronized (seen) {
                    seen.add(delivery.message());
                  }
                  delivery.retry();
                });

    fixture.publish(List.of(published));

    fixture.awaitDeadLettered(1);
    synchronized (seen) {
      assertThat(seen).hasSize(2).allSatisfy(each -> assertSameContent(each, published));
    }
    assertThat(fixture.deadLetters())
        .singleElement()
        .satisfies(
            letter ->
                assertSameContent(
                    letter.message(), withFloatvalveHeaders(published, letter.message())));
    fixture.closeAndAssertAllAcknowledged(consumer);
  }

  /**
   * Returns the published message with the headers that Floatvalve has added to its dead letter,
   * such as the reason for the failure.
   */
  private static Message withFloatvalveHeaders(Message published, Message letter) {
    Message.Builder copy = published.toBuilder();
    letter
        .headers()
        .forEach(
            (name, value) -> {
              if (name.startsWith("x-floatvalve-")) {
                copy.header(name, value);
              }
            });
    return copy.build();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 300_000, 1_500_000})
  @AllBrokerVersions
  default void bodyOfAnySize_arrivesUnchanged(int size, Fixture fixture) throws Exception {
    byte[] body = new byte[size];
    for (int i = 0; i < size; i++) {
      body[i] = (byte) (i * 31 + i / 251);
    }
    CompletableFuture<Message> got = new CompletableFuture<>();
    MessageConsumer consumer =
        fixture
            .consumer(Codec.bytes())
            .start(
                delivery -> {
                  got.complete(delivery.message());
                });

    fixture.publish(List.of(Message.of(body)));

    Message message = got.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    assertThat(Arrays.equals(message.payload(), body)).isTrue();
    assertThat(message.headers()).isEmpty();
    assertThat(message.key()).isNull();
    fixture.awaitAcknowledged(1);
    fixture.closeAndAssertAllAcknowledged(consumer);
  }
}
