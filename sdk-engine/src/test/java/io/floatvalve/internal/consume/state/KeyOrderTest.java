package io.floatvalve.internal.consume.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class KeyOrderTest {
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  void messagesOfOneKey_areHandledOneByOneInOrder(long seed) {
    Random random = new Random(seed);
    KeyOrder keys = new KeyOrder();
    // The first message of each key is in a handler.
    Map<String, List<Integer>> messagesByKey = new HashMap<>();
    List<InboundDelivery> running = new ArrayList<>();

    for (int i = 0; i < 20_000; i++) {
      if (random.nextInt(3) > 0) {
        String key = "k" + random.nextInt(9);
        InboundDelivery next = Deliveries.of(i, key, 1);
        List<Integer> queue = messagesByKey.computeIfAbsent(key, k -> new ArrayList<>());
        queue.add(i);
        boolean starts = keys.acquire(key, next);
        assertThat(starts).isEqualTo(queue.size() == 1);
        if (starts) {
          running.add(next);
        }
      } else if (!running.isEmpty()) {
        InboundDelivery done = running.remove(random.nextInt(running.size()));
        List<Integer> queue =
            Objects.requireNonNull(
                messagesByKey.get(String.valueOf(done.received().message().key())));
        assertThat(queue.remove(0)).isEqualTo(done.received().nativeMessage());
        InboundDelivery next = keys.release(done);
        assertThat(keys.release(done)).isNull();
        assertThat(next == null).isEqualTo(queue.isEmpty());
        if (next != null) {
          assertThat(next.received().nativeMessage()).isEqualTo(queue.get(0));
          running.add(next);
        }
      }
      assertThat(keys.isAnyBusy()).isEqualTo(!running.isEmpty());
    }
  }

  @Test
  void clearWaiting_keepsTheKeysOfRunningHandlersLocked() {
    KeyOrder keys = new KeyOrder();
    InboundDelivery first = Deliveries.of(1, "k", 1);
    keys.acquire("k", first);
    keys.acquire("k", Deliveries.of(2, "k", 1));

    keys.clearWaiting();
    InboundDelivery after = Deliveries.of(3, "k", 1);

    assertThat(keys.acquire("k", after)).isFalse();
    assertThat(keys.release(first)).isSameAs(after);
  }
}
