package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Test;

/**
 * A handler publishes, acknowledges its message and goes on. What it does next cannot bring the
 * message back. {@code EarlyAckTest} in the simulation has late confirms, and each kind of handler.
 */
interface EarlyAckContract {
  @Test
  default void closeAfterPublishAndAck_leavesOnlyTheOtherMessages(Fixture fixture)
      throws Exception {
    String target = fixture.broker.createDestination();
    Publisher<String> out = fixture.messaging().publisher(target, Codec.text()).open();
    fixture.publish("m", 3);
    CompletableFuture<MessageConsumer> self = new CompletableFuture<>();
    CompletableFuture<Boolean> closed = new CompletableFuture<>();

    self.complete(
        fixture
            .consumer()
            .concurrency(1)
            .start(
                delivery -> {
                  var unused = out.publishAsync(delivery.value());
                  delivery.ack();
                  self.join().close();
                  closed.complete(true);
                }));

    outcome(closed);
    out.close();
    fixture.awaitUnacknowledged(2);
    assertThat(fixture.broker.stored(target)).containsExactly("m-0");
  }

  @Test
  default void batchThatThrows_doesNotRepeatWhatItHasPublishedAndAcknowledged(Fixture fixture)
      throws Exception {
    String target = fixture.broker.createDestination();
    Publisher<String> out = fixture.messaging().publisher(target, Codec.text()).open();
    fixture.publish("m", 5);
    Queue<String> billed = new ConcurrentLinkedQueue<>();

    MessageConsumer consumer =
        fixture
            .consumer()
            .maxAttempts(1)
            .startBatch(
                5,
                Duration.ofHours(1),
                batch -> {
                  for (Delivery<String> each : batch) {
                    if (each.value().equals("m-4")) {
                      throw new IllegalStateException("caused by the test");
                    }
                    billed.add(each.value());
                    var unused = out.publishAsync(each.value());
                    each.ack();
                  }
                });

    fixture.awaitDeadLettered(1);
    out.close();
    fixture.closeAndAssertAllAcknowledged(consumer);
    assertThat(billed).containsExactlyInAnyOrderElementsOf(TestMessages.texts("m", 4));
    assertThat(fixture.broker.stored(target)).containsExactlyElementsOf(billed);
    assertThat(fixture.deadLetters())
        .extracting(letter -> TestMessages.text(letter.message()))
        .containsExactly("m-4");
  }
}
