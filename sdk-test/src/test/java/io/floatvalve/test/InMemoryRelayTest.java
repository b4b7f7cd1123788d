package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.PublishOutcome;
import io.floatvalve.RateLimit;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A test in memory sees that the publishes of a handler are part of its work. */
@SuppressWarnings("FutureReturnValueIgnored") // the consumer looks after these futures
final class InMemoryRelayTest {
  private final InMemoryMessaging messaging = InMemoryMessaging.create();

  @AfterEach
  void close() {
    messaging.close();
  }

  private void publishOrders(int count) {
    messaging.publisher("orders", Codec.text()).open().publishAll(Collections.nCopies(count, "o"));
  }

  @Test
  void awaitIdle_waitsForTheConfirms() {
    var limit = RateLimit.messagesPerSecond(50);
    var out = messaging.publisher("out", Codec.text()).rateLimit(limit).open();
    publishOrders(10);
    messaging.consumer("orders", Codec.text()).start(each -> out.publishAsync(each.value()));

    messaging.awaitIdle();

    assertThat(messaging.messages("out")).hasSize(10);
    assertThat(messaging.messages("orders")).isEmpty();
  }

  @Test
  void chosenOutcome_failsTheAttempts() {
    var out = messaging.publisher("out", Codec.text()).open();
    publishOrders(3);
    messaging.outcomes(message -> new PublishOutcome.Nacked(message, "full"));
    messaging
        .consumer("orders", Codec.text())
        .deadLetter("dead")
        .start(each -> out.publishAsync(each.value()));

    messaging.awaitIdle();

    assertThat(messaging.messages("dead")).hasSize(3);
  }

  @Test
  void longHandler_keepsNoFutures_evenBehindOneWithoutAnOutcome() {
    var slow =
        messaging
            .publisher("slow", Codec.text())
            .rateLimit(RateLimit.messages(1, Duration.ofSeconds(2)))
            .open();
    var out = messaging.publisher("out", Codec.text()).open();
    var kept = new CompletableFuture<Long>();
    publishOrders(1);
    messaging
        .consumer("orders", Codec.text())
        .start(
            each -> {
              slow.publishAsync("first");
              slow.publishAsync("waits");
              List<WeakReference<?>> futures = new ArrayList<>();
              for (int i = 0; i < 1_000; i++) {
                futures.add(new WeakReference<>(out.publishAsync("line")));
              }
              boolean unused = out.flush(Duration.ofMinutes(1));
              System.gc();
              kept.complete(futures.stream().filter(future -> future.get() != null).count());
            });

    assertThat(kept.join()).isLessThan(10);
  }
}
