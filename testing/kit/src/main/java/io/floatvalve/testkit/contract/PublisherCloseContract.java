package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** {@code flush} and {@code close} wait for the outcomes of earlier messages. */
interface PublisherCloseContract {

  @Test
  default void flush_waitsOnlyForEarlierMessages(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    Load others = new Load();
    others.start(publisher, 2);
    try {
      for (int i = 0; i < 5; i++) {
        List<CompletableFuture<PublishOutcome>> own = new Load().publish(publisher, "own" + i, 50);

        assertThat(publisher.flush(LIMIT)).isTrue();

        assertThat(own).allMatch(each -> each.isDone() && each.join().kind() == Kind.CONFIRMED);
      }
    } finally {
      others.stop(LIMIT);
    }
    assertThat(publisher.flush(LIMIT)).isTrue();
  }

  @Test
  default void close_waitsForAllMessages(Fixture fixture) throws Exception {
    Load load = new Load();
    Publisher<byte[]> publisher = fixture.publisher().open();
    List<CompletableFuture<PublishOutcome>> futures = load.publish(publisher, "m", 1_000);

    publisher.close();

    assertThat(futures).allMatch(CompletableFuture::isDone);
    load.assertAllOutcomes(Kind.CONFIRMED, 1_000);
    fixture.assertNoneOpen("publisher");
    assertThat(fixture.stored()).isEqualTo(TestMessages.texts("m", 1_000));
  }

  @Test
  default void close_refusesLaterMessages_andFinishesEarlierOnes(Fixture fixture) throws Exception {
    Load load = new Load();
    Publisher<byte[]> publisher = fixture.publisher().open();
    load.start(publisher, 4);
    fixture.waitUntil(() -> load.count(Kind.CONFIRMED) > 100);

    publisher.close();

    PublishOutcome after = outcome(publisher.publishAsync(Load.message("after-0")));
    load.stop(LIMIT);
    assertThat(after)
        .isInstanceOfSatisfying(
            NotSent.class,
            end -> {
              assertThat(end.reason()).isEqualTo(Reason.CLOSED);
              assertThat(end.isRetryable()).isTrue();
            });
    publisher.close();
    List<String> stored = fixture.stored();
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
    assertThat(new HashSet<>(stored)).hasSize(load.count(Kind.CONFIRMED));
  }

  @Test
  default void closeOfMessaging_closesItsPublishers(Fixture fixture) throws Exception {
    Load load = new Load();
    Publisher<byte[]> one = fixture.publisher().open();
    Publisher<byte[]> other = fixture.publisher().open();
    List<CompletableFuture<PublishOutcome>> futures = load.publish(one, "one", 300);
    futures.addAll(load.publish(other, "other", 300));

    fixture.messaging().close();

    assertThat(futures).allMatch(CompletableFuture::isDone);
    fixture.assertNoneOpen("publisher");
    load.assertOutcomesMatch(fixture.stored());
    load.assertAllOutcomes(Kind.CONFIRMED, 600);
  }
}
