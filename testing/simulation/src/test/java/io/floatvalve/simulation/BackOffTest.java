package io.floatvalve.simulation;

import static io.floatvalve.simulation.Shop.Answer.DONE;
import static io.floatvalve.simulation.Shop.Answer.REFUSED;
import static io.floatvalve.simulation.Shop.Answer.WITHOUT_A_CALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageHandler;
import io.floatvalve.simulation.Shop.Answer;
import io.floatvalve.simulation.broker.Instance;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** How many calls fail in the situations that {@code BackOffContract} runs on real brokers. */
final class BackOffTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final Shop shop = new Shop(time.broker);

  @ParameterizedTest
  @EnumSource
  void outageFromTheStart_costsFewCalls(Kind kind) {
    shop.publish(400);
    startInAnOutage(kind);

    shop.service = (instance, message) -> DONE;

    shop.assertAllHandledOnce();
    // An ordered consumer tries the same messages again, and single calls follow a batch that fails
    // again.
    assertThat(shop.refusals).isLessThan(kind == Kind.KEYED_BATCH ? 60 : 25);
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "BATCH"})
  void brokenInstance_makesFewCalls_besideAHealthyOne(Kind kind) {
    shop.publish(300);
    startInAnOutage(kind);

    start(kind);

    shop.assertAllHandledOnce();
    assertThat(shop.refusals).isLessThan(25);
  }

  @Test
  void overload_failsFewCalls_andFewOfThemUseAnAttempt() {
    shop.publish(1_000);
    shop.service = (instance, message) -> shop.accepted < 4 ? Answer.doneAfter(0.005) : REFUSED;

    Instance instance = shop.start(each -> each.concurrency(64).retryDelays(Time.seconds(0.01)));

    shop.assertAllHandledOnce();
    assertThat(shop.refusals).isBetween(1, 300);
    assertThat(instance.metrics())
        .filteredOn(each -> each.tags().containsValue("retried"))
        .singleElement()
        .satisfies(retried -> assertThat(retried.value()).isLessThan(shop.refusals / 3.0));
  }

  private Instance start(Kind kind) {
    return shop.start(each -> each.concurrency(4).maxAttempts(1), kind::start);
  }

  /** Starts the first instance, whose calls all fail, and waits until it reports that. */
  private void startInAnOutage(Kind kind) {
    shop.service = (instance, message) -> instance == 0 ? REFUSED : WITHOUT_A_CALL;
    Instance broken = start(kind);
    assertThat(Time.within(30, () -> isBackingOff(broken))).isTrue();
  }

  private static boolean isBackingOff(Instance instance) {
    return instance.health().findings().stream()
        .anyMatch(each -> each.code().equals("backing-off"));
  }

  enum Kind {
    PLAIN,
    BY_KEY,
    ORDERED,
    NON_BLOCKING,
    BATCH,
    KEYED_BATCH;

    void start(ConsumerBuilder<String> builder, MessageHandler<String> handler) {
      switch (this) {
        case PLAIN -> builder.start(handler);
        case BY_KEY -> builder.orderedBy(Message::key).start(handler);
        case ORDERED -> builder.ordered().start(handler);
        case NON_BLOCKING -> builder.startNonBlocking(each -> inBackground(handler, each));
        case BATCH ->
            builder.startBatch(
                10,
                Time.seconds(0.05),
                batch -> {
                  for (Delivery<String> each : batch) {
                    handler.handle(each);
                  }
                });
        case KEYED_BATCH -> BATCH.start(builder.orderedBy(Message::key), handler);
      }
    }

    private static CompletableFuture<Void> inBackground(
        MessageHandler<String> handler, Delivery<String> delivery) {
      CompletableFuture<Void> result = new CompletableFuture<>();
      Time.inBackground(
          () -> {
            try {
              handler.handle(delivery);
              result.complete(null);
            } catch (Exception e) {
              result.completeExceptionally(e);
            }
          });
      return result;
    }
  }
}
