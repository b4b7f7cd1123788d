package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.awaitAll;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNullPointerException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Message;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Each message has one outcome, which agrees with what the broker has stored. */
interface PublishOutcomeContract {

  @Test
  @AllBrokerVersions
  default void messagesOfOneThread_areStoredOnceAndInOrder(Fixture fixture) throws Exception {
    Load load = new Load();
    Publisher<byte[]> publisher = fixture.publisher().open();

    awaitAll(load.publish(publisher, "m", 3_000));

    load.assertAllOutcomes(Kind.CONFIRMED, 3_000);
    assertThat(fixture.stored()).isEqualTo(TestMessages.texts("m", 3_000));
  }

  @Test
  default void failFast_rejectsNothingWhileTheBrokerAnswers(Fixture fixture) throws Exception {
    Load load = new Load();

    awaitAll(load.publish(fixture.publisher().failFast(true).open(), "m", 100));

    load.assertAllOutcomes(Kind.CONFIRMED, 100);
  }

  @Test
  default void eachMessage_hasOneOutcome_ifManyThreadsPublish(Fixture fixture) throws Exception {
    Load load = new Load();
    Publisher<byte[]> publisher = fixture.publisher().open();
    List<Thread> threads = new ArrayList<>();
    for (int t = 0; t < 8; t++) {
      String name = "t" + t;
      Thread thread = new Thread(() -> load.publish(publisher, name, 300));
      thread.start();
      threads.add(thread);
    }
    for (Thread thread : threads) {
      thread.join();
    }

    assertThat(publisher.flush(LIMIT)).isTrue();
    List<String> stored = fixture.stored();
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
    load.assertAllOutcomes(Kind.CONFIRMED, 2_400);
  }

  @Test
  default void sharedRateLimit_appliesToTheSumOfAllPublishers(Fixture fixture) throws Exception {
    RateLimit limit = RateLimit.messagesPerSecond(200);
    Load load = new Load();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    List<Publisher<byte[]>> publishers = new ArrayList<>();
    for (int p = 0; p < 2; p++) {
      publishers.add(fixture.publisher().rateLimit(limit).open());
    }
    long began = System.nanoTime();
    for (int p = 0; p < 2; p++) {
      futures.addAll(load.publish(publishers.get(p), "p" + p, 150));
    }

    awaitAll(futures);

    // At 200 messages per second, 300 messages take 1.5 s. The test accepts 1.4 s, because the
    // first few messages are not delayed.
    assertThat(System.nanoTime() - began).isGreaterThan(TimeUnit.MILLISECONDS.toNanos(1_400));
    load.assertAllOutcomes(Kind.CONFIRMED, 300);
    List<String> stored = fixture.stored();
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
  }

  @Test
  @AllBrokerVersions
  default void deliveryDelayOfZero_isIgnored(Fixture fixture) throws Exception {
    Message message = Load.message("m-0").toBuilder().deliverAfter(Duration.ZERO).build();

    PublishOutcome outcome = outcome(fixture.publisher().open().publishAsync(message));

    assertThat(outcome.kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(fixture.stored()).containsExactly("m-0");
  }

  @Test
  default void publishers_canShareAConnection(Fixture fixture) throws Exception {
    Load load = new Load();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int p = 0; p < 4; p++) {
      futures.addAll(load.publish(fixture.publisher().open(), "p" + p, 200));
    }

    awaitAll(futures);

    List<String> stored = fixture.stored();
    load.assertOutcomesMatch(stored);
    Load.assertStoredOnceInOrder(stored);
    load.assertAllOutcomes(Kind.CONFIRMED, 800);
  }

  @Test
  default void publish_waitsUntilTheMessageIsStored(Fixture fixture) throws Exception {
    try (Publisher<byte[]> publisher = fixture.publisher().open()) {
      publisher.publish("m-0".getBytes(UTF_8));
      publisher.publish("m-1".getBytes(UTF_8), message -> message.header("source", "test"));
      publisher.publishAll(List.of("m-2".getBytes(UTF_8), "m-3".getBytes(UTF_8)));

      assertThat(fixture.stored()).isEqualTo(TestMessages.texts("m", 4));
    }
  }

  @Test
  default void publish_throwsIfTheMessageIsNotConfirmed(Fixture fixture) throws Exception {
    Message invalid = fixture.broker.invalid();
    try (Publisher<byte[]> publisher = fixture.publisher().open()) {
      assertThatThrownBy(() -> publisher.publish(invalid))
          .isInstanceOfSatisfying(
              PublishException.class,
              thrown -> {
                assertThat(thrown.mayBeStored()).isFalse();
                assertThat(thrown.unconfirmed())
                    .singleElement()
                    .satisfies(each -> assertThat(each.message()).isSameAs(invalid));
              });
    }
    assertThat(fixture.stored()).isEmpty();
  }

  @Test
  default void metrics_countConfirmedMessages(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    awaitAll(new Load().publish(publisher, "m", 500));

    assertThat(fixture.publisherMetric("messages", "confirmed")).isEqualTo(500);
    for (String name : List.of("disconnected", "in.flight", "in.flight.bytes", "queued")) {
      assertThat(fixture.publisherMetric(name)).as(name).isZero();
    }
  }

  @Test
  @AllBrokerVersions
  default void invalidMessage_isRefused_andOthersAreConfirmed(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    int limit = fixture.broker.maxMessageBytes();
    Load load = new Load();
    List<CompletableFuture<PublishOutcome>> futures =
        new ArrayList<>(load.publish(publisher, "a", 20));
    CompletableFuture<PublishOutcome> large =
        publisher.publishAsync(Message.of(new byte[limit + 1]));
    CompletableFuture<PublishOutcome> invalid = publisher.publishAsync(fixture.broker.invalid());
    futures.addAll(load.publish(publisher, "b", 20));
    awaitAll(futures);

    assertThat(outcome(large))
        .isInstanceOfSatisfying(
            NotSent.class,
            end -> {
              assertThat(end.reason()).isEqualTo(Reason.TOO_LARGE);
              assertThat(end.isRetryable()).isFalse();
              assertThat(end.detail()).contains(String.valueOf(limit + 1), String.valueOf(limit));
            });
    assertThat(outcome(invalid))
        .isInstanceOfSatisfying(
            NotSent.class,
            end -> {
              assertThat(end.reason()).isEqualTo(Reason.INVALID);
              assertThat(end.isRetryable()).isFalse();
              assertThat(end.detail()).isNotBlank();
            });
    List<String> all = new ArrayList<>(TestMessages.texts("a", 20));
    all.addAll(TestMessages.texts("b", 20));
    assertThat(fixture.stored()).isEqualTo(all);
  }

  @Test
  @SuppressWarnings("NullAway") // the test passes null on purpose
  default void nullMessage_isRefused(Fixture fixture) {
    Publisher<byte[]> publisher = fixture.publisher().open();

    assertThatNullPointerException().isThrownBy(() -> publisher.publishAsync((Message) null));
  }

  @Test
  @AllBrokerVersions
  default void emptyPayload_canBePublished(Fixture fixture) throws Exception {
    assertThat(outcome(fixture.publisher().open().publishAsync(Message.of(new byte[0]))).kind())
        .isEqualTo(Kind.CONFIRMED);
    assertThat(fixture.stored()).containsExactly("");
  }
}
