package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.MessagingSettings;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

/** Tests of the settings and handlers of {@link ConsumerBuilder}, with a simulated broker. */
final class ConsumerBuilderTest extends ConsumerFixture {

  /** Decodes each message to its id. */
  private static final class IdCodec implements Codec<Integer> {
    @Override
    public Message encode(Integer value) {
      throw new UnsupportedOperationException();
    }

    @Override
    public Integer decode(Message message) {
      int id = Integer.parseInt(String.valueOf(message.messageId()));
      if (id == 13) {
        throw new IllegalStateException("message 13 cannot be decoded");
      }
      return id;
    }
  }

  private ConsumerBuilder<Integer> consumerOfIds() {
    return messaging.consumer("orders", new IdCodec()).retryDelays(Duration.ZERO);
  }

  @Test
  void message_isAcknowledged_whenItsHandlerReturns() {
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    consumerOfIds().start(delivery -> handled.add(delivery.value()));

    broker.publish(10);

    awaitAcked(10);
    assertThat(handled).containsExactlyInAnyOrder(0, 1, 2, 3, 4, 5, 6, 7, 8, 9);
  }

  @Test
  void failedAttempts_areReportedAsEventsWithTheirException() {
    consumerOfIds()
        .ordered()
        .deadLetter("orders.dead")
        .maxAttempts(3)
        .start(
            delivery -> {
              throw new IllegalStateException("no stock");
            });

    broker.publish(1);

    awaitAcked(1);
    assertThat(events(Event.Type.HANDLER_FAILED))
        .hasSize(2)
        .allSatisfy(event -> assertThat(event.cause()).hasMessage("no stock"));
    assertThat(events(Event.Type.DEAD_LETTERED))
        .singleElement()
        .satisfies(event -> assertThat(event.text()).contains("orders.dead", "no stock"))
        .satisfies(event -> assertThat(event.cause()).hasMessage("no stock"));
    assertThat(broker.copies()).hasSize(1);
  }

  @Test
  void discardFailed_dropsTheMessageAfterTheLastAttempt() {
    consumerOfIds()
        .ordered()
        .discardFailed()
        .maxAttempts(2)
        .start(
            delivery -> {
              throw new IllegalStateException("no stock");
            });

    broker.publish(1);

    awaitAcked(1);
    assertThat(broker.copies()).isEmpty();
    assertThat(events(Event.Type.DISCARDED)).hasSize(1);
  }

  @Test
  void maxAttempts_isRefused_withoutADeadLetterQueue() {
    assertThatIllegalStateException()
        .isThrownBy(() -> consumerOfIds().maxAttempts(3).start(delivery -> {}))
        .withMessageContaining("maxAttempts");
    assertThatIllegalStateException()
        .isThrownBy(() -> consumerOfIds().discardFailed().deadLetter("d").start(delivery -> {}));
  }

  @Test
  void undecodableMessage_isDeadLetteredImmediately() {
    AtomicInteger handled = new AtomicInteger();
    consumerOfIds().deadLetter("orders.dead").start(delivery -> handled.incrementAndGet());

    broker.publish(20);

    awaitAcked(20);
    assertThat(handled).hasValue(19);
    assertThat(broker.copies())
        .singleElement()
        .satisfies(
            sent -> {
              assertThat(sent.id()).isEqualTo(13);
              assertThat(sent.copy().deadLetter()).isTrue();
            });
  }

  @Test
  void undecodableMessage_isRetried_ifThereIsNoDeadLetterQueue() {
    consumerOfIds().start(delivery -> {});

    broker.publish(20);

    awaitAcked(20);
    assertThat(broker.copies())
        .singleElement()
        .satisfies(sent -> assertThat(sent.copy().deadLetter()).isFalse());
  }

  @Test
  void ackAfterADiscard_isIgnored() {
    Queue<Boolean> answers = new ConcurrentLinkedQueue<>();
    consumerOfIds()
        .start(
            delivery -> {
              answers.add(delivery.discard("old"));
              answers.add(delivery.ack());
              answers.add(delivery.retry());
            });

    broker.publish(1);

    awaitAcked(1);
    await().atMost(LIMIT).until(() -> answers.size() == 3);
    assertThat(answers).containsExactly(true, false, false);
    assertThat(events(Event.Type.DISCARDED)).hasSize(1);
  }

  @Test
  void deadLetterCall_fails_ifThereIsNoDeadLetterQueue() {
    Queue<Exception> refused = new ConcurrentLinkedQueue<>();
    consumerOfIds()
        .start(
            delivery -> {
              try {
                delivery.deadLetter("bad");
              } catch (IllegalStateException e) {
                refused.add(e);
              }
            });

    broker.publish(1);

    awaitAcked(1);
    assertThat(refused).hasSize(1);
  }

  @Test
  void message_isRetried_ifTheFutureOfItsHandlerFails() {
    consumerOfIds()
        .startNonBlocking(
            delivery ->
                delivery.value() == 3
                    ? CompletableFuture.failedFuture(
                        new IllegalStateException("caused by the test"))
                    : CompletableFuture.runAsync(() -> {}));

    broker.publish(10);

    awaitAcked(10);
    assertThat(broker.copies()).singleElement().satisfies(s -> assertThat(s.id()).isEqualTo(3));
  }

