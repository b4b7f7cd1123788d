package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.Delivery.SettleResult;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.consume.ForTests.SettlementConsumer;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.StartupWait;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of the consumer engine with a simulated broker. */
@Timeout(60)
final class ConsumerTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final FakeConsumeBroker broker = new FakeConsumeBroker();
  private final Queue<Event> events = new ConcurrentLinkedQueue<>();
  private final Consumers consumers =
      new Consumers(broker, events::add, new StartupWait(), Timeouts.DEFAULTS);
  private final ConsumerSettings settings =
      ConsumerSettings.from(Address.topic("t"))
          .withDeadLetter(Address.topic("dead"))
          .withRetryDelays(List.of(Duration.ZERO))
          .withCloseTimeout(Duration.ofSeconds(5));

  @BeforeAll
  static void makeAwaitilityPollOften() {
    Awaitility.setDefaultPollDelay(Duration.ZERO);
    Awaitility.setDefaultPollInterval(Duration.ofMillis(3));
  }

  @AfterEach
  void closeConsumersAndBroker() {
    broker.resumeTimers();
    consumers.closeWithin(null);
    broker.close(Duration.ZERO);
    assertThat(broker.protocolErrors()).isEmpty();
  }

  private List<Event> events(Event.Type type) {
    return events.stream().filter(event -> event.type() == type).toList();
  }

  private static int id(Delivery delivery) {
    return delivery.unwrap(Integer.class);
  }

  private static List<Integer> upTo(int count) {
    return IntStream.range(0, count).boxed().toList();
  }

  private void awaitAcked(int count) {
    await().atMost(LIMIT).untilAsserted(() -> assertThat(broker.acked()).hasSize(count));
  }

  @Test
  void eachMessage_isHandledOnceAndAcknowledged() {
    Set<Integer> seen = ConcurrentHashMap.newKeySet();
    Consumer consumer = consumers.open(settings);
    broker.publish(5_000);

    consumer.handle(
        delivery -> {
          seen.add(id(delivery));
          return Settlement.ack();
        });

    awaitAcked(5_000);
    assertThat(seen).hasSize(5_000);
    // The consumer updates this counter shortly after it has acknowledged a message.
    await().atMost(LIMIT).until(() -> consumer.status().acknowledged() == 5_000);
    ConsumerStatus status = consumer.status();
    assertThat(status.inHandlers() + status.waitingInEngine() + status.inFailureHandling())
        .isZero();
    assertThat(consumer.latency().stage("started-handled").orElseThrow().count()).isEqualTo(5_000);
  }

  @Test
  void newMessage_isHandledImmediately_ifAHandlerIsFree() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    AtomicInteger started = new AtomicInteger();
    Consumer consumer = consumers.open(settings.withConcurrency(40));
    consumer.handle(
        delivery -> {
          started.incrementAndGet();
          release.await();
          return Settlement.ack();
        });

    broker.pauseTimers();
    for (int i = 1; i <= 40; i++) {
      int handlers = i;
      broker.publish(1);
      await().atMost(LIMIT).until(() -> started.get() == handlers);
    }
    release.countDown();

    awaitAcked(40);
  }

  @Test
  void noMessages_areRequestedBeforeAHandlerIsSet() {
    Consumer consumer = consumers.open(settings);

    broker.publish(10);

    assertThat(broker.backlog()).isEqualTo(10);
    assertThat(consumer.status().state()).isEqualTo(ConsumerStatus.State.IDLE);
  }

  @Test
  void consumer_refusesASecondHandler() {
    Consumer consumer = consumers.open(settings);
    consumer.handle(delivery -> Settlement.ack());

    assertThatThrownBy(() -> consumer.handle(delivery -> Settlement.ack()))
        .isInstanceOf(IllegalStateException.class);
  }

  @Test
  void singleMessages_areHandledWithoutWaitingForATimer() throws Exception {
    Semaphore handled = new Semaphore(0);
    consumers
        .open(settings)
        .handle(
            delivery -> {
              handled.release();
              return Settlement.ack();
            });

    broker.pauseTimers();
    for (int i = 0; i < 10_000; i++) {
      broker.publish(1);
      assertThat(handled.tryAcquire(LIMIT.toSeconds(), TimeUnit.SECONDS))
          .as("message %s", i)
          .isTrue();
    }
  }

  @Test
  void consumerWithSlowHandlers_prefetchesFewMessages() {
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    Semaphore permits = new Semaphore(0);
    consumers
        .open(settings.withConcurrency(3))
        .handle(
            delivery -> {
              maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
              permits.acquire();
              running.decrementAndGet();
              return Settlement.ack();
            });

    broker.publish(2_000);

    await().atMost(LIMIT).untilAtomic(running, org.hamcrest.Matchers.equalTo(3));
    permits.release(3);
    await().atMost(LIMIT).until(() -> broker.acked().size() == 3 && running.get() == 3);
    assertThat(maxRunning).hasValue(3);
    assertThat(broker.channel().maxWaiting).isLessThanOrEqualTo(8);
    permits.release(2_000);
    awaitAcked(2_000);
  }

  @Test
  void firstPrefetchChange_isImmediate_andTheSecondIsDelayed() {
    broker.resizeEvery = Duration.ofHours(1);
    consumers.open(settings.withConcurrency(3)).handle(delivery -> Settlement.ack());

    AtomicInteger published = new AtomicInteger();
    // Handles 64 messages. Then the handlers run out of messages, so the consumer raises its
    // prefetch.
    Runnable handleSome =
        () -> {
          broker.publish(64);
          awaitAcked(published.addAndGet(64));
        };
    await()
        .atMost(LIMIT)
        .until(
            () -> {
              handleSome.run();
              return broker.channel().prefetchChanges().size() == 2;
            });
    for (int i = 0; i < 20; i++) {
      handleSome.run();
    }
    List<Integer> changes = broker.channel().prefetchChanges();
    assertThat(changes).hasSize(2);
    assertThat(changes.get(1)).isGreaterThan(changes.get(0));
  }

  @Test
  void slowConsumer_leavesTheBacklogToOthers() {
    AtomicInteger slow = new AtomicInteger();
    consumers
        .open(settings.withConcurrency(1))
        .handle(
            delivery -> {
              slow.incrementAndGet();
              LockSupport.parkNanos(50_000_000);
              return Settlement.ack();
            });
    FakeConsumeBroker.FakeChannel slowChannel = broker.channel();
    consumers.open(settings.withConcurrency(1)).handle(delivery -> Settlement.ack());

    broker.publish(2_000);
    awaitAcked(2_000);

    assertThat(slowChannel.maxWaiting).isLessThanOrEqualTo(16);
    // An even distribution would give each consumer 1,000 messages.
    assertThat(slow).hasValueLessThan(500);
  }

  @Test
  void consumerThatBecomesSlow_requeuesPrefetchedMessages() {
    AtomicBoolean isSlow = new AtomicBoolean();
    Consumer first = consumers.open(settings.withConcurrency(1));
    first.handle(
        delivery -> {
          if (isSlow.get()) {
            LockSupport.parkNanos(100_000_000);
          }
          return Settlement.ack();
        });
    await()
        .atMost(LIMIT)
        .until(
            () -> {
              // The consumer raises its prefetch only if it runs out of messages. So the test
              // publishes more messages only when the queue is empty.
              if (broker.backlog() == 0) {
                broker.publish(1_000);
              }
              return first.status().prefetch() >= 500;
            });

    isSlow.set(true);
    broker.publish(3_000);

    await().atMost(LIMIT).until(() -> first.status().requeued() > 0);
    await().atMost(LIMIT).until(() -> first.status().prefetch() <= 8);
    consumers.open(settings.withConcurrency(1)).handle(delivery -> Settlement.ack());
    await().atMost(LIMIT).until(() -> broker.backlog() == 0);
    await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() == messagesPublished());
  }

  private int messagesPublished() {
    return Collections.max(broker.acked()) + 1;
  }

  @Test
  void incompleteFutures_countAsRunningHandlers_butUseNoThreads() {
    Set<Thread> ofEarlierTests = handlerThreads();
    Queue<CompletableFuture<Settlement>> incompleteFutures = new ConcurrentLinkedQueue<>();
    consumers
        .open(settings.withConcurrency(100))
        .handleAsync(
            delivery -> {
              CompletableFuture<Settlement> stage = new CompletableFuture<>();
              incompleteFutures.add(stage);
              return stage;
            });

    broker.publish(1_000);

    await().atMost(LIMIT).until(() -> incompleteFutures.size() == 100);
    Set<Thread> threads = handlerThreads();
    threads.removeAll(ofEarlierTests);
    // The handlers return futures, so 100 messages are handled by a few threads. The number of
    // threads depends on the number of processors.
    assertThat(threads).hasSizeLessThan(50);
    int done = 0;
    while (done < 1_000) {
      CompletableFuture<Settlement> stage = incompleteFutures.poll();
      if (stage != null) {
        stage.complete(Settlement.ack());
        done++;
      }
    }
    awaitAcked(1_000);
  }

  private static Set<Thread> handlerThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("floatvalve-handler"))
        .collect(Collectors.toSet());
  }

  @Test
  void completedFuture_acknowledgesTheMessage() {
    consumers
        .open(settings)
        .handleAsync(delivery -> CompletableFuture.completedFuture(Settlement.ack()));

    broker.publish(2_000);

    awaitAcked(2_000);
  }

  @Test
  void message_isRetried_ifTheFutureOfItsHandlerFails() {
    consumers
        .open(settings)
        .handleAsync(
            delivery ->
                CompletableFuture.failedFuture(
                    new IllegalStateException("cannot handle this message")));

    broker.publish(1);

    awaitAcked(1);
    assertThat(broker.copies()).hasSize(1);
    assertThat(broker.copies().get(0).copy().reason()).contains("cannot handle this message");
  }

  @Test
  @SuppressWarnings("NullAway") // a handler must not return null
  void message_isRetried_ifItsHandlerReturnsNoAck() {
    consumers
        .open(settings)
        .handle(delivery -> id(delivery) == 0 ? null : Settlement.failed("out of stock"));

    broker.publish(2);

    awaitAcked(2);
    assertThat(broker.copies())
        .extracting(sent -> sent.copy().reason())
        .anySatisfy(reason -> assertThat(reason).contains("settlement"))
        .anySatisfy(reason -> assertThat(reason).contains("out of stock"));
  }

  @Test
  void failedMessage_isAcknowledged_afterItsCopyIsStored() {
    broker.copiesUnconfirmed = true;
    consumers
        .open(settings.withRetryDelays(List.of(Duration.ofSeconds(7))))
        .handle(
            delivery -> {
              throw new IllegalStateException("no stock");
            });

    broker.publish(1);

    await().atMost(LIMIT).until(() -> broker.copies().size() == 1);
    FakeConsumeBroker.Sent sent = broker.copies().get(0);
    assertThat(sent.copy().deadLetter()).isFalse();
    assertThat(sent.copy().attempts()).isEqualTo(1);
    assertThat(sent.copy().delay()).isEqualTo(Duration.ofSeconds(7));
    assertThat(sent.copy().reason()).contains("no stock");
    assertThat(broker.acked()).isEmpty();
    sent.done().done(null);
    awaitAcked(1);
  }

  @Test
  void message_isNotAcknowledgedUntilItsDeadLetterIsStored() {
    broker.copyFailure = "the dead letters are full";
    Consumer consumer = consumers.open(settings);
    consumer.handle(delivery -> Settlement.reject("bad"));

    broker.publish(1);

    await().atMost(LIMIT).until(() -> broker.copies().size() >= 2);
    assertThat(broker.acked()).isEmpty();
    broker.copyFailure = null;
    awaitAcked(1);
    await().atMost(LIMIT).until(() -> consumer.status().rejected() == 1);
    assertThat(consumer.status().copiesFailed()).isPositive();
  }

  @Test
  void failedMessages_waitInTheClient_ifTheBrokerCannotStoreThem() {
    broker.storesCopies = false;
    Map<Integer, Integer> attempts = new ConcurrentHashMap<>();
    Consumer consumer = consumers.open(settings.withMaxAttempts(3));
    consumer.handle(
        delivery -> {
          attempts.merge(id(delivery), 1, Integer::sum);
          if (id(delivery) == 0) {
            throw new IllegalStateException("caused by the test");
          }
          return Settlement.ack();
        });

    broker.publish(21);

    awaitAcked(21);
    assertThat(attempts).containsEntry(0, 3).hasSize(21);
    assertThat(consumer.status().retriedLocally()).isEqualTo(2);
    assertThat(broker.copies())
        .singleElement()
        .satisfies(sent -> assertThat(sent.copy().deadLetter()).isTrue());
    assertThat(events(Event.Type.DEAD_LETTERED)).hasSize(1);
  }

  @Test
  void errorInAHandler_isReported_andLaterMessagesAreHandled() {
    AtomicBoolean thrown = new AtomicBoolean();
    consumers
        .open(settings.withConcurrency(1))
        .handle(
            delivery -> {
              if (thrown.compareAndSet(false, true)) {
                throw new StackOverflowError("deep");
              }
              return Settlement.ack();
            });

    broker.publish(10);

    awaitAcked(10);
    assertThat(events(Event.Type.HANDLER_FAILED))
        .singleElement()
        .satisfies(event -> assertThat(event.cause()).isInstanceOf(StackOverflowError.class));
    assertThat(broker.copies()).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void messagesOfOneKey_areHandledInOrder_despiteFailures(long seed) {
    Random random = new Random(seed);
    int keys = 7;
    boolean[] fails = new boolean[3_000];
    for (int i = 0; i < fails.length; i++) {
      fails[i] = random.nextInt(20) == 0;
    }
    Map<String, List<Integer>> done = new ConcurrentHashMap<>();
    Map<String, AtomicInteger> runningByKey = new ConcurrentHashMap<>();
    Set<String> violations = ConcurrentHashMap.newKeySet();
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    consumers
        .open(settings.withOrdering(Ordering.BY_KEY).withConcurrency(5))
        .handle(
            delivery -> {
              String key = String.valueOf(delivery.message().key());
              AtomicInteger runningForKey =
                  runningByKey.computeIfAbsent(key, k -> new AtomicInteger());
              if (runningForKey.incrementAndGet() > 1) {
                violations.add("two handlers for the key of message " + id(delivery));
              }
              maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
              LockSupport.parkNanos(50_000); // slow enough to occupy several threads
              running.decrementAndGet();
              runningForKey.decrementAndGet();
              if (fails[id(delivery)] && delivery.attempt() == 1) {
                throw new IllegalStateException();
              }
              done.computeIfAbsent(key, k -> Collections.synchronizedList(new ArrayList<>()))
                  .add(id(delivery));
              return Settlement.ack();
            });

    broker.publish(3_000, 10, id -> "k" + (id * 31 + id / 7) % keys);

    awaitAcked(3_000);
    assertThat(violations).isEmpty();
    assertThat(done).hasSize(keys);
    done.values().forEach(each -> assertThat(each).isSorted());
    assertThat(maxRunning).hasValueGreaterThan(1);
  }

  @Test
  void busyKey_doesNotDelayOtherKeys() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    consumers
        .open(settings.withOrdering(Ordering.BY_KEY).withConcurrency(4))
        .handle(
            delivery -> {
              if (id(delivery) == 0) {
                release.await();
              }
              return Settlement.ack();
            });

    broker.publish(10, 10, id -> id < 5 ? "busy" : "other");

    awaitAcked(5);
    assertThat(broker.acked()).containsExactlyInAnyOrder(5, 6, 7, 8, 9);
    release.countDown();
    awaitAcked(10);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void messagesWithTheSameComputedKey_areHandledInOrder(boolean async) {
    List<Integer> odd = Collections.synchronizedList(new ArrayList<>());
    List<Integer> even = Collections.synchronizedList(new ArrayList<>());
    Consumer consumer =
        consumers.open(
            settings
                .withOrdering(Ordering.BY_KEY)
                .withKeyOf(
                    message -> {
                      LockSupport.parkNanos(1_000);
                      return Integer.parseInt(String.valueOf(message.messageId())) % 2 == 0
                          ? "even"
                          : "odd";
                    }));
    if (async) {
      consumer.handleAsync(
          delivery ->
              CompletableFuture.supplyAsync(
                  () -> {
                    (id(delivery) % 2 == 0 ? even : odd).add(id(delivery));
                    return Settlement.ack();
                  }));
    } else {
      consumer.handle(
          delivery -> {
            (id(delivery) % 2 == 0 ? even : odd).add(id(delivery));
            return Settlement.ack();
          });
    }

    broker.publish(2_000);

    awaitAcked(2_000);
    assertThat(odd).isSorted().hasSize(1_000);
    assertThat(even).isSorted().hasSize(1_000);
  }

  @Test
  void keyFunctionThatThrows_countsAsAFailedAttempt() {
    consumers
        .open(
            settings
                .withOrdering(Ordering.BY_KEY)
                .withMaxAttempts(2)
                .withKeyOf(
                    message -> {
                      throw new IllegalStateException("the message has no key");
                    }))
        .handle(delivery -> Settlement.ack());

    broker.publish(1);

    awaitAcked(1);
    assertThat(events(Event.Type.DEAD_LETTERED))
        .singleElement()
        .satisfies(event -> assertThat(event.text()).contains("the message has no key"));
  }

  @Test
  void orderedConsumer_retriesAFailedMessageBeforeTheNext() {
    List<Integer> seen = Collections.synchronizedList(new ArrayList<>());
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    consumers
        .open(
            settings
                .withOrdering(Ordering.TOTAL)
                .withRetryDelays(List.of(Duration.ofMillis(20)))
                .withConcurrency(8))
        .handle(
            delivery -> {
              maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
              running.decrementAndGet();
              if (id(delivery) % 10 == 3 && delivery.attempt() < 3) {
                throw new IllegalStateException();
              }
              seen.add(id(delivery));
              return Settlement.ack();
            });

    broker.publish(50);

    awaitAcked(50);
    assertThat(seen).isEqualTo(upTo(50));
    assertThat(maxRunning).hasValue(1);
    assertThat(broker.copies()).isEmpty();
  }

  @Test
  void pausedConsumer_handlesNothingUntilItIsResumed() {
    AtomicInteger calls = new AtomicInteger();
    Consumer consumer = consumers.open(settings);
    consumer.pause();
    consumer.handle(
        delivery -> {
          calls.incrementAndGet();
          return Settlement.ack();
        });
    broker.publish(500);
    await().atMost(LIMIT).until(() -> consumer.status().waiting() > 0);

    assertThat(consumer.status().state()).isEqualTo(ConsumerStatus.State.PAUSED);
    assertThat(calls).hasValue(0);
    consumer.resume();

    awaitAcked(500);
    assertThat(calls).hasValue(500);
    assertThat(broker.requeued()).isEmpty();
  }

  @Test
  void pausedConsumer_startsNoHandler_evenUnderLoad() {
    AtomicInteger calls = new AtomicInteger();
    Consumer consumer = consumers.open(settings.withConcurrency(4));
    broker.publish(1_000);
    consumer.handle(
        delivery -> {
          calls.incrementAndGet();
          return Settlement.ack();
        });

    for (int i = 0; i < 200; i++) {
      consumer.pause();
      await().atMost(LIMIT).until(() -> consumer.status().inHandlers() == 0);
      int before = calls.get();
      broker.publish(20);
      LockSupport.parkNanos(1_000);
      assertThat(calls).hasValue(before);
      consumer.resume();
    }

    awaitAcked(5_000);
  }

  @Test
  void drain_requeuesWaitingMessages_andWaitsForHandlers() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer =
        consumers.open(settings.withConcurrency(2).withPrefetchPolicy(PrefetchPolicy.fixed(50)));
    consumer.handle(
        delivery -> {
          release.await();
          return Settlement.ack();
        });
    broker.publish(100);
    await().atMost(LIMIT).until(() -> consumer.status().inHandlers() == 2);
    await().atMost(LIMIT).until(() -> consumer.status().waiting() >= 40);

    assertThat(consumer.drain(Duration.ofMillis(50))).isEqualTo(2);
    assertThat(broker.backlog()).isEqualTo(98);
    release.countDown();
    assertThat(consumer.drain(LIMIT)).isZero();

    assertThat(broker.acked()).containsExactlyInAnyOrder(0, 1);
    assertThat(broker.channel().flushed).isTrue();
    assertThat(consumer.status().requeued()).isEqualTo(broker.requeued().size()).isPositive();
  }

  @Test
  void drain_returnsTheNumberOfUnsentAcknowledgements() {
    Consumer consumer = consumers.open(settings);
    consumer.handle(delivery -> Settlement.ack());
    broker.publish(10);
    awaitAcked(10);

    broker.channel().lostAcknowledgements = 3;

    assertThat(consumer.drain(LIMIT)).isEqualTo(3);
  }

  @Test
  void drain_countsAcknowledgementsLostWithTheChannel() {
    Consumer consumer = consumers.open(settings);
    consumer.handle(delivery -> Settlement.ack());
    broker.publish(10);
    awaitAcked(10);
    broker.channel().lostAcknowledgements = 3;
    broker.refusal = new BrokerException(BrokerException.Kind.UNREACHABLE, "down", null);

    broker.channel().loseConnection();
    await().atMost(LIMIT).until(() -> consumer.status().state() == ConsumerStatus.State.RECOVERING);

    assertThat(consumer.drain(LIMIT)).isEqualTo(3);
  }

  @Test
  void drain_requeuesMessagesOfABusyKey() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    Consumer consumer = consumers.open(settings.withOrdering(Ordering.BY_KEY).withConcurrency(2));
    consumer.handle(
        delivery -> {
          release.await();
          return Settlement.ack();
        });
    broker.publish(10, 10, id -> "one");
    await().atMost(LIMIT).until(() -> consumer.status().waitingInEngine() > 0);

    assertThat(consumer.drain(Duration.ZERO)).isEqualTo(1);
    release.countDown();
    assertThat(consumer.drain(LIMIT)).isZero();

    assertThat(broker.acked()).containsExactly(0);
    assertThat(broker.backlog()).isEqualTo(9);
  }

  @Test
  void closeInAHandler_doesNotDeadlock() {
    CountDownLatch closed = new CountDownLatch(1);
    Consumer consumer = consumers.open(settings.withCloseTimeout(LIMIT));
    consumer.handle(
        delivery -> {
          consumer.close();
          closed.countDown();
          return Settlement.ack();
        });

    broker.publish(1);

    await().atMost(Duration.ofSeconds(10)).until(() -> closed.await(1, TimeUnit.MILLISECONDS));
  }

  @Test
  void onlyOneOfSeveralConcurrentAcks_isAccepted() throws Exception {
    for (int round = 0; round < 200; round++) {
      try (PullConsumer consumer = consumers.openPull(settings)) {
        broker.publish(1);
        Delivery delivery = consumer.receive(LIMIT).orElseThrow();
        CountDownLatch release = new CountDownLatch(1);
        List<CompletableFuture<SettleResult>> answers = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
          answers.add(
              CompletableFuture.supplyAsync(
                  () -> {
                    awaitLatch(release);
                    return delivery.ack();
                  }));
        }

        release.countDown();

        List<SettleResult> all = answers.stream().map(CompletableFuture::join).toList();
        assertThat(all).containsOnlyOnce(SettleResult.SETTLED);
        assertThat(Collections.frequency(all, SettleResult.ALREADY_SETTLED)).isEqualTo(3);
      }
    }
    assertThat(broker.acked()).isEqualTo(upTo(200));
  }

  @Test
  void twoThreads_cannotSettleTheSameDelivery() throws Exception {
    int rounds = 50_000;
    List<InboundDelivery> all =
        IntStream.range(0, rounds).mapToObj(i -> Deliveries.of(i, null, 1)).toList();
    CountDownLatch release = new CountDownLatch(2);
    AtomicInteger claims = new AtomicInteger();
    Runnable claiming =
        () -> {
          release.countDown();
          awaitLatch(release);
          all.forEach(each -> claims.addAndGet(each.tryDecide() ? 1 : 0));
        };

    Thread other = new Thread(claiming);
    other.start();
    claiming.run();
    other.join();

    assertThat(claims).hasValue(rounds);
  }

  private static void awaitLatch(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void resultOfTheHandler_isIgnored_afterAnExplicitAck() {
    List<SettleResult> answers = Collections.synchronizedList(new ArrayList<>());
    consumers
        .open(settings)
        .handle(
            delivery -> {
              answers.add(delivery.ack());
              answers.add(delivery.reject("too late"));
              throw new IllegalStateException("caused by the test");
            });

    broker.publish(1);

    awaitAcked(1);
    await().atMost(LIMIT).until(() -> answers.size() == 2);
    assertThat(answers).containsExactly(SettleResult.SETTLED, SettleResult.ALREADY_SETTLED);
    assertThat(broker.copies()).isEmpty();
  }

  @Test
  void messagesOfALostChannel_areRedelivered() throws Exception {
    PullConsumer consumer = consumers.openPull(settings);
    broker.publish(3);
    Delivery old = consumer.receive(LIMIT).orElseThrow();

    broker.channel().loseConnection();
    Set<Integer> again = new HashSet<>();
    while (again.size() < 3) {
      Delivery next = consumer.receive(LIMIT).orElseThrow();
      again.add(id(next));
      assertThat(next.ack()).isEqualTo(SettleResult.SETTLED);
    }

    assertThat(old.ack()).isEqualTo(SettleResult.CHANNEL_LOST);
    assertThat(old.ack()).isEqualTo(SettleResult.CHANNEL_LOST);
    assertThat(broker.acked()).hasSize(3);
    assertThat(consumer.status().reopened()).isEqualTo(1);
    assertThat(consumer.status().lastLoss()).isEqualTo("connection reset");
  }

  @ParameterizedTest
  @ValueSource(longs = {11, 12, 13})
  @Tag("slow")
  void repeatedChannelLoss_losesNoMessage_andKeepsKeyOrder(long seed) {
    Random random = new Random(seed);
    Set<String> violations = ConcurrentHashMap.newKeySet();
    Map<String, AtomicInteger> runningByKey = new ConcurrentHashMap<>();
    Consumer consumer = consumers.open(settings.withOrdering(Ordering.BY_KEY).withConcurrency(4));
    consumer.handle(
        delivery -> {
          String key = String.valueOf(delivery.message().key());
          AtomicInteger runningForKey = runningByKey.computeIfAbsent(key, k -> new AtomicInteger());
          if (runningForKey.incrementAndGet() > 1) {
            violations.add(key);
          }
          LockSupport.parkNanos(20_000);
          runningForKey.decrementAndGet();
          return id(delivery) % 50 == 7 && delivery.attempt() == 1
              ? Settlement.retry()
              : Settlement.ack();
        });

    for (int i = 0; i < 12; i++) {
      broker.publish(250, 10, id -> "k" + id % 5);
      int wanted = 250 * i + random.nextInt(200);
      await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() >= wanted);
      FakeConsumeBroker.FakeChannel channel = broker.channel();
      if (random.nextBoolean()) {
        channel.loseConnection();
      } else {
        channel.reconnect();
      }
    }

    await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() == 3_000);
    assertThat(violations).isEmpty();
    assertThat(consumer.drain(LIMIT)).isZero();
  }

  @Test
  void failedReconnect_isRepeatedAndReported() {
    Consumer consumer = consumers.open(settings);
    consumer.handle(delivery -> Settlement.ack());
    broker.refusal = new BrokerException(BrokerException.Kind.UNREACHABLE, "nobody there", null);

    broker.channel().loseConnection();

    await().atMost(LIMIT).until(() -> !events(Event.Type.CONNECTION_LOST).isEmpty());
    assertThat(consumer.status().state()).isEqualTo(ConsumerStatus.State.RECOVERING);
    broker.refusal = null;
    broker.publish(5);
    awaitAcked(5);
  }

  @Test
  void openingAConsumer_failsIfTheQueueIsMissing() {
    broker.refusal = new BrokerException(BrokerException.Kind.NOT_FOUND, "no queue", null);

    assertThatThrownBy(() -> consumers.open(settings)).isInstanceOf(BrokerException.class);
  }

  @Test
  void redeliveredMessage_waits_whileItsFirstDeliveryIsHandled() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    AtomicInteger runs = new AtomicInteger();
    AtomicInteger running = new AtomicInteger();
    AtomicInteger maxRunning = new AtomicInteger();
    Consumer consumer = consumers.open(settings);
    consumer.handle(
        delivery -> {
          maxRunning.accumulateAndGet(running.incrementAndGet(), Math::max);
          runs.incrementAndGet();
          release.await();
          running.decrementAndGet();
          return Settlement.ack();
        });
    broker.publish(1);
    await().atMost(LIMIT).untilAtomic(runs, org.hamcrest.Matchers.equalTo(1));

    broker.channel().redeliver(0);
    await().atMost(LIMIT).until(() -> consumer.status().waitingInEngine() == 1);
    release.countDown();

    awaitAcked(2);
    assertThat(runs).hasValue(2);
    assertThat(maxRunning).hasValue(1);
    assertThat(consumer.status().redelivered()).isEqualTo(1);
  }

  @Test
  void reconnect_neverPutsAMessageInTwoHandlers() {
    broker.countsDeliveries = false;
    Semaphore permits = new Semaphore(0);
    Map<Integer, AtomicInteger> running = new ConcurrentHashMap<>();
    Set<Integer> twice = ConcurrentHashMap.newKeySet();
    Consumer consumer = consumers.open(settings.withConcurrency(8));
    consumer.handle(
        delivery -> {
          AtomicInteger runningForMessage =
              running.computeIfAbsent(id(delivery), key -> new AtomicInteger());
          if (runningForMessage.incrementAndGet() > 1) {
            twice.add(id(delivery));
          }
          permits.acquire();
          runningForMessage.decrementAndGet();
          return Settlement.ack();
        });
    broker.publish(4);
    await().atMost(LIMIT).until(() -> consumer.status().inHandlers() == 4);

    broker.channel().reconnect();
    await().atMost(LIMIT).until(() -> consumer.status().waitingInEngine() == 4);
    permits.release(100);

    await().atMost(LIMIT).until(() -> new HashSet<>(broker.acked()).size() == 4);
    await().atMost(LIMIT).until(() -> consumer.status().waitingInEngine() == 0);
    assertThat(twice).isEmpty();
  }

  @Test
  void blockedHandler_isReportedWithItsMessage() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    consumers
        .open(settings.withHandlerWarning(Duration.ofMillis(50)).withConcurrency(2))
        .handle(
            delivery -> {
              if (id(delivery) == 3) {
                release.await();
              }
              return Settlement.ack();
            });

    broker.publish(10);

    await()
        .atMost(LIMIT)
        .until(
            () ->
                events(Event.Type.HANDLER_SLOW).stream()
                    .anyMatch(
                        event -> event.text().contains("message 3 has been in its handler for ")));
    awaitAcked(9);
    release.countDown();
    awaitAcked(10);
  }

  @Test
  void blockedHandler_doesNotDelayOthers() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    consumers
        .open(settings.withConcurrency(16))
        .handle(
            delivery -> {
              if (id(delivery) >= 5_000 && id(delivery) % 500 == 0) {
                release.await();
              }
              return Settlement.ack();
            });
    broker.publish(5_000);
    awaitAcked(5_000);

    broker.publish(5_000);

    awaitAcked(9_990);
    release.countDown();
    awaitAcked(10_000);
  }

  @Test
  void messageLargerThanTheMemoryLimit_isHandledAlone() {
    AtomicInteger bytes = new AtomicInteger();
    Set<String> violations = ConcurrentHashMap.newKeySet();
    consumers
        .open(
            settings
                .withConcurrency(8)
                .withPrefetchPolicy(PrefetchPolicy.adaptive().withMaxBytes(1_000)))
        .handle(
            delivery -> {
              int size = delivery.message().payload().length;
              int all = bytes.addAndGet(size);
              if (all > 1_000 && all != size) {
                violations.add(id(delivery) + ": " + all);
              }
              LockSupport.parkNanos(100_000);
              bytes.addAndGet(-size);
              return Settlement.ack();
            });

    for (int i = 0; i < 50; i++) {
      broker.publish(3, 300, id -> null);
      broker.publish(1, 5_000, id -> null);
    }

    awaitAcked(200);
    assertThat(violations).isEmpty();
  }

  @Test
  void pullConsumer_returnsAtMostMaxUnsettledMessages() throws Exception {
    PullConsumer consumer = consumers.openPull(settings.withMaxUnsettled(3));
    broker.publish(10);
    List<Delivery> out = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      out.add(consumer.receive(LIMIT).orElseThrow());
    }

    assertThat(consumer.receive(Duration.ofMillis(20))).isEmpty();
    CompletableFuture<SettleResult> settled = CompletableFuture.supplyAsync(out.get(1)::ack);
    assertThat(consumer.receive(LIMIT)).isPresent();

    assertThat(settled.join()).isEqualTo(SettleResult.SETTLED);
    assertThat(consumer.status().inHandlers()).isEqualTo(3);
  }

  @Test
  void orderedPullConsumer_returnsOneMessageAtATime() throws Exception {
    PullConsumer consumer = consumers.openPull(settings.withOrdering(Ordering.TOTAL));
    broker.publish(5);
    Delivery first = consumer.receive(LIMIT).orElseThrow();

    assertThat(consumer.receive(Duration.ZERO)).isEmpty();
    assertThat(first.retry()).isEqualTo(SettleResult.SETTLED);
    Delivery again = consumer.receive(LIMIT).orElseThrow();

    assertThat(id(again)).isEqualTo(id(first));
    assertThat(again.attempt()).isEqualTo(2);
    assertThat(again.redelivered()).isTrue();
    assertThat(first.ack()).isEqualTo(SettleResult.ALREADY_SETTLED);
    again.ack();
    assertThat(id(consumer.receive(LIMIT).orElseThrow())).isEqualTo(1);
  }

  @Test
  void closeOfAPullConsumer_endsBlockedReceiveCalls() throws Exception {
    SettlementConsumer consumer = (SettlementConsumer) consumers.openPull(settings);
    broker.publish(1);
    Delivery delivery = consumer.receive(LIMIT).orElseThrow();
    CompletableFuture<Boolean> waiting =
        CompletableFuture.supplyAsync(
            () -> {
              try {
                return consumer.receive(LIMIT).isPresent();
              } catch (InterruptedException e) {
                throw new IllegalStateException(e);
              }
            });

    await().atMost(LIMIT).until(consumer::hasWaitingCaller);
    consumer.close();

    assertThat(waiting.join()).isFalse();
    assertThat(delivery.ack()).isEqualTo(SettleResult.CHANNEL_LOST);
    assertThatThrownBy(() -> consumer.receive(LIMIT)).isInstanceOf(BrokerException.class);
    assertThat(broker.backlog()).isEqualTo(1);
  }

  @Test
  void thousandConsumers_shareTheirThreads() {
    int before = Thread.activeCount();
    List<Consumer> all = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      Consumer consumer = consumers.open(settings);
      consumer.handle(delivery -> Settlement.ack());
      all.add(consumer);
    }

    assertThat(Thread.activeCount()).isLessThan(before + 500);
    broker.publish(100);
    awaitAcked(100);
    assertThat(all).allMatch(each -> each.status().state() == ConsumerStatus.State.RUNNING);
  }
}
