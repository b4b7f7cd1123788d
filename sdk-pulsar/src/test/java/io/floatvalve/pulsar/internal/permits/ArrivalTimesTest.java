package io.floatvalve.pulsar.internal.permits;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Message;
import org.junit.jupiter.api.Test;

final class ArrivalTimesTest {
  private final ArrivalTimes times = new ArrivalTimes();

  private static Message<?> message() {
    return (Message<?>)
        Proxy.newProxyInstance(
            Message.class.getClassLoader(),
            new Class<?>[] {Message.class},
            (message, method, arguments) -> method.getName().equals("size") ? 1 : null);
  }

  @Test
  void arrivalTimes_areCorrect_afterTheRingBufferHasGrown() {
    for (int round = 0; round < 5; round++) {
      Message<?>[] all = new Message<?>[100];
      for (int i = 0; i < all.length; i++) {
        all[i] = message();
        times.add(all[i], 1_000 + i);
      }
      assertThat(times.bytes()).isEqualTo(100);
      for (int i = 0; i < all.length; i++) {
        assertThat(times.remove(all[i])).isEqualTo(1_000 + i);
      }
      assertThat(times.isEmpty()).isTrue();
      assertThat(times.bytes()).isZero();
    }
  }

  @Test
  void arrivalTimesOfDroppedMessages_areRemoved() {
    Message<?> received = message();
    times.add(message(), 1);
    times.add(received, 2);

    assertThat(times.remove(received)).isEqualTo(2);
    assertThat(times.isEmpty()).isTrue();
    assertThat(times.bytes()).isZero();
  }

  @Test
  void clear_removesAllArrivalTimes() {
    times.add(message(), 1);
    assertThat(times.isEmpty()).isFalse();
    times.clear();
    assertThat(times.isEmpty()).isTrue();

    Message<?> next = message();
    times.add(next, 3);
    assertThat(times.isEmpty()).isFalse();
    assertThat(times.remove(next)).isEqualTo(3);
  }

  @Test
  void concurrentAddAndRemove_losesNoArrivalTime() throws Exception {
    LinkedBlockingQueue<Message<?>> queue = new LinkedBlockingQueue<>();
    CompletableFuture<Void> putting =
        CompletableFuture.runAsync(
            () -> {
              for (int i = 0; i < 200_000; i++) {
                Message<?> next = message();
                times.add(next, -i - 1L);
                queue.add(next);
              }
            });
    for (int i = 0; i < 200_000; i++) {
      Message<?> next = queue.poll(60, TimeUnit.SECONDS);
      assertThat(next).isNotNull();
      assertThat(times.remove(next)).isEqualTo(-i - 1L);
    }
    putting.get(60, TimeUnit.SECONDS);
    assertThat(times.isEmpty()).isTrue();
  }
}
