package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.util.Backoff;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Rare situations in which a consumer could lose messages or stop. */
final class ConsumerRobustnessTest extends ConsumerFixture {
  private final CountDownLatch release = new CountDownLatch(1);

  @AfterEach
  void releaseHandlers() {
    release.countDown();
  }

  private void awaitAckOf(Integer... ids) {
    await().atMost(LIMIT).untilAsserted(() -> assertThat(broker.acked()).contains(ids));
  }

  @Test
  void withoutADeadLetterQueue_failedMessageIsRetriedUntilSuccess() {
    AtomicInteger attempts = new AtomicInteger();
    consumer()
        .ordered()
        .start(
            delivery -> {
              if (attempts.incrementAndGet() < 9) {
                throw new IllegalStateException("caused by the test");
              }
            });

    broker.publish(1);

    awaitAckOf(0);
    assertThat(attempts).hasValue(9);
    assertThat(broker.copies()).isEmpty();
  }

  @Test
  void acknowledgedMessage_isHandledAgain_ifItIsRedelivered() {
    Map<Integer, Integer> handled = new ConcurrentHashMap<>();
    consumer()
        .start(
            delivery -> {
              Thread.sleep(600);
              handled.merge(id(delivery), 1, Integer::sum);
            });
    broker.publish(5);
    awaitAckOf(0, 1, 2, 3, 4);

    broker.redeliverFromStart(5, 10);

    await().atMost(LIMIT).until(() -> handled.values().stream().mapToInt(n -> n).sum() == 10);
  }

  @Test
  void messagesOfACrashedConsumer_areReceivedOneByOne() {
    AtomicInteger maxUnacknowledged = new AtomicInteger();
    // Simulates a redelivery after another consumer has crashed.
    broker.redeliverFromStart(10, 10);
    consumer()
        .start(
            delivery -> {
              maxUnacknowledged.accumulateAndGet(broker.channel().unacknowledged(), Math::max);
            });

    awaitAckOf(0, 1, 2, 3, 4, 5, 6, 7, 8, 9);
    assertThat(maxUnacknowledged).hasValue(1);
  }

  @Test
  void channel_isReplaced_afterAPermanentError() {
    consumer().start(delivery -> {});

    broker.channel().closeWithPermanentError();
    broker.publish(1);

    awaitAckOf(0);
  }

  private static final class ThrowingException extends RuntimeException {
    private static final long serialVersionUID = 1;

    @Override
    public String getMessage() {
      throw new IllegalStateException("caused by the test");
    }
  }

  @Test
  void exceptionWhoseGetMessageThrows_countsAsAFailedAttempt() {
    consumer()
        .concurrency(2)
        .start(
            delivery -> {
              if (id(delivery) < 10) {
                throw new ThrowingException();
              }
            });

    broker.publish(20);

    awaitAckOf(10, 11, 12, 13, 14, 15, 16, 17, 18, 19);
    await().atMost(LIMIT).untilAsserted(() -> assertThat(broker.copies()).hasSize(10));
  }

  @Test
  void keyFunctionThatThrowsAnError_doesNotStopTheConsumer() {
    AtomicInteger errors = new AtomicInteger();
    consumer()
        .orderedBy(
            message -> {
              if (errors.incrementAndGet() <= 3) {
                throw new StackOverflowError();
              }
              return "k";
            })
        .start(delivery -> {});

    broker.publish(5);

    awaitAckOf(0, 1, 2, 3, 4);
  }

  @Test
  void failedThreadStart_doesNotStopTheConsumer() {
    AtomicInteger refused = new AtomicInteger();
    ExecutorService threads = Executors.newCachedThreadPool();
    Executor executor =
        task -> {
          if (refused.incrementAndGet() <= 2) {
            throw new OutOfMemoryError("unable to create native thread");
          }
          threads.execute(task);
        };
    consumer().executor(executor).start(delivery -> {});

    broker.publish(1);

    awaitAckOf(0);
    threads.shutdown();
  }

  @Test
  void errorWhileThePrefetchIsSet_doesNotStopTheConsumer() {
    consumer().start(delivery -> {});
    broker.publish(1);
    awaitAckOf(0);
    synchronized (broker) {
      broker.failingPrefetchCalls = 2;
    }

    broker.channels.get(0).loseConnection();
    broker.publish(1);

    awaitAckOf(1);
  }

