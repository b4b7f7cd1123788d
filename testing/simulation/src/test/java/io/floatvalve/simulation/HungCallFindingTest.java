package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Health;
import io.floatvalve.MessageHandler;
import io.floatvalve.simulation.Shop.Answer;
import io.floatvalve.simulation.broker.Instance;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A call hangs after 200 quick ones. */
final class HungCallFindingTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final Shop shop = new Shop(time.broker);
  private final Map<Integer, CompletableFuture<Void>> ends = new HashMap<>();
  private Instance instance;

  @Test
  void finding_outlastsTheConnection_andEndsWithTheCall() {
    start();
    CompletableFuture<Void> end = hang();
    instance.network.cut(1);
    Time.sleep(20);

    assertThat(codes()).containsExactly("handler-slow");
    assertThat(instance.explain())
        .contains("1 of 16 are busy", "in the handler " + Shop.class.getName());

    end.complete(null);
    Time.sleep(1);
    assertThat(codes()).isEmpty();
  }

  @Test
  void callThatHangsAfterItsAcknowledgement_isReported() {
    start(
        (consumer, handler) ->
            consumer.start(
                each -> {
                  each.ack();
                  handler.handle(each);
                }));
    CompletableFuture<Void> end = hang();

    assertThat(codes()).containsExactly("handler-slow");
    end.complete(null);
  }

  @Test
  void keyOfTheCall_isShortened() {
    start((consumer, handler) -> consumer.orderedBy(each -> "x".repeat(1_000)).start(handler));
    CompletableFuture<Void> end = hang();

    assertThat(instance.explain())
        .contains("x".repeat(100) + "...")
        .doesNotContain("x".repeat(101));
    end.complete(null);
  }

  @Test
  void finding_staysWhenAnotherHungCallEnds() {
    start();
    CompletableFuture<Void> first = hang();
    CompletableFuture<Void> second = hang();
    assertThat(codes()).containsExactly("handler-slow");

    first.complete(null);
    Time.sleep(1);

    assertThat(codes()).containsExactly("handler-slow");
    second.complete(null);
  }

  @Test
  void callThatHungForLong_hidesTheNextForAtMost30Seconds() {
    start();
    CompletableFuture<Void> first = hang();
    Time.sleep(15 * 60);
    first.complete(null);
    CompletableFuture<Void> second = hang();

    Time.sleep(21);

    assertThat(codes()).containsExactly("handler-slow");
    second.complete(null);
  }

  private void start() {
    start(ConsumerBuilder::start);
  }

  private void start(BiConsumer<ConsumerBuilder<String>, MessageHandler<String>> starter) {
    shop.service =
        (number, message) -> {
          ends.getOrDefault(message, CompletableFuture.completedFuture(null)).join();
          return Answer.DONE;
        };
    instance = shop.start(each -> each, starter);
    shop.publish(200);
  }

  private CompletableFuture<Void> hang() {
    CompletableFuture<Void> end = new CompletableFuture<>();
    ends.put(200 + ends.size(), end);
    shop.publish(1);
    Time.sleep(10);
    return end;
  }

  private List<String> codes() {
    return instance.health().findings().stream().map(Health.Finding::code).toList();
  }
}
