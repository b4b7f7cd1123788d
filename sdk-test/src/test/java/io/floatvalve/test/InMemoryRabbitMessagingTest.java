package io.floatvalve.test;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.rabbitmq.RabbitQueue;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What only the broker in memory does. {@link RabbitContract} has the rest. */
final class InMemoryRabbitMessagingTest {
  private final InMemoryRabbitMessaging messaging = InMemoryRabbitMessaging.create();

  @AfterEach
  void close() {
    messaging.close();
  }

  @Test
  void awaitIdle_skipsRetryDelays() {
    messaging.declare(
        RabbitQueue.quorum("orders").argument("x-message-ttl", 1).bind("amq.topic", "orders.*"));
    messaging.declare(RabbitQueue.quorum("failed").bind("amq.fanout", ""));
    messaging
        .consumer("orders")
        .consumerPriority(1)
        .retryQueue("later")
        .retryDelays(Duration.ofHours(1))
        .maxAttempts(3)
        .deadLetterExchange("amq.fanout", "")
        .start(
            delivery -> {
              throw new IOException("planned failure of the handler");
            });

    messaging.exchangePublisher("amq.topic", "orders.de", Codec.text()).open().publish("a");
    messaging.awaitIdle();

    assertThat(messaging.messages("orders")).isEmpty();
    assertThat(messaging.messages("failed")).map(Message::routingKey).containsExactly("orders.de");
  }

  @Test
  void delayedMessage_waitsOnlyInAQuorumQueue_untilAwaitIdle() throws Exception {
    messaging.declare(RabbitQueue.quorum("quorum").bind("amq.fanout", ""));
    messaging.declare(RabbitQueue.classic("classic").bind("amq.fanout", ""));
    messaging
        .exchangePublisher("amq.fanout", "", Codec.text())
        .open()
        .publish("later", message -> message.deliverAfter(Duration.ofHours(1)));

    try (var quorum = messaging.consumer("quorum").pull();
        var classic = messaging.consumer("classic").pull()) {
      assertThat(classic.poll(Duration.ofSeconds(10))).matches(each -> each.ack());
      assertThat(quorum.poll(Duration.ofMillis(50))).isNull();

      messaging.awaitIdle();

      assertThat(quorum.poll(Duration.ofSeconds(10))).matches(each -> each.ack());
    }
  }

  @Test
  void unroutableDeadLetter_staysInItsQueue() {
    messaging.declare("orders");
    messaging
        .consumer("orders")
        .maxAttempts(1)
        .deadLetterExchange("amq.direct", "unbound")
        .start(
            delivery -> {
              throw new IOException("planned failure of the handler");
            });

    messaging.publisher("orders", Codec.text()).open().publish("a");
    eventually().until(() -> messaging.explain().contains("NO_ROUTE"));

    assertThat(messaging.messages("orders")).hasSize(1);
    messaging.close(Duration.ZERO);
  }

  @Test
  void chosenOutcome_appliesToExchanges() {
    messaging.declare(RabbitQueue.quorum("orders").bind("amq.fanout", ""));
    messaging.outcomes(message -> new PublishOutcome.Nacked(message, "full"));

    var publisher = messaging.exchangePublisher("amq.fanout", "", Codec.text()).open();

    assertThat(publisher.publishAsync("a").join().kind()).isEqualTo(PublishOutcome.Kind.NACKED);
    assertThat(messaging.messages("orders")).isEmpty();
  }

  @Test
  void whatNeedsABroker_isRejected() {
    assertThatThrownBy(() -> messaging.declare(RabbitQueue.stream("log")))
        .hasMessageContainingAll("'log'", "'stream'", "on a broker");
    assertThatThrownBy(() -> messaging.declareExchange("later", "x-delayed-message"))
        .hasMessageContainingAll("'later'", "'x-delayed-message'", "on a broker");
    assertThatThrownBy(() -> messaging.withChannel(channel -> 1))
        .hasMessageContainingAll("withChannel", "on a broker");
    assertThatThrownBy(() -> messaging.messages("typo")).hasMessageContaining("no queue 'typo'");
  }
}