  @Test
  void blockedHandlers_doNotStopOtherConsumers() {
    AtomicInteger blockedHandlers = new AtomicInteger();
    for (int i = 0; i < 16; i++) {
      consumer()
          .start(
              delivery -> {
                blockedHandlers.incrementAndGet();
                release.await();
              });
    }
    // Each of the 16 consumers has 16 handlers. So 256 messages are in handlers, and the others
    // wait.
    broker.publish(400);
    await().atMost(LIMIT).untilAtomic(blockedHandlers, org.hamcrest.Matchers.equalTo(256));
    AtomicInteger healthy = new AtomicInteger();
    consumer()
        .start(
            delivery -> {
              healthy.incrementAndGet();
            });

    broker.publish(100);

    await().atMost(LIMIT).until(() -> healthy.get() > 0);
  }

  @Test
  void unresponsiveQueues_doNotDelayReconnectsOfOtherConsumers() {
    for (int i = 0; i < 20; i++) {
      messaging.consumer("silent").start(delivery -> {});
    }
    List<FakeConsumeBroker.FakeChannel> silent = List.copyOf(broker.channels);
    consumer().start(delivery -> {});
    FakeConsumeBroker.FakeChannel healthy = broker.channel();
    broker.openingBlocked = release;
    silent.forEach(FakeConsumeBroker.FakeChannel::loseConnection);

    healthy.loseConnection();
    broker.publish(1);

    awaitAckOf(0);
  }

  @Test
  void interruptByAHandler_doesNotAffectTheNextHandler() {
    Set<Integer> interrupted = ConcurrentHashMap.newKeySet();
    consumer()
        .concurrency(1)
        .start(
            delivery -> {
              if (Thread.currentThread().isInterrupted()) {
                interrupted.add(id(delivery));
              }
              Thread.currentThread().interrupt();
            });

    broker.publish(20);

    await().atMost(LIMIT).until(() -> broker.acked().size() == 20);
    assertThat(interrupted).isEmpty();
  }

  /** Counts the handlers that have started, and those that run at the same time. */
  private static final class HandlerCounter {
    private final AtomicInteger started = new AtomicInteger();
    private final AtomicInteger running = new AtomicInteger();
    private final AtomicInteger maxRunning = new AtomicInteger();

    /** Counts a handler that starts. Returns how many have started. */
    int start() {
      maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
      return started.incrementAndGet();
    }
  }

  @Test
  void redeliveredMessage_isNotInTwoHandlersAtTheSameTime() {
    HandlerCounter handlers = new HandlerCounter();
    consumer()
        .start(
            delivery -> {
              if (handlers.start() == 1) {
                release.await();
              }
              handlers.running.decrementAndGet();
            });
    broker.publish(1);
    await().atMost(LIMIT).until(() -> handlers.started.get() == 1);

    broker.channel().loseConnection();
    await().atMost(LIMIT).until(() -> metric("received") == 2);
    release.countDown();

    awaitAckOf(0);
    assertThat(handlers.maxRunning).hasValue(1);
    assertThat(handlers.started).hasValue(2);
  }

  @Test
  void severalRedeliveriesOfAMessage_areHandledOneAfterAnother() {
    HandlerCounter handlers = new HandlerCounter();
    consumer()
        .start(
            delivery -> {
              if (handlers.start() == 1) {
                release.await();
              }
              Thread.sleep(50); // time for another handler to start
              handlers.running.decrementAndGet();
            });
    broker.publish(1);
    for (int i = 1; i <= 3; i++) {
      int received = i;
      await().atMost(LIMIT).until(() -> metric("received") == received);
      broker.channel().reconnect();
    }
    await().atMost(LIMIT).until(() -> metric("received") == 4);

    release.countDown();

    await().atMost(LIMIT).until(() -> handlers.started.get() == 4 && handlers.running.get() == 0);
    assertThat(handlers.maxRunning).hasValue(1);
  }

  @Test
  void retry_waitsForTheHandlerOfARedelivery() {
    HandlerCounter handlers = new HandlerCounter();
    broker.storesCopies = false; // the retry waits in the process
    consumer()
        .retryDelays(Duration.ofMillis(100))
        .start(
            delivery -> {
              int attempt = handlers.start();
              if (attempt == 2) {
                release.await();
                Thread.sleep(300); // longer than the delay of the retry
              }
              handlers.running.decrementAndGet();
              if (attempt == 1) {
                throw new IllegalStateException("caused by the test");
              }
            });
    broker.publish(1);
    await().atMost(LIMIT).until(() -> messages("retried") == 1);

    broker.channel().reconnect();
    await().atMost(LIMIT).until(() -> metric("received") == 2);
    release.countDown();

    await().atMost(LIMIT).until(() -> handlers.started.get() == 3 && handlers.running.get() == 0);
    assertThat(handlers.maxRunning).hasValue(1);
  }

