package io.floatvalve.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class StatisticsPollingTest {
  private final AtomicLong now = new AtomicLong();
  private final AtomicInteger requests = new AtomicInteger();
  private final List<Thread> turns = new CopyOnWriteArrayList<>();
  private final StatisticsPolling polling =
      new StatisticsPolling(this::failingTurn, Duration.ofMillis(30), now::get);

  private void failingTurn() {
    turns.add(Thread.currentThread());
    if (turns.size() == 1) {
      throw new IllegalStateException("the first turn fails");
    }
  }

  @BeforeEach
  void setTheApi() {
    polling.use(
        (addresses, group, name) -> {
          requests.incrementAndGet();
          return Optional.empty();
        });
  }

  @AfterEach
  void close() {
    polling.close();
  }

  private boolean reachesTheApi() {
    int before = requests.get();
    var unused = polling.of(List.of(Address.queue("orders")), null, "");
    return requests.get() > before;
  }

  private void pass(Duration time) {
    now.addAndGet(time.toNanos());
  }

  @Test
  void polling_lastsFromAQuestionUntilTenMinutesAfterIt() {
    assertThat(reachesTheApi()).isFalse();

    polling.recordUse();
    pass(Duration.ofMinutes(10));
    await().until(() -> turns.size() >= 3);
    assertThat(reachesTheApi()).isTrue();

    pass(Duration.ofSeconds(1));
    await().until(() -> !turns.get(0).isAlive());
    assertThat(reachesTheApi()).isFalse();

    turns.clear();
    polling.recordUse();
    await().until(() -> !turns.isEmpty());
  }

  @Test
  void hourlyProbe_keepsThePollingAlive() {
    polling.recordUse();
    pass(Duration.ofHours(1));
    polling.recordUse();
    polling.recordUse();

    pass(Duration.ofMinutes(61));
    assertThat(reachesTheApi()).isTrue();
    pass(Duration.ofHours(1));
    assertThat(reachesTheApi()).isFalse();
  }

  @Test
  void close_endsThePollingForGood() {
    polling.recordUse();
    await().until(() -> !turns.isEmpty());

    polling.close();
    polling.recordUse();

    await().until(() -> !turns.get(0).isAlive());
    assertThat(reachesTheApi()).isFalse();
  }
}
