package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.LONG;

import io.floatvalve.Codec;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.ScriptedAmqpServer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What {@code deliverAfter} sends to a server that reports a certain version of RabbitMQ. */
final class DelayedPublishTest {
  private static final String DELIVERY_TIME = "x-opt-delivery-time";
  private static final Duration HOUR = Duration.ofHours(1);

  private final ScriptedAmqpServer server = ScriptedAmqpServer.start().version("4.4.0");
  private final RabbitMessaging messaging = RabbitMessaging.builder().uri(server.uri()).build();

  DelayedPublishTest() throws IOException {}

  @AfterEach
  void close() {
    messaging.close();
    server.close();
  }

  private Publisher<String> publisher(String queue) {
    return messaging.publisher(queue, Codec.text()).open();
  }

  private static PublishOutcome publish(Publisher<String> publisher, Duration delay) {
    return publisher.publishAsync("a", message -> message.deliverAfter(delay)).join();
  }

  private String refusal(Publisher<String> publisher, Duration delay) {
    PublishOutcome outcome = publish(publisher, delay);
    assertThat(outcome).isInstanceOf(PublishOutcome.NotSent.class);
    assertThat(server.publishes()).isEmpty();
    return ((PublishOutcome.NotSent) outcome).detail();
  }

  private List<Map<String, Object>> sentHeaders() {
    return server.publishes().stream().map(each -> each.properties().getHeaders()).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"4.4.0", "4.10.1", "5.0.0"})
  void eachDelayedMessage_hasItsOwnDeliveryTime(String version) {
    server.version(version);
    messaging.declare("orders");
    Publisher<String> publisher = publisher("orders");

    long before = System.currentTimeMillis();
    List.of(HOUR, Duration.ZERO, HOUR.multipliedBy(2)).forEach(each -> publish(publisher, each));
    long after = System.currentTimeMillis();

    assertThat(sentHeaders().get(0))
        .extractingByKey(DELIVERY_TIME, LONG)
        .isBetween(before + 3_600_000, after + 3_600_001);
    assertThat(sentHeaders().get(1)).doesNotContainKey(DELIVERY_TIME);
    assertThat(sentHeaders().get(2))
        .extractingByKey(DELIVERY_TIME, LONG)
        .isBetween(before + 7_200_000, after + 7_200_001);
  }

  @Test
  void delay_replacesTheDeliveryTimeOfAForwardedMessage() {
    long before = System.currentTimeMillis();

    publisher("orders").publish("a", each -> each.header(DELIVERY_TIME, 1L).deliverAfter(HOUR));

    assertThat(sentHeaders().get(0)).extractingByKey(DELIVERY_TIME, LONG).isGreaterThan(before);
  }

  @Test
  void routingKeyOfAnExchange_isNotTakenForAQueue() {
    messaging.declare(RabbitQueue.classic("orders"));

    publish(messaging.exchangePublisher("amq.direct", "orders", Codec.text()).open(), HOUR);

    assertThat(sentHeaders()).singleElement().matches(each -> each.containsKey(DELIVERY_TIME));
  }

  @ParameterizedTest
  @CsvSource({
    "4.3.6, the broker is RabbitMQ 4.3",
    "3.13.7, the broker is RabbitMQ 3.13",
    "unknown, the broker reports no version of RabbitMQ"
  })
  void olderBroker_getsNoDelayedMessage(String version, String obstacle) {
    server.version(version);
    messaging.declare("orders");

    assertThat(refusal(publisher("orders"), HOUR))
        .contains("a quorum queue on RabbitMQ 4.4", obstacle, "Delay messages on RabbitMQ");
  }

  @Test
  void classicQueueOrStream_getsNoDelayedMessage_evenIfItIsDeclaredLater() {
    Publisher<String> toClassic = publisher("orders");
    messaging.declare(RabbitQueue.classic("orders"));
    messaging.declare(RabbitQueue.stream("log"));

    assertThat(refusal(toClassic, HOUR))
        .contains("RabbitMQ 4.4", "'orders' is a classic queue", "Delay messages on RabbitMQ");
    assertThat(refusal(publisher("log"), HOUR)).contains("'log' is a stream");
    assertThat(refusal(messaging.exchangePublisher("", "log", Codec.text()).open(), HOUR))
        .contains("'log' is a stream");
  }

  @Test
  void delayThatWouldOverflow_isNotSent() {
    assertThat(refusal(publisher("orders"), Duration.ofSeconds(Long.MAX_VALUE)))
        .contains("deliverAfter", "the maximum is");
  }
}
