package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class HealthAtCloseTest {
  @Test
  void health_neverThrowsWhileAnotherThreadCloses() {
    for (int i = 0; i < 200; i++) {
      Messaging messaging = InMemoryMessaging.create();
      messaging.publisher("orders").open();
      messaging.consumer("orders").start(delivery -> {});

      var closed = CompletableFuture.runAsync(messaging::close, task -> new Thread(task).start());
      while (!closed.isDone()) {
        assertThat(messaging.health()).isNotNull();
      }

      assertThat(messaging.health().status()).isEqualTo(Health.Status.DOWN);
    }
  }
}