  @Test
  void close_onAnInterruptedThread_stillWaitsForHandlers() throws Exception {
    CountDownLatch started = new CountDownLatch(1);
    AtomicBoolean done = new AtomicBoolean();
    MessageConsumer consumer =
        consumer()
            .start(
                delivery -> {
                  started.countDown();
                  Thread.sleep(200);
                  done.set(true);
                });
    broker.publish(1);
    started.await();

    Thread.currentThread().interrupt();
    consumer.close();

    assertThat(Thread.interrupted()).isTrue();
    assertThat(done).isTrue();
    assertThat(broker.acked()).containsExactly(0);
  }

  @Test
  void failedMessageWithAHugeAttemptsHeader_isDeadLettered() {
    broker.attemptsHeader = Integer.MAX_VALUE;

    consumer()
        .concurrency(4)
        .deadLetter("dead")
        .start(
            delivery -> {
              if (id(delivery) < 20) {
                throw new IllegalStateException("caused by the test");
              }
            });

    broker.publish(40);

    await().atMost(LIMIT).until(() -> broker.acked().size() == 40);
    assertThat(broker.copies()).hasSize(20).allMatch(sent -> sent.copy().deadLetter());
  }

  @Test
  void unconfirmedRetries_doNotDelayOtherMessages() {
    broker.copiesUnconfirmed = true; // like a broker with a memory alarm
    consumer()
        .start(
            delivery -> {
              if (id(delivery) < 200) {
                throw new IllegalStateException("caused by the test");
              }
            });

    broker.publish(300);

    await().atMost(LIMIT).until(() -> broker.acked().size() == 100);
    await().atMost(LIMIT).until(() -> broker.copies().size() == 16);
  }

  @Test
  void deadLetterThatIsTooLarge_isSentWithoutExtraHeaders() {
    broker.copiesTooLarge = true;
    AtomicInteger attempts = new AtomicInteger();
    consumer()
        .deadLetter("dead")
        .maxAttempts(3)
        .start(
            delivery -> {
              attempts.incrementAndGet();
              throw new IllegalStateException("caused by the test");
            });

    broker.publish(1);

    awaitAckOf(0);
    assertThat(attempts).hasValue(3);
    FakeConsumeBroker.Sent last = broker.copies().get(broker.copies().size() - 1);
    assertThat(last.copy().deadLetter()).isTrue();
    assertThat(last.copy().headers()).isFalse();
  }

  @Test
  void channel_isKept_beyondTheAssumedConsumerTimeout() {
    broker.consumerTimeout = Duration.ofMillis(10);
    consumer()
        .ordered()
        .retryDelays(Duration.ofMillis(1_500))
        .start(
            delivery -> {
              if (delivery.attempt() == 1) {
                delivery.retry();
              }
            });

    broker.publish(1);

    awaitAckOf(0);
    assertThat(broker.channels).hasSize(1);
  }

  @Test
  void consumer_connectsLater_ifTheBrokerIsUnreachableAtTheStart() {
    broker.refusal = new BrokerException(BrokerException.Kind.UNREACHABLE, "down", null);

    consumer().start(delivery -> {});
    assertThat(metric("disconnected")).isOne();
    broker.refusal = null;
    broker.publish(1);

    awaitAckOf(0);
  }

  @Test
  void waitingRetries_areRemovedFromMemory_ifTheChannelIsLost() {
    broker.storesCopies = false;
    Queue<WeakReference<Delivery<?>>> failed = new ConcurrentLinkedQueue<>();
    consumer()
        .retryDelays(Duration.ofHours(1))
        .start(
            delivery -> {
              failed.add(new WeakReference<>(delivery));
              delivery.retry();
            });
    broker.publish(50);
    await().atMost(LIMIT).until(() -> failed.size() == 50 && heldBack() == 50);

    broker.refusal = new BrokerException(BrokerException.Kind.UNREACHABLE, "down", null);
    broker.channel().loseConnection();

    await()
        .atMost(LIMIT)
        .until(
            () -> {
              System.gc();
              return metric("unacknowledged") == 0
                  && failed.stream().allMatch(each -> each.get() == null);
            });
  }

  @Test
  void reconnectDelays_areRandom() {
    assertThat(java.util.stream.LongStream.range(0, 20).map(i -> Backoff.nanos(5)))
        .allSatisfy(nanos -> assertThat(nanos).isBetween(800_000_000L, 1_600_000_000L))
        .anyMatch(nanos -> nanos != Backoff.nanos(5));
  }
}
