package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.ConnectException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class AwaitIdleInOutageTest {
  @Test
  void awaitIdle_skipsThePausesOfAnOutage() throws Exception {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      AtomicInteger calls = new AtomicInteger();
      messaging
          .consumer("orders")
          .backOffOn(ConnectException.class)
          .start(
              delivery -> {
                if (calls.incrementAndGet() < 20) {
                  throw new ConnectException();
                }
              });
      messaging.publisher("orders").open().publish(new byte[1]);

      messaging.awaitIdle();

      assertThat(calls).hasValue(20);
      assertThat(messaging.messages("orders")).isEmpty();
    }
  }
}
