package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.LIMIT;
import static io.floatvalve.testkit.contract.Waits.awaitAll;
import static io.floatvalve.testkit.contract.Waits.outcome;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

/** What the callers of a publisher see while the broker's confirms do not arrive. */
interface MissingConfirmContract {
  /** The size of a payload such as {@code m-0}. */
  long PAYLOAD_BYTES = 3;

  @Test
  default void publish_throwsIfNoConfirmArrivesBeforeTheTimeout(Fixture fixture) throws Exception {
    try (Publisher<byte[]> publisher = fixture.publisher().timeout(Duration.ofMillis(500)).open()) {
      fixture.proxy.stall(Direction.FROM_BROKER);

      assertThatThrownBy(() -> publisher.publish("m-0".getBytes(UTF_8)))
          .isInstanceOfSatisfying(
              PublishException.class,
              thrown -> assertThat(thrown.unconfirmed().get(0).reason()).isEqualTo(Reason.TIMEOUT));

      fixture.proxy.unstall();
    }
  }

  @Test
  default void fullSendQueue_refusesFurtherMessages(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher =
        fixture
            .publisher()
            .maxInFlight(2)
            .memoryLimit(5 * PAYLOAD_BYTES)
            .blockIfQueueFull(false)
            .timeout(LIMIT)
            .open();
    fixture.proxy.stall(Direction.FROM_BROKER);
    Load load = new Load();
    List<CompletableFuture<PublishOutcome>> accepted = load.publish(publisher, "m", 2);
    fixture.waitUntil(() -> fixture.publisherMetric("in.flight") == 2);
    accepted.addAll(load.publish(publisher, "n", 3));

    CompletableFuture<PublishOutcome> refused = publisher.publishAsync(Load.message("x-0"));

    assertThat(refused).isDone();
    assertThat(((NotSent) outcome(refused)).reason()).isEqualTo(Reason.QUEUE_FULL);
    fixture.proxy.unstall();
    awaitAll(accepted);
    load.assertAllOutcomes(Kind.CONFIRMED, 5);
    assertThat(fixture.stored()).containsExactly("m-0", "m-1", "n-0", "n-1", "n-2");
  }

  @Test
  default void interruptedPublish_isNotSent_andKeepsTheInterruptFlag(Fixture fixture)
      throws Exception {
    Publisher<byte[]> publisher =
        fixture.publisher().maxInFlight(1).memoryLimit(2 * PAYLOAD_BYTES).timeout(LIMIT).open();
    fixture.proxy.stall(Direction.FROM_BROKER);
    List<CompletableFuture<PublishOutcome>> accepted =
        new ArrayList<>(new Load().publish(publisher, "m", 1));
    fixture.waitUntil(() -> fixture.publisherMetric("in.flight") == 1);
    accepted.addAll(new Load().publish(publisher, "n", 1));
    AtomicReference<CompletableFuture<PublishOutcome>> future = new AtomicReference<>();
    AtomicBoolean interruptFlag = new AtomicBoolean();
    Thread caller =
        new Thread(
            () -> {
              future.set(publisher.publishAsync(Load.message("x-0")));
              interruptFlag.set(Thread.currentThread().isInterrupted());
            });
    caller.start();
    fixture.waitUntil(() -> caller.getState() == Thread.State.TIMED_WAITING);

    caller.interrupt();
    caller.join(LIMIT.toMillis());

    assertThat(interruptFlag).isTrue();
    assertThat(outcome(Objects.requireNonNull(future.get())))
        .isInstanceOfSatisfying(
            NotSent.class, outcome -> assertThat(outcome.reason()).isEqualTo(Reason.INTERRUPTED));
    fixture.proxy.unstall();
    awaitAll(accepted);
    assertThat(fixture.stored()).containsExactly("m-0", "n-0");
  }

  @Test
  default void cancellingTheFuture_doesNotCancelTheMessage(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().maxInFlight(1).open();
    fixture.proxy.stall(Direction.FROM_BROKER);
    List<CompletableFuture<PublishOutcome>> futures = new Load().publish(publisher, "m", 5);
    futures.forEach(future -> future.cancel(true));

    fixture.proxy.unstall();

    assertThat(publisher.flush(LIMIT)).isTrue();
    assertThat(fixture.publisherMetric("messages", "confirmed")).isEqualTo(5);
    assertThat(fixture.stored()).isEqualTo(TestMessages.texts("m", 5));
  }

  @Test
  default void flush_returnsFalse_afterItsTimeout(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(LIMIT).open();
    fixture.proxy.stall(Direction.FROM_BROKER);
    List<CompletableFuture<PublishOutcome>> futures = new Load().publish(publisher, "m", 10);

    assertThat(publisher.flush(Duration.ZERO)).isFalse();
    assertThat(publisher.flush(Duration.ofMillis(100))).isFalse();

    fixture.proxy.unstall();
    assertThat(publisher.flush(LIMIT)).isTrue();
    assertThat(futures).allMatch(CompletableFuture::isDone);
  }

  @Test
  default void lateConfirms_doNotHoldASteadyPublisherBack(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(LIMIT).open();
    fixture.waitUntil(
        () -> {
          publisher.publishAll(Collections.nCopies(12, new byte[1]));
          return fixture.publisherMetric("in.flight.limit") >= 100;
        });

    fixture.proxy.delay(Direction.FROM_BROKER, Duration.ofSeconds(1)).stall(Direction.FROM_BROKER);
    Load load = new Load();
    List<CompletableFuture<PublishOutcome>> futures = load.publish(publisher, "m", 100);

    fixture.waitUntil(() -> fixture.publisherMetric("in.flight") == 100);
    fixture.proxy.unstall();
    awaitAll(futures);
    load.assertAllOutcomes(Kind.CONFIRMED, 100);
    fixture.proxy.delay(Direction.FROM_BROKER, Duration.ZERO);
  }
}
