package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

final class InMemoryPatternTest {
  private static final Pattern ORDERS = Pattern.compile("orders.*");

  @Test
  void matchingQueues_areConsumed_withRetriesDeadLettersAndReplay() {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      Queue<String> attempts = new ConcurrentLinkedQueue<>();
      messaging.publisher("orders-eu", Codec.text()).open().publish("early");
      var consumer =
          messaging
              .consumer(ORDERS, Codec.text())
              .prefetch(1)
              .maxAttempts(2)
              .deadLetter("orders.dead")
              .start(
                  delivery -> {
                    attempts.add(delivery.source() + ":" + delivery.attempt());
                    delivery.retry();
                  });
      for (String queue : List.of("orders-us", "refunds", "orders-x-DLQ")) {
        messaging.publisher(queue, Codec.text()).open().publish("late");
      }

      messaging.awaitIdle();

      assertThat(attempts)
          .containsExactlyInAnyOrder("orders-eu:1", "orders-eu:2", "orders-us:1", "orders-us:2");
      consumer.close();
      messaging.deadLetters("orders.dead").replay();
      assertThat(messaging.messages("orders-eu")).hasSize(1);
      assertThat(messaging.messages("orders-us")).hasSize(1);
    }
  }

  @Test
  void rabbitInMemory_rejectsAPattern() {
    try (InMemoryMessaging messaging = InMemoryRabbitMessaging.create()) {
      assertThatThrownBy(() -> messaging.consumer(ORDERS, Codec.text()))
          .hasMessageContaining("needs Pulsar");
    }
  }
}
