package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class StoredMessagesTest {
  private final InMemoryMessaging messaging = InMemoryMessaging.create();

  @AfterEach
  void close() {
    messaging.close();
  }

  @Test
  void deadLetter_isUnchanged_ifTheHandlerChangesItsBytes() {
    messaging
        .consumer("orders")
        .deadLetter("orders.dead")
        .maxAttempts(2)
        .start(
            delivery -> {
              delivery.value()[0]++;
              throw new IllegalStateException("no stock");
            });

    messaging.publisher("orders").open().publish(new byte[] {1});
    messaging.awaitIdle();

    assertThat(messaging.messages("orders.dead"))
        .extracting(Message::payload)
        .containsExactly(new byte[] {1});
  }
}
