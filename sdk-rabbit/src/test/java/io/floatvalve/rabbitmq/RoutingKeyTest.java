package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.rabbitmq.ConsumerFixture.next;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import org.junit.jupiter.api.Test;

/** The routing key of a received message that is published again. */
@NeedsRabbit(ownProcess = true)
class RoutingKeyTest extends TopologyFixture {

  RoutingKeyTest(RabbitNode node) {
    super(node);
  }

  @Test
  void deadLetters_returnThroughTheirExchange() throws Exception {
    String deadLetters = queue + ".dead";
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "new"));
    var orders = messaging.exchangePublisher(exchange, "", Codec.text()).open();
    for (int i = 0; i < 10; i++) {
      orders.publish("order", m -> m.routingKey("new"));
    }
    var failing = messaging.consumer(queue).deadLetter(deadLetters).start(d -> d.deadLetter("bad"));
    eventually().until(() -> broker.withChannel(c -> c.messageCount(deadLetters)) == 10);
    failing.close();

    try (var dead = messaging.consumer(deadLetters).ordered().pull()) {
      for (int i = 0; i < 10; i++) {
        var letter = next(dead);
        orders.publish(letter.message());
        letter.ack();
      }
    }

    assertThat(broker.stored(queue)).hasSize(10);
  }

  @Test
  void forwardedMessage_keepsItsKey_withOneWarning() throws Exception {
    String checked = newName("checked");
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "new"));
    messaging.declare(RabbitQueue.classic(checked).bind(exchange, "checked"));
    messaging.exchangePublisher(exchange, "new", Codec.text()).open().publish("one");
    Message received;
    try (var consumer = messaging.consumer(queue).pull()) {
      var delivery = next(consumer);
      received = delivery.message();
      delivery.ack();
    }
    var forward = messaging.exchangePublisher(exchange, "checked", Codec.text()).open();

    try (CapturedLog log = CapturedLog.start()) {
      forward.publish(received);
      forward.publish(received);
      forward.publish(received.toBuilder().routingKey(null).build());

      assertThat(log.text()).containsOnlyOnce("own routing key 'new', not with 'checked'");
    }
    assertThat(broker.stored(queue)).hasSize(2);
    assertThat(broker.stored(checked)).hasSize(1);
  }
}