  @Test
  void messagesOfAFailedBatch_areHandledAgainOneByOne() {
    Queue<List<Integer>> batches = new ConcurrentLinkedQueue<>();
    consumerOfIds()
        .concurrency(1)
        .startBatch(
            5,
            Duration.ofSeconds(30),
            deliveries -> {
              List<Integer> ids = deliveries.stream().map(Delivery::value).sorted().toList();
              batches.add(ids);
              if (ids.contains(7)) {
                throw new IllegalStateException("caused by the test");
              }
            });

    broker.publish(10);

    awaitAcked(10);
    assertThat(batches)
        .startsWith(List.of(0, 1, 2, 3, 4), List.of(5, 6, 7, 8, 9))
        .containsExactlyInAnyOrder( // the consumer may retry in any order
            List.of(0, 1, 2, 3, 4),
            List.of(5, 6, 7, 8, 9),
            List.of(5),
            List.of(6),
            List.of(7),
            List.of(8),
            List.of(9));
    assertThat(broker.copies()).singleElement().satisfies(s -> assertThat(s.id()).isEqualTo(7));
  }

  private static final class SilentException extends RuntimeException {
    private static final long serialVersionUID = 1;

    @Override
    public String getMessage() {
      throw new IllegalStateException("caused by the test");
    }
  }

  @Test
  void exceptionWhoseGetMessageThrows_doesNotStopBatches() {
    consumerOfIds()
        .concurrency(1)
        .startBatch(
            1,
            Duration.ZERO,
            deliveries -> {
              if (deliveries.get(0).value() == 0) {
                throw new SilentException();
              }
            });

    broker.publish(3);

    awaitAcked(3);
  }

  @Test
  void closeInABatchHandler_doesNotDeadlock() throws Exception {
    CountDownLatch closed = new CountDownLatch(1);
    AtomicReference<MessageConsumer> consumer = new AtomicReference<>();
    consumer.set(
        consumerOfIds()
            .startBatch(
                3,
                Duration.ofMillis(10),
                deliveries -> {
                  await().until(() -> consumer.get() != null);
                  consumer.get().close(); // waits up to 25 seconds for handlers
                  closed.countDown();
                }));

    broker.publish(3);

    assertThat(closed.await(15, TimeUnit.SECONDS)).isTrue();
  }

  @Test
  void orderedAndOrderedBy_cannotBeCombined() {
    assertThatIllegalStateException()
        .isThrownBy(() -> consumerOfIds().ordered().orderedBy(Message::key).start(delivery -> {}))
        .withMessageContaining("orderedBy");
  }

  @Test
  void incompleteBatch_isHandledAfterTheMaximumWait() {
    Queue<Integer> sizes = new ConcurrentLinkedQueue<>();
    consumerOfIds()
        .startBatch(100, Duration.ofMillis(100), deliveries -> sizes.add(deliveries.size()));

    broker.publish(3);

    awaitAcked(3);
    assertThat(sizes.stream().mapToInt(n -> n).sum()).isEqualTo(3);
  }

  @Test
  void prefetchOfOne_handlesOneMessageAtATime() {
    AtomicInteger maxUnacknowledged = new AtomicInteger();
    consumerOfIds()
        .prefetch(1)
        .start(
            delivery ->
                maxUnacknowledged.accumulateAndGet(broker.channel().unacknowledged(), Math::max));

    broker.publish(50);

    awaitAcked(50);
    assertThat(maxUnacknowledged).hasValue(1);
  }

  @Test
  void poll_returnsADecodedMessage_orNullIfThereIsNone() throws Exception {
    try (PullConsumer<Integer> consumer = consumerOfIds().pull()) {
      broker.publish(1);

      Delivery<Integer> delivery = Objects.requireNonNull(consumer.poll(LIMIT));

      assertThat(delivery.value()).isZero();
      assertThat(delivery.ack()).isTrue();
      assertThat(consumer.poll(Duration.ZERO)).isNull();
    }
  }

  @Test
  void pause_waitsForRunningHandlers() throws Exception {
    CountDownLatch started = new CountDownLatch(1);
    CountDownLatch release = new CountDownLatch(1);
    MessageConsumer consumer =
        consumerOfIds()
            .start(
                delivery -> {
                  started.countDown();
                  release.await();
                });
    broker.publish(1);
    started.await();

    assertThat(consumer.pause(Duration.ofMillis(50))).isFalse();
    release.countDown();
    assertThat(consumer.pause(LIMIT)).isTrue();

    broker.publish(1);
    consumer.resume();
    awaitAcked(2);
  }

  @Test
  void interceptor_runsBeforeAndAfterTheHandler() {
    Queue<String> calls = new ConcurrentLinkedQueue<>();
    Interceptor interceptor =
        new Interceptor() {
          @Override
          public CompletionStage<?> handle(
              String source, Delivery<?> delivery, Callable<CompletionStage<?>> next)
              throws Exception {
            calls.add("before " + source);
            CompletionStage<?> stage = next.call();
            calls.add("after");
            return stage;
          }
        };
    restartWith(MessagingSettings.DEFAULTS.plusInterceptor(interceptor));
    consumerOfIds().start(delivery -> calls.add("handler"));

    broker.publish(1);

    awaitAcked(1);
    assertThat(calls).containsExactly("before orders", "handler", "after");
  }
}
