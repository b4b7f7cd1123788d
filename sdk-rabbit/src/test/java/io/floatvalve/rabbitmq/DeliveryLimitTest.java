package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The delivery limit with which a quorum queue is created. */
@NeedsRabbit
final class DeliveryLimitTest {
  private static final Map<String, Object> EXCHANGE = Map.of("x-dead-letter-exchange", "failed");

  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());
  private final String queue = ConsumerFixture.newName("limit");

  @AfterEach
  void close() {
    fixture.close();
  }

  private Map<String, Object> withoutLimit(Map<String, Object> arguments) {
    Map<String, Object> all = new HashMap<>(arguments);
    if (fixture.node.isAtLeast("4.0")) {
      all.put("x-delivery-limit", -1);
    }
    return all;
  }

  /** The broker rejects a plain client's declaration unless the queue has these arguments. */
  private void assertCreates(RabbitQueue declared, Map<String, Object> arguments) {
    fixture.messaging.deleteQueue(queue);
    fixture.messaging.declare(declared);
    assertThatCode(() -> fixture.declare(queue, "quorum", arguments)).doesNotThrowAnyException();
  }

  @Test
  void restarts_deleteNoMessage() throws Exception {
    fixture.messaging.declare(RabbitQueue.quorum(queue).singleActiveConsumer());
    fixture.publish(queue, 0, 20);

    for (int i = 0; i < 25; i++) {
      try (var consumer = fixture.messaging.consumer(queue).ordered().prefetch(20).pull()) {
        assertThat(ConsumerFixture.number(ConsumerFixture.next(consumer))).isZero();
      }
    }

    eventually().untilAsserted(() -> assertThat(fixture.ready(queue)).isEqualTo(20));
  }

  @Test
  void limit_isOff_unlessTheDeclarationAsksForIt_orKeepsTheMessages() {
    RabbitQueue plain = RabbitQueue.quorum(queue);
    RabbitQueue keeping = plain.argument("x-dead-letter-exchange", "failed");

    assertCreates(plain, withoutLimit(Map.of()));
    assertCreates(plain.withDefaultDeliveryLimit(), Map.of());
    assertCreates(plain.argument("x-delivery-limit", 5), Map.of("x-delivery-limit", 5));
    assertCreates(keeping, EXCHANGE);
    assertCreates(keeping.withoutDeliveryLimit(), withoutLimit(EXCHANGE));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void existingQueue_isUsed_withOrWithoutTheDefaultLimit(boolean limited) throws Exception {
    Map<String, Object> arguments = limited ? Map.of() : withoutLimit(Map.of());
    fixture.declare(queue, "quorum", arguments);
    fixture.publish(queue, 0, 1);

    fixture.messaging.declare(RabbitQueue.quorum(queue));
    fixture.messaging.declare(RabbitQueue.quorum(queue).withDefaultDeliveryLimit());

    fixture.declare(queue, "quorum", arguments);
    assertThat(fixture.broker.stored(queue)).containsExactly("0");
  }

  @Test
  void defaultLimit_needsAQuorumQueueWithoutALimitOfItsOwn() {
    assertThatThrownBy(() -> RabbitQueue.classic(queue).withDefaultDeliveryLimit())
        .hasMessageContaining("withDefaultDeliveryLimit needs RabbitQueue.quorum");
    RabbitQueue limited = RabbitQueue.quorum(queue).argument("x-delivery-limit", 5);
    assertThatThrownBy(limited::withDefaultDeliveryLimit).hasMessageContaining("x-delivery-limit");
  }
}
