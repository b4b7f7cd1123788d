package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessagingException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Listing and replaying dead letters. */
interface ReplayContract {
  private static DeadLetters failAll(Fixture f, int count) throws Exception {
    MessageConsumer consumer =
        f.consumer().ordered().start(each -> each.deadLetter("bad " + each.value()));
    f.publish("a", count);
    f.awaitDeadLettered(count);
    f.closeAndAssertAllAcknowledged(consumer);
    return f.messaging()
        .deadLetters(f.deadLetterDestination())
        .subscription(BrokerUnderTest.SUBSCRIPTION);
  }

  @Test
  default void replay_returnsOnlyTheSelectedDeadLetters(Fixture f) throws Exception {
    DeadLetters dead = failAll(f, 6);

    assertThat(dead.filter(each -> !each.reason().contains("a-0")).limit(2).replay()).isEqualTo(2);

    List<DeadLetter> left = new ArrayList<>();
    assertThat(dead.forEach(left::add)).isEqualTo(4);
    assertThat(left)
        .extracting(each -> TestMessages.text(each.message()))
        .containsExactly("a-0", "a-3", "a-4", "a-5");
    assertThat(left.get(0).origin()).isEqualTo(f.destination);
    assertThat(left.get(0).attempts()).isEqualTo(1);
    assertThat(left.get(0).failedAt()).isNotNull();
    try (var consumer = f.consumer().ordered().pull()) {
      for (String text : List.of("a-1", "a-2")) {
        Delivery<String> again = Waits.poll(consumer);
        assertThat(again.value()).isEqualTo(text);
        assertThat(again.attempt()).isEqualTo(1);
        assertThat(again.message().key()).isEqualTo("a");
        assertThat(again.message().headers()).isEmpty();
        again.ack();
      }
    }
  }

  @Test
  default void replay_leavesDeadLettersThatArriveMeanwhile(Fixture f) throws Exception {
    DeadLetters dead = failAll(f, 3);
    try (var late = f.broker.publisher(f.deadLetterDestination())) {
      DeadLetters growing =
          dead.defaultOrigin(f.destination)
              .filter(
                  each -> {
                    late.publish(TestMessages.message("late", 0));
                    return true;
                  });

      assertThat(growing.limit(10).replay()).isEqualTo(3);
    }
    assertThatThrownBy(dead::replay)
        .isInstanceOf(MessagingException.class)
        .hasMessageContainingAll("Replayed 0", "not 3 more", "default origin");
    assertThat(dead.defaultOrigin(f.destination).replay()).isEqualTo(3);
  }
}
