package io.floatvalve.test;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What only the brokers in memory do with subscriptions. The contracts have the rest. */
final class InMemorySubscriptionsTest {
  private InMemoryMessaging messaging = InMemoryMessaging.create();
  private final List<String> calls = new CopyOnWriteArrayList<>();

  @AfterEach
  void close() {
    messaging.close();
  }

  private ConsumerBuilder<String> consumer(String subscription) {
    return messaging.consumer("orders", Codec.text()).subscription(subscription);
  }

  private void start(String subscription) {
    consumer(subscription).start(each -> calls.add(subscription + " " + each.value()));
  }

  private void publish(String... texts) {
    messaging.publisher("orders", Codec.text()).open().publishAll(List.of(texts));
    messaging.awaitIdle();
  }

  private List<String> stored(String queue) {
    return messaging.messages(queue).stream()
        .map(each -> new String(each.payload(), UTF_8))
        .toList();
  }

  @Test
  void messages_listsAMessageOnce_untilAllSubscriptionsHaveFinishedIt() {
    start("billing");
    consumer("shipping").pull().close();
    consumer("audit").pull().close();

    publish("a", "b");

    assertThat(stored("orders")).containsExactly("a", "b");
    start("shipping");
    start("audit");
    messaging.awaitIdle();
    assertThat(stored("orders")).isEmpty();
    assertThat(calls).hasSize(6).doesNotHaveDuplicates();
  }

  @Test
  void declaredSubscription_keepsWhatOthersHaveFinished_untilItsConsumerStarts() {
    start("billing");
    messaging.declareSubscription("orders", "shipping");
    publish("a");
    messaging.declareSubscription("orders", "shipping");
    assertThat(calls).containsExactly("billing a");

    start("shipping");
    messaging.awaitIdle();

    assertThat(calls).containsExactly("billing a", "shipping a");
    assertThat(stored("orders")).isEmpty();
  }

  @Test
  void topicWithoutASubscription_keepsItsMessagesForTheFirst() {
    messaging.declareWithoutSubscription("orders");
    publish("a");

    start("billing");
    messaging.awaitIdle();

    assertThat(calls).containsExactly("billing a");
    assertThat(stored("orders")).isEmpty();
  }

  @Test
  void rabbitMq_rejectsTheDeclarationsOfPulsar() {
    try (var rabbit = InMemoryRabbitMessaging.create()) {
      assertThatThrownBy(() -> rabbit.declareSubscription("orders", "billing"))
          .hasMessageContaining("need Pulsar");
      assertThatThrownBy(() -> rabbit.declareWithoutSubscription("orders"))
          .hasMessageContaining("need Pulsar");
    }
  }

  @Test
  void replayWithoutASubscription_returnsEachDeadLetterToItsOwn() {
    start("audit");
    for (String name : List.of("billing", "shipping")) {
      var failing = consumer(name).deadLetter("dead").start(each -> each.deadLetter("bad"));
      publish("for " + name);
      failing.close();
    }
    start("billing");
    start("shipping");
    messaging.awaitIdle();
    calls.clear();
    assertThat(stored("dead")).containsExactly("for billing", "for shipping");

    assertThat(messaging.deadLetters("dead").replay()).isEqualTo(2);

    messaging.awaitIdle();
    assertThat(calls).containsExactlyInAnyOrder("billing for billing", "shipping for shipping");
    assertThat(stored("dead")).isEmpty();
  }

  @Test
  void delayedMessage_isAlsoDelayedForANewSubscription() throws InterruptedException {
    start("billing");
    Message delayed =
        Message.builder("a".getBytes(UTF_8)).deliverAfter(Duration.ofHours(1)).build();
    messaging.publisher("orders").open().publish(delayed);

    try (var late = consumer("shipping").pull()) {
      assertThat(late.poll(Duration.ofMillis(20))).isNull();
    }

    start("shipping");
    messaging.awaitIdle();
    assertThat(calls).containsExactlyInAnyOrder("billing a", "shipping a");
  }

  @Test
  void pattern_hasItsOwnSubscription_whichResetEmptiesToo() {
    start("billing");
    var audit = messaging.consumer(Pattern.compile("ord.*"), Codec.text()).subscription("audit");
    audit.pull().close();
    publish("a");
    assertThat(stored("orders")).containsExactly("a");

    messaging.reset();

    assertThat(stored("orders")).isEmpty();
  }

  @Test
  void consumerWithoutASubscription_sharesTheMessagesOfTheFirst() {
    messaging.consumer("orders").start(each -> calls.add("unnamed"));
    start("billing");

    publish("a", "b");

    assertThat(calls).hasSize(2);
  }

  @Test
  void rabbitMq_ignoresSubscriptions() {
    messaging.close();
    messaging = InMemoryRabbitMessaging.create();
    messaging.declare("orders");
    start("billing");
    start("shipping");

    publish("a", "b");

    assertThat(calls).hasSize(2);
  }
}
