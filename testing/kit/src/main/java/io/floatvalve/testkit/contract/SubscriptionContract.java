package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.MessageConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;

/** Several subscriptions of one topic. */
interface SubscriptionContract {
  private static Queue<String> consume(Fixture f, String subscription) throws Exception {
    Queue<String> received = new ConcurrentLinkedQueue<>();
    f.consumer().subscription(subscription).start(each -> received.add(each.value()));
    return received;
  }

  @Test
  default void eachSubscription_getsEveryMessage_andItsConsumersShareThem(Fixture f)
      throws Exception {
    Queue<String> first = consume(f, "billing");
    Queue<String> second = consume(f, "billing");
    Queue<String> shipped = consume(f, "shipping");

    f.publish("m", 100);

    f.awaitAcknowledged(200);
    List<String> billed = new ArrayList<>(first);
    billed.addAll(second);
    assertThat(billed).containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 100));
    assertThat(shipped).containsExactlyInAnyOrderElementsOf(billed);
  }

  @Test
  default void newSubscription_beginsWithWhatAnotherHasNotFinished(Fixture f) throws Exception {
    f.consumer().subscription("stopped").pull().close();
    f.publish("m", 3);

    Queue<String> late = consume(f, "late");

    eventually(() -> assertThat(late).containsExactlyInAnyOrder("m-0", "m-1", "m-2"));
  }

  @Test
  default void retriesAndReplays_returnOnlyToTheSubscriptionThatFailed(Fixture f) throws Exception {
    List<MessageConsumer> failing = new ArrayList<>();
    for (String name : List.of("billing", "shipping")) {
      failing.add(
          f.consumer()
              .subscription(name)
              .retryDelays(Duration.ofMillis(1))
              .maxAttempts(2)
              .start(
                  each -> {
                    throw new IllegalStateException(name);
                  }));
    }
    Queue<String> audited = consume(f, "audit");
    f.publish("m", 1);
    f.awaitDeadLettered(2);
    f.awaitAllSettled();
    failing.forEach(MessageConsumer::close);
    DeadLetters dead = f.messaging().deadLetters(f.deadLetterDestination());

    assertThat(dead.subscription("billing").replay()).isOne();

    Queue<String> billed = consume(f, "billing");
    Queue<String> shipped = consume(f, "shipping");
    f.publish("last", 1);
    eventually(
        () -> {
          assertThat(billed).containsExactlyInAnyOrder("m-0", "last-0");
          assertThat(shipped).containsExactly("last-0");
          assertThat(audited).containsExactlyInAnyOrder("m-0", "last-0");
        });
    assertThat(dead.subscription("billing").forEach(each -> {})).isZero();
    List<DeadLetter> left = new ArrayList<>();
    dead.subscription("shipping").forEach(left::add);
    assertThat(left).singleElement().matches(each -> each.reason().endsWith("shipping"));

    assertThat(dead.subscription("shipping").replayTo(f.destination).replay()).isOne();
    eventually(() -> assertThat(audited).containsExactlyInAnyOrder("m-0", "last-0", "m-0"));
  }

  @Test
  default void deadLetter_staysAfterAnotherSubscriptionHasReadIt(Fixture f) throws Exception {
    f.messaging().consumer(f.deadLetterDestination()).subscription("alerts").start(each -> {});
    f.consumer().start(each -> each.deadLetter("bad"));

    f.publish("m", 1);

    f.awaitAcknowledged(1);
    DeadLetters dead = f.messaging().deadLetters(f.deadLetterDestination());
    assertThat(dead.subscription(BrokerUnderTest.SUBSCRIPTION).forEach(each -> {})).isOne();
  }
}
