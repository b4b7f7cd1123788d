package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.awaitAll;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Callbacks of publish futures may throw, block and publish. */
interface CallbackContract {

  @Test
  default void flush_waitsForCallbacks(Fixture fixture) throws Exception {
    AtomicInteger actions = new AtomicInteger();
    try (Publisher<byte[]> publisher = fixture.publisher().open()) {
      for (String name : TestMessages.texts("m", 200)) {
        var unused =
            publisher
                .publishAsync(name.getBytes(UTF_8))
                .thenAccept(outcome -> actions.incrementAndGet());
      }

      assertThat(publisher.flush(LIMIT)).isTrue();

      assertThat(actions).hasValue(200);
    }
  }

  @Test
  default void callbackThatClosesAConsumer_doesNotBlockTheFlushOfItsHandler(Fixture fixture)
      throws Exception {
    fixture.publish("m", 1);
    fixture.consumerCloseTimeout(LIMIT.multipliedBy(2));
    Publisher<byte[]> publisher = fixture.publisher().open();
    CompletableFuture<Boolean> flushed = new CompletableFuture<>();
    CountDownLatch handling = new CountDownLatch(1);
    CountDownLatch closing = fixture.latch();
    var consumer =
        fixture
            .consumer()
            .concurrency(1)
            .start(
                delivery -> {
                  handling.countDown();
                  closing.await();
                  flushed.complete(publisher.flush(LIMIT));
                });
    handling.await();

    Thread test = Thread.currentThread();
    CompletableFuture<Void> callback;
    do { // If the confirm is early, the callback runs on this thread.
      callback =
          publisher
              .publishAsync(Load.message("n"))
              .thenRun(
                  () -> {
                    if (Thread.currentThread() != test) {
                      closing.countDown();
                      consumer.close();
                    }
                  });
    } while (callback.isDone() && closing.getCount() > 0);

    assertThat(flushed.join()).isTrue();
    callback.join();
  }

  @Test
  default void exceptionInACallback_doesNotAffectOtherMessages(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    Load load = new Load();
    List<CompletableFuture<PublishOutcome>> futures = load.publish(publisher, "m", 200);
    List<CompletableFuture<Void>> thrown = new ArrayList<>();
    for (CompletableFuture<PublishOutcome> future : futures) {
      thrown.add(
          future.thenAccept(
              end -> {
                throw new IllegalStateException("thrown by a callback");
              }));
    }
    futures.addAll(load.publish(publisher, "n", 200));

    awaitAll(futures);

    fixture.waitUntil(() -> thrown.stream().allMatch(CompletableFuture::isDone));
    assertThat(thrown).allMatch(CompletableFuture::isCompletedExceptionally);
    load.assertAllOutcomes(Kind.CONFIRMED, 400);
    assertThat(fixture.stored()).hasSize(400);
  }

  @Test
  default void blockedCallback_doesNotDelayOtherOutcomes(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    CountDownLatch release = new CountDownLatch(1);
    Thread test = Thread.currentThread();
    List<CompletableFuture<Void>> blocked = new ArrayList<>();
    int published = 500;
    try {
      while (blocked.size() < 3) {
        CompletableFuture<Boolean> blocks = new CompletableFuture<>();
        CompletableFuture<Void> callback =
            publisher
                .publishAsync(Load.message("m" + published++))
                .thenAccept(
                    outcome -> {
                      // If the outcome was already known when `thenAccept` was called, the callback
                      // runs on the thread of this test.
                      blocks.complete(Thread.currentThread() != test);
                      if (Thread.currentThread() != test) {
                        awaitUninterrupted(release);
                      }
                    });
        if (blocks.get(LIMIT.toSeconds(), TimeUnit.SECONDS)) {
          blocked.add(callback);
        }
      }

      Load load = new Load();
      awaitAll(load.publish(publisher, "n", 500));

      load.assertAllOutcomes(Kind.CONFIRMED, 500);
      assertThat(publisher.flush(Duration.ofMillis(100))).isFalse();
      assertThat(blocked).noneMatch(CompletableFuture::isDone);
    } finally {
      release.countDown();
    }
    assertThat(fixture.stored()).hasSize(published);
  }

  private static void awaitUninterrupted(CountDownLatch latch) {
    try {
      boolean ended = latch.await(LIMIT.toSeconds(), TimeUnit.SECONDS);
      assertThat(ended).isTrue();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  default void callbacks_canPublishAndWaitForTheConfirm(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    List<CompletableFuture<Kind>> nested = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      String name = "n" + i;
      nested.add(
          publisher
              .publishAsync(Load.message(name + "-0"))
              .thenApply(
                  first ->
                      publisher
                          .publishAsync(Load.message(name + "-1"))
                          .thenApply(
                              second ->
                                  publisher.publishAsync(Load.message(name + "-2")).join().kind())
                          .join()));
    }

    for (CompletableFuture<Kind> each : nested) {
      assertThat(each.get(LIMIT.toSeconds(), TimeUnit.SECONDS)).isEqualTo(Kind.CONFIRMED);
    }
    List<String> stored = fixture.stored();
    assertThat(stored).hasSize(30);
    Load.assertStoredOnceInOrder(stored);
  }

  @Test
  default void chainedPublishes_areAllConfirmed(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    List<CompletableFuture<PublishOutcome>> chains = new ArrayList<>();
    for (String name : TestMessages.texts("m", 3_000)) {
      chains.add(
          publisher
              .publishAsync(Load.message(name))
              .thenApply(PublishOutcome::orThrow)
              .thenCompose(confirmed -> publisher.publishAsync(Load.message("after" + name))));
    }

    awaitAll(chains);

    assertThat(chains.stream().map(each -> each.join().kind()).distinct())
        .containsOnly(Kind.CONFIRMED);
    assertThat(fixture.stored()).hasSize(6_000);
  }

  @Test
  default void callback_canOpenAndCloseAPublisher(Fixture fixture) throws Exception {
    CompletableFuture<Void> callback =
        fixture
            .publisher()
            .open()
            .publishAsync(Load.message("m-0"))
            .thenRun(
                () -> {
                  try (Publisher<byte[]> second = fixture.publisher().open()) {
                    second.publish(Load.message("m-1"));
                  }
                });

    Waits.outcome(callback);

    assertThat(fixture.stored()).containsExactly("m-0", "m-1");
  }
}
