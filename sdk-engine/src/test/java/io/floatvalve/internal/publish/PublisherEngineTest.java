package io.floatvalve.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Nacked;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.publish.admit.AdmissionRule;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.internal.spi.start.StartupWait;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of the publisher engine with a simulated broker. */
@Timeout(60)
@Execution(ExecutionMode.CONCURRENT)
class PublisherEngineTest {
  private static final Set<Thread.State> WAITING =
      Set.of(Thread.State.WAITING, Thread.State.TIMED_WAITING);

  private final FakePublishBroker broker = new FakePublishBroker();
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final Publishers publishers = new Publishers(broker, events::add);

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ofMillis(100));
  }

  private BytesPublisherBuilder builder() {
    return new BytesPublisherBuilder(publishers);
  }

  /** Each message is sent before {@code publish} returns, so it cannot time out in the queue. */
  private BytesPublisherBuilder builderThatSendsAtOnce() {
    broker.sendsImmediately = true;
    return builder();
  }

  private static Message text(String text) {
    return Message.of(text.getBytes(StandardCharsets.UTF_8));
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(20, TimeUnit.SECONDS);
  }

  /** Runs the work on a new thread, and waits until this thread is blocked. */
  private static <T> CompletableFuture<T> runUntilWaiting(Supplier<T> work) {
    var result = new CompletableFuture<T>();
    Thread thread =
        new Thread(
            () -> {
              var unused = result.completeAsync(work, Runnable::run);
            });
    thread.setDaemon(true);
    thread.start();
    await().until(() -> WAITING.contains(thread.getState()));
    return result;
  }

  private static CompletableFuture<Boolean> runUntilWaiting(Runnable work) {
    return runUntilWaiting(
        () -> {
          work.run();
          return true;
        });
  }

  @Test
  void confirm_completesTheFuture() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var future = publisher.publishAsync(text("a"));
    channel.awaitSent(1);
    assertThat(future).isNotDone();

    channel.listener.confirmed(1, false, null);

    assertThat(outcome(future)).isEqualTo(new Confirmed());
  }

  @Test
  void multipleConfirm_confirmsAllMessagesUpToItsNumber() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    List<CompletableFuture<PublishOutcome>> futures = publishMany(publisher::publish, 10);
    channel.awaitSent(10);

    channel.listener.confirmed(7, true, null);

    for (int i = 0; i < 7; i++) {
      assertThat(outcome(futures.get(i)).kind()).isEqualTo(Kind.CONFIRMED);
    }
    assertThat(publisher.status().inFlight().messages()).isEqualTo(3);
    assertThat(futures.subList(7, 10)).noneMatch(CompletableFuture::isDone);
    channel.listener.confirmed(0, true, null);
    assertThat(outcome(futures.get(9)).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void messageRefusedByTheClientLibrary_isReportedAsNotSent() throws Exception {
    var publisher = builder().maxInFlight(2).openEngine();
    var channel = broker.nextChannel();
    List<CompletableFuture<PublishOutcome>> futures = publishMany(publisher::publish, 4);
    channel.awaitSent(2);

    channel.listener.notSent(1, PublishLink.Unsent.TOO_LARGE, "6 MB");
    channel.listener.notSent(2, PublishLink.Unsent.NO_ROOM, "full");
    channel.awaitSent(2);
    channel.listener.outcomeUnknown(3, "duplicate sequence number");

    NotSent large = (NotSent) outcome(futures.get(0));
    assertThat(large.reason()).isEqualTo(Reason.TOO_LARGE);
    assertThat(large.detail()).startsWith("6 MB; the payload has ");
    assertThat(large.isRetryable()).isFalse();
    assertThat(((NotSent) outcome(futures.get(1))).isRetryable()).isTrue();
    Unknown unclear = (Unknown) outcome(futures.get(2));
    assertThat(unclear.reason()).isEqualTo(Reason.CONNECTION_LOST);
    assertThat(publisher.status().inFlight().messages()).isEqualTo(1);
  }

  @Test
  void messagesInFlight_areKept_whileTheChannelReconnects() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    var inFlight = publisher.publish(text("sent"));
    channel.awaitSent(1);

    channel.listener.disconnected("connection reset");
    assertThat(publisher.status().state()).isEqualTo(PublisherStatus.State.RECOVERING);
    var waiting = publisher.publish(text("waits"));
    channel.listener.reconnected();
    channel.awaitSent(1);
    channel.listener.confirmed(0, true, null);

    assertThat(outcome(inFlight).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(outcome(waiting).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.status().connection().reopened()).isEqualTo(1);
    assertThat(broker.channels).hasSize(1);
  }

  @Test
  void message_isReportedAsNotSent_ifThereIsNoConnection() throws Exception {
    var publisher = builder().timeout(Duration.ofMillis(300)).open();
    broker.nextChannel().listener.disconnected("connection reset");

    NotSent waited = (NotSent) outcome(publisher.publishAsync(text("waits too long")));

    assertThat(waited.reason()).isEqualTo(Reason.NO_CONNECTION);
    assertThat(waited.detail()).contains("connection reset");
  }

  @Test
  void waitingForAConfirm_sendsBufferedMessagesImmediately() throws Exception {
    var publisher = builderThatSendsAtOnce().maxInFlight(1).open();
    var channel = broker.nextChannel();
    var first = publisher.publishAsync(text("first"));
    var second = publisher.publishAsync(text("second"));
    channel.awaitSent(1);
    assertThat(channel.hurryCalls).isZero();

    var waiter = runUntilWaiting(second::join);
    await().until(() -> channel.hurryCalls == 1);
    channel.listener.confirmed(1, false, null);
    channel.awaitSent(1);

    await().until(() -> channel.hurryCalls == 2);
    channel.listener.confirmed(2, false, null);
    assertThat(outcome(waiter).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(outcome(first).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void adaptiveWindow_restartsFrom16_onANewChannel() throws Exception {
    broker.hasQuotas = true;
    var publisher = builder().blockIfQueueFull(false).openEngine();
    var channel = broker.nextChannel();
    publishMany(publisher::publish, 2_000);
    channel.awaitSent(16);
    assertThat(publisher.status().inFlight().messages()).isEqualTo(16);

    await()
        .pollInterval(Duration.ofMillis(3))
        .until(
            () -> {
              channel.listener.confirmed(0, true, null);
              while (publisher.status().queued().messages() < 1_000) {
                var unused = publisher.publish(text("one more"));
              }
              return publisher.status().window().size() > 30;
            });
    channel.listener.lost(false, "caused by the test");
    broker.nextChannel().awaitSent(16);

    assertThat(publisher.status().window().size()).isEqualTo(16);
  }

  @Test
  void multipleConfirm_doesNotChangeEarlierNacks() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    List<CompletableFuture<PublishOutcome>> futures = publishMany(publisher::publish, 6);
    channel.awaitSent(6);

    channel.listener.nacked(2, false, null);
    channel.listener.nacked(4, false, "full");
    channel.listener.confirmed(6, true, null);

    assertThat(outcome(futures.get(1))).isInstanceOf(Nacked.class);
    assertThat(((Nacked) outcome(futures.get(3))).detail()).isEqualTo("full");
    assertThat(outcome(futures.get(5)).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.status().outcomes().byKind())
        .containsEntry(Kind.CONFIRMED, 4L)
        .containsEntry(Kind.NACKED, 2L);
  }

  @Test
  void confirmsForUnknownMessages_areIgnored() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    var future = publisher.publish(text("a"));
    channel.awaitSent(1);

    channel.listener.confirmed(2, false, null);
    channel.listener.confirmed(2, true, null);
    channel.listener.nacked(-1, false, null);
    channel.listener.confirmed(0, false, null);
    assertThat(future).isNotDone();
    channel.listener.confirmed(1, false, null);
    channel.listener.confirmed(1, false, null);
    channel.listener.confirmed(0, true, null);

    assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void returnedMessage_isReportedAfterItsConfirm() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    Message message = text("a");
    var future = publisher.publishAsync(message);
    channel.awaitSent(1);

    channel.listener.returned(1, 312, "NO_ROUTE", "", "q");
    assertThat(future).isNotDone();
    channel.listener.confirmed(1, false, null);

    assertThat(outcome(future)).isEqualTo(new Returned(message, "312 NO_ROUTE: no queue 'q'"));
  }

  @Test
  void returnedMessage_isReportedIfItsConfirmIsLost() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var future = publisher.publishAsync(text("a"));
    var other = publisher.publishAsync(text("b"));
    channel.awaitSent(2);

    channel.listener.returned(1, 312, "NO_ROUTE", "", "q");
    channel.listener.lost(true, "reset");

    assertThat(outcome(future).kind()).isEqualTo(Kind.RETURNED);
    assertThat(((Unknown) outcome(other)).detail()).isEqualTo("reset");
  }

  @Test
  void outcomeIsUnknown_ifTheChannelIsLostBeforeTheConfirm() throws Exception {
    var publisher = builder().openEngine();
    var first = broker.nextChannel();
    List<CompletableFuture<PublishOutcome>> old = publishMany(publisher::publish, 5);
    first.awaitSent(5);

    first.listener.lost(false, "404");
    var second = broker.nextChannel();
    var fresh = publisher.publish(text("new"));
    second.awaitSent(1);
    first.listener.confirmed(5, true, null); // ignored, because this channel was lost
    second.listener.confirmed(1, false, null);

    for (var future : old) {
      assertThat(outcome(future))
          .isInstanceOfSatisfying(
              Unknown.class,
              unknown -> {
                assertThat(unknown.reason()).isEqualTo(Reason.CHANNEL_CLOSED);
                assertThat(unknown.detail()).isEqualTo("404");
              });
    }
    assertThat(outcome(fresh)).isEqualTo(new Confirmed());
    assertThat(publisher.status().connection().reopened()).isEqualTo(1);
    assertThat(publisher.status().connection().lastLoss()).isEqualTo("404");
  }

  @Test
  void messagesQueuedWhileReconnecting_areSentInOrder() throws Exception {
    var publisher = builder().openEngine();
    var first = broker.nextChannel();
    broker.refuseConnections = true;
    first.listener.lost(true, "connection reset");
    var futures = publishMany(publisher::publish, 20);
    await().until(() -> events.stream().anyMatch(e -> e.text().contains("cannot connect")));
    assertThat(publisher.status().state()).isEqualTo(PublisherStatus.State.RECOVERING);

    broker.confirmImmediately = true;
    broker.refuseConnections = false;
    var second = broker.nextChannel();

    for (int i = 0; i < futures.size(); i++) {
      assertThat(outcome(futures.get(i)).kind()).isEqualTo(Kind.CONFIRMED);
      assertThat(new String(second.messages.get(i).payload(), StandardCharsets.UTF_8))
          .isEqualTo("m" + i);
    }
  }

  @Test
  void messageThatTimesOutInTheQueue_isReportedWithTheReason() throws Exception {
    var publisher = builderThatSendsAtOnce().timeout(Duration.ofMillis(50)).maxInFlight(1).open();
    var channel = broker.nextChannel();
    publisher.publishAsync(text("in flight"));
    channel.awaitSent(1);

    assertThat(notSent(publisher.publishAsync(text("a")))).isEqualTo(Reason.TIMEOUT);
    channel.listener.blocked("low on memory");
    assertThat(notSent(publisher.publishAsync(text("b")))).isEqualTo(Reason.CONNECTION_BLOCKED);
    broker.refuseConnections = true;
    channel.listener.lost(true, "connection reset");
    assertThat(notSent(publisher.publishAsync(text("c")))).isEqualTo(Reason.NO_CONNECTION);
    assertThat(channel.messages).hasSize(1);
  }

  private static Reason notSent(CompletableFuture<PublishOutcome> future) throws Exception {
    NotSent outcome = (NotSent) outcome(future);
    assertThat(outcome.isRetryable()).isTrue();
    return outcome.reason();
  }

  @Test
  void blockedConnection_sendsNothingUntilUnblocked() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    assertThat(publisher.status().blocking().active()).isFalse();
    channel.listener.blocked("low on disk");

    var future = publisher.publish(text("a"));
    assertThat(publisher.status().blocking().active()).isTrue();
    assertThat(publisher.status().blocking().reason()).isEqualTo("low on disk");
    assertThat(publisher.flush(Duration.ofMillis(100))).isEqualTo(1);
    assertThat(channel.messages).isEmpty();
    channel.listener.unblocked();
    channel.awaitSent(1);
    channel.listener.confirmed(1, false, null);

    assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.status().blocking().active()).isFalse();
  }

  @Test
  void outcomeIsUnknown_ifNoConfirmArrivesBeforeTheTimeout() throws Exception {
    var publisher = builder().timeout(Duration.ofSeconds(3)).maxInFlight(1).openEngine();
    var channel = broker.nextChannel();
    var first = publisher.publish(text("a"));
    channel.awaitSent(1);

    // The outcome is reported after the timeout. The engine keeps the channel for three more
    // seconds, so that a late confirm can still arrive.
    assertThat(((Unknown) outcome(first)).reason()).isEqualTo(Reason.TIMEOUT);
    assertThat(publisher.status().inFlight().messages()).isEqualTo(1);
    broker.confirmImmediately = true;
    var second = publisher.publish(text("b"));
    channel.listener.confirmed(1, false, null);

    assertThat(outcome(second).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.status().ignored().lateConfirms()).isEqualTo(1);
  }

  @Test
  void silentChannel_isReplaced_andPublishingContinues() throws Exception {
    var publisher = builderThatSendsAtOnce().timeout(Duration.ofMillis(100)).open();
    var silent = broker.nextChannel();
    var first = publisher.publishAsync(text("a"));
    silent.awaitSent(1);

    assertThat(((Unknown) outcome(first)).reason()).isEqualTo(Reason.TIMEOUT);
    var next = broker.nextChannel();
    await().until(() -> silent.aborted);
    broker.confirmImmediately = true;

    // On a busy machine, a message can time out before it is confirmed. If it does, the test
    // publishes another one.
    await().until(() -> outcome(publisher.publishAsync(text("b"))).kind() == Kind.CONFIRMED);
    assertThat(next.request.generation()).isGreaterThan(silent.request.generation());
    assertThat(events).anyMatch(e -> e.text().contains("the broker does not answer"));
  }

  @Test
  void silentChannel_isNotReplaced_whileTheConnectionIsBlocked() throws Exception {
    var publisher = builderThatSendsAtOnce().timeout(Duration.ofMillis(1_500)).openEngine();
    var channel = broker.nextChannel();
    channel.onSent = sequence -> channel.listener.blocked("low on memory");
    var first = publisher.publish(text("a"));
    assertThat(((Unknown) outcome(first)).detail()).contains("low on memory");

    await().until(() -> publisher.status().inFlight().oldest().toMillis() > 3_200);

    assertThat(broker.channels).hasSize(1);
    // After this event, the broker needs time to confirm the message.
    channel.listener.unblocked();
    await().pollDelay(Duration.ofMillis(100)).until(() -> true);
    assertThat(broker.channels).hasSize(1);
    channel.listener.confirmed(1, false, null);
    assertThat(publisher.status().ignored().lateConfirms()).isEqualTo(1);
  }

  @Test
  void failedWrite_replacesTheChannel() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var first = publisher.publishAsync(text("a"));
    channel.awaitSent(1);
    channel.failure = new IOException("broken pipe");

    var second = publisher.publishAsync(text("b"));

    assertThat(((Unknown) outcome(first)).reason()).isEqualTo(Reason.CONNECTION_LOST);
    assertThat(((Unknown) outcome(second)).detail()).contains("broken pipe");
    broker.nextChannel();
    await().until(() -> channel.aborted);
  }

  @Test
  void messagesAfterAFailedWrite_areSentOnTheNextChannel() throws Exception {
    broker.sendsImmediately = true;
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    var sendBlocked = new CountDownLatch(1);
    channel.sendBlocked = sendBlocked;
    var first = runUntilWaiting(() -> publisher.publish(text("1")).join());
    List<CompletableFuture<PublishOutcome>> others = new ArrayList<>();
    for (int i = 2; i <= 6; i++) {
      others.add(publisher.publish(text(String.valueOf(i))));
    }
    channel.firstFailingSequence = 3;
    channel.failure = new IOException("broken pipe");
    broker.confirmImmediately = true;

    sendBlocked.countDown();

    assertThat(outcome(first).kind()).isEqualTo(Kind.CONFIRMED);
    List<Kind> kinds = new ArrayList<>();
    for (var each : others) {
      kinds.add(outcome(each).kind());
    }
    assertThat(kinds)
        .containsExactly(
            Kind.CONFIRMED, Kind.UNKNOWN, Kind.CONFIRMED, Kind.CONFIRMED, Kind.CONFIRMED);
    assertThat(broker.nextChannel().messages)
        .extracting(m -> new String(m.payload(), StandardCharsets.UTF_8))
        .containsExactly("4", "5", "6");
    assertThat(publisher.status().queued().bytes()).isZero();
  }

  @Test
  void messagesTimeOut_whileAWriteIsBlocked() throws Exception {
    var publisher = builder().timeout(Duration.ofSeconds(4)).open();
    var channel = broker.nextChannel();
    broker.confirmImmediately = true;
    channel.sendBlocked = new CountDownLatch(1);
    var first = publisher.publishAsync(text("a"));
    var second = publisher.publishAsync(text("b"));

    assertThat(((Unknown) outcome(first)).reason()).isEqualTo(Reason.TIMEOUT);
    assertThat(((NotSent) outcome(second)).reason()).isEqualTo(Reason.TIMEOUT);
    broker.nextChannel(); // the engine replaces the channel, which ends the blocked write

    assertThat(outcome(publisher.publishAsync(text("c"))).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void invalidMessage_isRefused_andOthersAreConfirmed() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var bad = publisher.publishAsync(Message.builder(new byte[1]).messageId("unsendable").build());
    var good = publisher.publishAsync(text("good"));
    channel.awaitSent(1);
    channel.listener.confirmed(1, false, null);

    NotSent refused = (NotSent) outcome(bad);
    assertThat(refused.reason()).isEqualTo(Reason.INVALID);
    assertThat(refused.detail()).contains("unsendable");
    assertThat(refused.isRetryable()).isFalse();
    assertThat(outcome(good).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void outcomeOfATooLargeMessage_containsItsSizeAndTheLimit() throws Exception {
    var publisher = builder().open();

    var future = publisher.publishAsync(Message.of(new byte[(16 << 20) + 1]));

    assertThat(future).isDone();
    assertThat(((NotSent) outcome(future)).detail()).contains("16777217").contains("16777216");
    assertThat(((NotSent) outcome(future)).reason()).isEqualTo(Reason.TOO_LARGE);
  }

  @Test
  void fullSendQueue_refusesMessages_ifBlockIfQueueFullIsDisabled() throws Exception {
    var publisher = builder().maxInFlight(1).blockIfQueueFull(false).open();
    var channel = broker.nextChannel();
    publisher.publishAsync(text("in flight"));
    channel.awaitSent(1);
    publishMany(publisher::publishAsync, AdmissionRule.MAX_QUEUED);

    var refused = publisher.publishAsync(text("a"));

    assertThat(refused).isDone();
    assertThat(((NotSent) outcome(refused)).reason()).isEqualTo(Reason.QUEUE_FULL);
  }

  @Test
  void timeoutAtAFullSendQueue_isReportedWithItsCause() throws Exception {
    var publisher = builder().maxInFlight(1).timeout(Duration.ofMillis(200)).open();
    var channel = broker.nextChannel();
    channel.listener.blocked("low on memory");
    var queued = publishMany(publisher::publishAsync, AdmissionRule.MAX_QUEUED).get(0);
    var waiting = publisher.publishAsync(text("waits for room"));

    assertThat(notSent(queued)).isEqualTo(Reason.CONNECTION_BLOCKED);
    assertThat(outcome(waiting)).isInstanceOf(NotSent.class);
    assertThat(((NotSent) outcome(waiting)).reason()).isEqualTo(Reason.CONNECTION_BLOCKED);
  }

  @Test
  void memoryLimit_includesQueuedAndUnconfirmedMessages() throws Exception {
    var publisher = builder().memoryLimit(100).maxInFlight(1).blockIfQueueFull(false).open();
    var channel = broker.nextChannel();
    publisher.publishAsync(Message.of(new byte[60]));
    channel.awaitSent(1);
    var fits = publisher.publishAsync(Message.of(new byte[40]));
    var tooMuch = publisher.publishAsync(Message.of(new byte[1]));

    assertThat(((NotSent) outcome(tooMuch)).reason()).isEqualTo(Reason.QUEUE_FULL);
    channel.listener.confirmed(1, false, null);
    channel.awaitSent(1);
    channel.listener.confirmed(2, false, null);
    assertThat(outcome(fits)).isEqualTo(new Confirmed());
    var large = publisher.publishAsync(Message.of(new byte[1_000]));
    channel.awaitSent(1);
    channel.listener.confirmed(3, false, null);
    assertThat(outcome(large))
        .as("a message larger than the memory limit is sent if nothing else waits")
        .isEqualTo(new Confirmed());
  }

  @Test
  void manyNackedMessages_areReportedInOneOrTwoEvents() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    channel.onSent = sequence -> channel.listener.nacked(sequence, false, "the queue is full");
    var futures = publishMany(publisher::publishAsync, 100);
    for (var future : futures) {
      assertThat(outcome(future)).isInstanceOf(Nacked.class);
    }
    publisher.close();

    List<Event> reports =
        events.stream().filter(event -> event.type() == Event.Type.NOT_CONFIRMED).toList();
    assertThat(reports).hasSizeBetween(1, 2);
    assertThat(reports.get(0).text()).contains("not confirmed (refused)", "the queue is full");
  }

  @Test
  void failedThreadStarts_areRepeated() throws Exception {
    Map<String, Integer> failures = new ConcurrentHashMap<>();
    Publishers publishersWithoutThreads =
        new Publishers(
            broker,
            events::add,
            new StartupWait(),
            Timeouts.DEFAULTS,
            new HeapBudget(),
            thread -> {
              if (failures.merge(thread.getName().replaceAll("-\\d+", ""), 1, Integer::sum) <= 2) {
                throw new OutOfMemoryError("unable to create native thread");
              }
              thread.start();
            });
    try {
      broker.confirmImmediately = true;
      var publisher = new BytesPublisherBuilder(publishersWithoutThreads).openEngine();
      List<CompletableFuture<PublishOutcome>> all = new ArrayList<>();
      for (int i = 0; i < 10; i++) {
        all.add(publisher.publish(text("m")).thenApply(outcome -> outcome));
      }
      for (var each : all) {
        assertThat(outcome(each)).isEqualTo(new Confirmed());
      }
      assertThat(failures).hasSize(2).containsEntry("floatvalve-sender", 3);
      assertThat(failures.get("floatvalve-completion")).isGreaterThanOrEqualTo(3);
    } finally {
      publishersWithoutThreads.closeWithin(Duration.ofMillis(100));
    }
  }

  @Test
  void refusedReconnect_isTriedAgain() throws Exception {
    var publisher = builder().open();
    var first = broker.nextChannel();
    for (BrokerException.Kind kind :
        List.of(
            BrokerException.Kind.REFUSED,
            BrokerException.Kind.INVALID,
            BrokerException.Kind.NOT_FOUND)) {
      broker.refusalKind = kind;
      broker.refuseConnections = true;
      long before = refusals();
      first.listener.lost(true, "reset " + kind);
      await().until(() -> refusals() > before);
      broker.refuseConnections = false;
      first = broker.nextChannel();
    }
    broker.confirmImmediately = true;

    assertThat(outcome(publisher.publishAsync(text("a")))).isEqualTo(new Confirmed());
  }

  private long refusals() {
    return events.stream().filter(e -> e.type() == Event.Type.REFUSED_BY_BROKER).count();
  }

  @Test
  void interruptInOneCallback_doesNotAffectTheNext() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    List<CompletableFuture<Boolean>> interrupted = new ArrayList<>();
    for (var future : publishMany(publisher::publishAsync, 10)) {
      interrupted.add(
          future.thenApply(
              outcome -> {
                boolean before = Thread.currentThread().isInterrupted();
                Thread.currentThread().interrupt();
                return before;
              }));
    }
    channel.awaitSent(10);

    channel.listener.confirmed(10, true, null);

    for (var each : interrupted) {
      assertThat(each.get(10, TimeUnit.SECONDS)).isFalse();
    }
  }

  @Test
  void publish_waitsWhileTheSendQueueIsFull() throws Exception {
    var publisher = builder().maxInFlight(1).open();
    var channel = broker.nextChannel();
    publisher.publishAsync(text("in flight"));
    channel.awaitSent(1);
    publishMany(publisher::publishAsync, AdmissionRule.MAX_QUEUED);
    var future = runUntilWaiting(() -> publisher.publishAsync(text("waits")));
    assertThat(future).isNotDone();

    broker.confirmImmediately = true;
    channel.listener.confirmed(1, false, null);

    assertThat(outcome(future.get(10, TimeUnit.SECONDS)).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void interruptedPublish_isNotSent_andKeepsTheInterrupt() throws Exception {
    var publisher = builder().maxInFlight(1).open();
    var channel = broker.nextChannel();
    publisher.publishAsync(text("in flight"));
    channel.awaitSent(1);
    publishMany(publisher::publishAsync, AdmissionRule.MAX_QUEUED);
    var outcome = new CompletableFuture<PublishOutcome>();
    var interrupted = new AtomicReference<Boolean>();
    Thread caller =
        new Thread(
            () -> {
              outcome.complete(publisher.publishAsync(text("waits")).join());
              interrupted.set(Thread.currentThread().isInterrupted());
            });
    caller.start();
    await().until(() -> caller.getState() == Thread.State.TIMED_WAITING);

    caller.interrupt();
    caller.join(10_000);

    assertThat(((NotSent) outcome.getNow(new Nacked(text("x"), ""))).reason())
        .isEqualTo(Reason.INTERRUPTED);
    assertThat(interrupted.get()).isTrue();
  }

  /** Runs the call on a new thread, and waits until this thread is blocked or has ended. */
  private static CompletableFuture<Object> runUntilWaitingOrEnded(Callable<?> wait) {
    var result = new CompletableFuture<Object>();
    Thread thread =
        new Thread(
            () -> {
              try {
                result.complete(wait.call());
              } catch (Throwable e) {
                result.complete(e);
              }
            });
    thread.setDaemon(true);
    thread.start();
    await()
        .pollInterval(Duration.ofMillis(1))
        .until(
            () ->
                result.isDone()
                    || thread.getState() == Thread.State.WAITING
                    || thread.getState() == Thread.State.TIMED_WAITING);
    return result;
  }

  @Test
  void severalWaitingThreads_allGetTheOutcome() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var future = publisher.publishAsync(text("a"));
    channel.awaitSent(1);
    List<CompletableFuture<Object>> all =
        List.of(
            runUntilWaitingOrEnded(future::join),
            runUntilWaitingOrEnded(future::get),
            runUntilWaitingOrEnded(() -> future.get(1, TimeUnit.MINUTES)),
            runUntilWaitingOrEnded(() -> future.thenApply(o -> o).join()));

    channel.listener.confirmed(1, false, null);

    for (var each : all) {
      assertThat(each.get(10, TimeUnit.SECONDS)).isInstanceOf(Confirmed.class);
    }
  }

  @Test
  void future_isDoneWhenFlushReturns() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    for (int i = 1; i <= 50; i++) {
      var future = publisher.publish(text("a"));
      channel.awaitSent(1);
      CompletableFuture<Object> waits = runUntilWaitingOrEnded(future::join);

      channel.listener.confirmed(i, false, null);

      assertThat(publisher.flush(Duration.ofSeconds(10))).isZero();
      assertThat(future).isDone();
      assertThat(future.getNow(new NotSent(text("x"), Reason.CLOSED, "")))
          .isInstanceOf(Confirmed.class);
      assertThat(waits.get(10, TimeUnit.SECONDS)).isInstanceOf(Confirmed.class);
    }
  }

  @Test
  void callback_neverRunsOnTheThreadThatReceivesConfirms() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var future = publisher.publishAsync(text("a"));
    channel.awaitSent(1);
    var ranOn = future.thenApply(o -> Thread.currentThread());
    CompletableFuture<Object> waits = runUntilWaitingOrEnded(future::join);

    // This thread acts as the reader thread of the client library.
    channel.listener.confirmed(1, false, null);

    assertThat(ranOn.get(10, TimeUnit.SECONDS)).isNotSameAs(Thread.currentThread());
    assertThat(waits.get(10, TimeUnit.SECONDS)).isInstanceOf(Confirmed.class);
  }

  @Test
  void callback_runs_afterACallerStoppedWaiting() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var future = publisher.publishAsync(text("a"));
    channel.awaitSent(1);
    assertThatThrownBy(() -> future.get(1, TimeUnit.MILLISECONDS))
        .isInstanceOf(TimeoutException.class);
    Thread.currentThread().interrupt();
    assertThatThrownBy(future::get).isInstanceOf(InterruptedException.class);
    assertThat(Thread.currentThread().isInterrupted()).isFalse();
    var ranOn = future.thenApply(o -> Thread.currentThread().getName());

    channel.listener.confirmed(1, false, null);

    assertThat(ranOn.get(10, TimeUnit.SECONDS)).startsWith("floatvalve-completion");
  }

  @Test
  void waitingThread_wakesUp_ifAnotherThreadCompletesTheFuture() throws Exception {
    var publisher = builder().open();
    var byValue = publisher.publishAsync(text("a"));
    var byCancel = publisher.publishAsync(text("b"));
    var byTimeout = publisher.publishAsync(text("c"));
    CompletableFuture<Object> value = runUntilWaitingOrEnded(byValue::join);
    CompletableFuture<Object> cancelled = runUntilWaitingOrEnded(byCancel::join);
    CompletableFuture<Object> timedOut = runUntilWaitingOrEnded(byTimeout::join);

    var own = new NotSent(text("x"), Reason.CLOSED, "by the caller");
    byValue.complete(own);
    byCancel.cancel(false);
    var unused = byTimeout.orTimeout(1, TimeUnit.MILLISECONDS);

    assertThat(value.get(10, TimeUnit.SECONDS)).isSameAs(own);
    assertThat(cancelled.get(10, TimeUnit.SECONDS)).isInstanceOf(CancellationException.class);
    assertThat(timedOut.get(10, TimeUnit.SECONDS)).isInstanceOf(CompletionException.class);
  }

  @Test
  void waitingThread_getsAnOutcome_ifNoConfirmArrives() throws Exception {
    var publisher = builderThatSendsAtOnce().timeout(Duration.ofMillis(50)).openEngine();
    var channel = broker.nextChannel();
    var lost = publisher.publish(text("a"));
    channel.awaitSent(1);
    CompletableFuture<Object> waitsForLoss = runUntilWaitingOrEnded(lost::join);
    channel.listener.lost(true, "connection reset");
    assertThat(waitsForLoss.get(10, TimeUnit.SECONDS)).isInstanceOf(Unknown.class);

    await().until(() -> publisher.status().connection().reopened() == 1);
    var silent = publisher.publish(text("b"));
    CompletableFuture<Object> waitsForAnswer = runUntilWaitingOrEnded(silent::join);
    assertThat(waitsForAnswer.get(10, TimeUnit.SECONDS)).isInstanceOf(Unknown.class);

    var slow = builder().timeout(Duration.ofMinutes(1)).openEngine();
    var open = slow.publish(text("c"));
    CompletableFuture<Object> waitsForClose = runUntilWaitingOrEnded(open::join);
    slow.closeWithin(Duration.ofMillis(100));
    assertThat(waitsForClose.get(10, TimeUnit.SECONDS)).isInstanceOf(PublishOutcome.class);
  }

  @Test
  void callback_canPublishAndWaitForTheOutcome() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder().open();
    List<CompletableFuture<Kind>> nested = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      nested.add(
          publisher
              .publishAsync(text("outer"))
              .thenApply(o -> publisher.publishAsync(text("inner")).join().kind()));
    }

    for (var each : nested) {
      assertThat(each.get(10, TimeUnit.SECONDS)).isEqualTo(Kind.CONFIRMED);
    }
  }

  @Test
  void blockedCallback_doesNotDelayOthers() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var release = new CountDownLatch(1);
    var stuck =
        publisher
            .publishAsync(text("stuck"))
            .thenAccept(o -> assertThat(awaited(release)).isTrue());
    channel.awaitSent(1);
    channel.listener.confirmed(1, false, null);
    broker.confirmImmediately = true;

    // `thenApply` adds a callback, which needs a thread of the publisher.
    for (int i = 0; i < 50; i++) {
      assertThat(outcome(publisher.publishAsync(text("next")).thenApply(o -> o)).kind())
          .isEqualTo(Kind.CONFIRMED);
    }
    assertThat(stuck).isNotDone();
    await().until(() -> events.stream().anyMatch(e -> e.type() == Event.Type.HANDLER_SLOW));
    release.countDown();
    stuck.get(10, TimeUnit.SECONDS);
  }

  private static boolean awaited(CountDownLatch latch) {
    try {
      return latch.await(30, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      return false;
    }
  }

  @Test
  void exceptionInACallback_doesNotAffectOtherMessages() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder().open();
    var failed =
        publisher
            .publishAsync(text("a"))
            .thenAccept(
                o -> {
                  throw new StackOverflowError("caused by the test");
                });

    assertThat(outcome(publisher.publishAsync(text("b"))).kind()).isEqualTo(Kind.CONFIRMED);
    assertThatThrownBy(() -> failed.get(10, TimeUnit.SECONDS))
        .hasCauseInstanceOf(StackOverflowError.class);
  }

  @Test
  void publishInACallback_failsImmediately_ifTheSendQueueIsFull() throws Exception {
    var publisher = builder().maxInFlight(1).memoryLimit(100_000).openEngine();
    var channel = broker.nextChannel();
    var inner = new CompletableFuture<PublishOutcome>();
    var outer =
        publisher
            .publish(text("outer"))
            .thenAccept(
                o -> {
                  publisher.publish(text("fills the window"));
                  awaitQueued(publisher, 0);
                  publishMany(publisher::publish, AdmissionRule.MAX_QUEUED);
                  var unused = publisher.publish(text("no room")).thenAccept(inner::complete);
                });
    channel.awaitSent(1);

    channel.listener.confirmed(1, false, null);
    outer.get(20, TimeUnit.SECONDS);

    assertThat(((NotSent) outcome(inner)).reason()).isEqualTo(Reason.QUEUE_FULL);
  }

  @Test
  void singleCallback_doesNotLimitOtherCallersForGood() throws Exception {
    var publisher = builder().memoryLimit(1_000).openEngine();
    var channel = broker.nextChannel();
    var chain = publisher.publish(text("a")).thenCompose(outcome -> publisher.publish(text("b")));
    var waited = new ArrayList<CompletableFuture<?>>(List.of(chain));
    for (int tag = 1; tag <= 3; tag++) {
      if (tag == 3) {
        waited.add(publisher.publish(Message.of(new byte[1_000])));
      }
      channel.awaitSent(1);
      channel.listener.confirmed(tag, false, null);
    }
    waited.forEach(CompletableFuture::join);

    var half = publisher.publish(Message.of(new byte[500]));
    var more = publisher.publish(Message.of(new byte[400]));

    assertThat(List.of(half, more)).noneMatch(CompletableFuture::isDone);
  }

  @Test
  void callback_mayFillTheMemoryLimit_whileOtherCallersLeaveSpaceForIt() throws Exception {
    var publisher = builder().maxInFlight(1).memoryLimit(2_000_000).openEngine();
    var channel = broker.nextChannel();
    var first =
        publisher
            .publish(text("a"))
            .thenRun(() -> publisher.publish(Message.of(new byte[600_000])));
    var second =
        publisher
            .publish(text("b"))
            .thenApply(
                outcome -> {
                  int accepted = 0;
                  while (!publisher.publish(Message.of(new byte[1_000])).isDone()) {
                    accepted++;
                  }
                  return accepted;
                });
    channel.awaitSent(1);
    channel.listener.confirmed(1, false, null);
    first.get(20, TimeUnit.SECONDS);

    Thread.currentThread().interrupt(); // ends the wait for space
    var other = publisher.publish(text("c"));
    Thread.interrupted();
    assertThat(notSent(other)).isEqualTo(Reason.INTERRUPTED);

    channel.awaitSent(1);
    channel.listener.confirmed(2, false, null);
    assertThat(second.get(20, TimeUnit.SECONDS)).isEqualTo(1_400);
  }

  private static void awaitQueued(PublisherEngine publisher, long queued) {
    await().until(() -> publisher.status().queued().messages() == queued);
  }

  @Test
  void cancelledFuture_doesNotStopItsMessage() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    var future = publisher.publish(text("a"));
    channel.awaitSent(1);
    future.cancel(true);

    assertThat(publisher.flush(Duration.ofMillis(50))).isEqualTo(1);
    channel.listener.confirmed(1, false, null);

    assertThat(publisher.flush(Duration.ofSeconds(10))).isZero();
    assertThat(publisher.status().outcomes().byKind()).containsEntry(Kind.CONFIRMED, 1L);
  }

  @Test
  void flush_waitsOnlyForEarlierMessages() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    publishMany(publisher::publish, 3);
    channel.awaitSent(3);
    var drained = runUntilWaiting(() -> publisher.flush(Duration.ofSeconds(20)));
    assertThat(drained).isNotDone();
    channel.listener.confirmed(2, true, null);
    assertThat(drained).isNotDone();

    channel.listener.confirmed(3, false, null);

    assertThat(drained.get(20, TimeUnit.SECONDS)).isZero();
    publisher.publish(text("later"));
    assertThat(publisher.flush(Duration.ZERO)).isEqualTo(1);
  }

  @Test
  void close_reportsSentMessagesAsUnknown_andQueuedOnesAsNotSent() throws Exception {
    var publisher = builder().maxInFlight(2).openEngine();
    var channel = broker.nextChannel();
    var futures = publishMany(publisher::publish, 5);
    channel.awaitSent(2);

    publisher.closeWithin(Duration.ofMillis(100));

    for (int i = 0; i < 2; i++) {
      assertThat(futures.get(i)).isDone();
      assertThat(((Unknown) outcome(futures.get(i))).reason()).isEqualTo(Reason.CLOSED);
    }
    for (int i = 2; i < 5; i++) {
      assertThat(((NotSent) outcome(futures.get(i))).reason()).isEqualTo(Reason.CLOSED);
    }
    assertThat(((NotSent) outcome(publisher.publish(text("late")))).reason())
        .isEqualTo(Reason.CLOSED);
    assertThat(channel.aborted).isTrue();
  }

  @Test
  void close_afterAllConfirms_closesTheChannelNormally() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    var futures = publishMany(publisher::publish, 100);

    publisher.close();
    publisher.close();

    assertThat(futures).allMatch(CompletableFuture::isDone);
    assertThat(publisher.status().outcomes().byKind()).containsEntry(Kind.CONFIRMED, 100L);
    assertThat(channel.closed).isTrue();
    assertThat(channel.aborted).isFalse();
  }

  @Test
  void close_endsBlockedPublishCalls() throws Exception {
    var publisher = builder().maxInFlight(1).openEngine();
    broker.nextChannel().awaitSent(0);
    publisher.publish(text("in flight"));
    await().until(() -> publisher.status().inFlight().messages() == 1);
    publishMany(publisher::publish, AdmissionRule.MAX_QUEUED);
    var waiting = runUntilWaiting(() -> publisher.publish(text("waits")).join());
    assertThat(waiting).isNotDone();

    publisher.closeWithin(Duration.ofMillis(100));

    assertThat(((NotSent) waiting.get(10, TimeUnit.SECONDS)).reason()).isEqualTo(Reason.CLOSED);
  }

  @Test
  void openingAPublisher_failsIfTheQueueIsMissing() {
    broker.refuseConnections = true;
    broker.refusalKind = BrokerException.Kind.NOT_FOUND;

    assertThatThrownBy(() -> builder().open())
        .isInstanceOf(BrokerException.class)
        .hasMessage("refused by the test");
  }

  @Test
  void openingAPublisher_succeedsWhileTheBrokerIsUnreachable() throws Exception {
    broker.refuseConnections = true;
    broker.confirmImmediately = true;

    var publisher = builder().openEngine();
    var early = publisher.publish(text("early"));
    assertThat(publisher.status().state()).isEqualTo(PublisherStatus.State.RECOVERING);
    broker.refuseConnections = false;

    assertThat(outcome(early).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void publisher_connectsAgainAfterAnUnexpectedError() throws Exception {
    AtomicInteger attempts = new AtomicInteger();
    broker.confirmImmediately = true;
    broker.onOpen =
        channel -> {
          if (attempts.incrementAndGet() == 1) {
            throw new OutOfMemoryError("unable to create native thread");
          }
        };

    var publisher = builder().open();

    assertThat(outcome(publisher.publishAsync(text("a"))).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void twoPublishers_onOneThread_haveSeparateOutcomes() throws Exception {
    var one = builder().open();
    var two = builder().open();
    var channelOne = broker.nextChannel();
    var channelTwo = broker.nextChannel();

    var first = one.publishAsync(text("a"));
    var second = two.publishAsync(text("b"));
    channelOne.awaitSent(1);
    channelTwo.awaitSent(1);
    channelTwo.listener.confirmed(1, false, null);

    assertThat(outcome(second).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(first).isNotDone();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4})
  void eachMessage_hasOneOutcome_forRandomConfirms(int seed) throws Exception {
    broker.sendsImmediately = seed > 2;
    var publisher =
        builder().maxInFlight(50).memoryLimit(4_000).resendUnconfirmed(seed % 2 == 0).openEngine();
    Thread reader = new Thread(() -> answerAtRandom(seed, publisher), "answers");
    reader.start();
    int threads = 4;
    int each = 2_000;
    var outcomes = new ConcurrentLinkedQueue<PublishOutcome>();
    var completions = new AtomicInteger();
    List<Thread> callers = new ArrayList<>();
    for (int t = 0; t < threads; t++) {
      Thread caller =
          new Thread(
              () -> {
                for (int i = 0; i < each; i++) {
                  var unused =
                      publisher
                          .publish(Message.of(new byte[i % 200]))
                          .thenAccept(
                              o -> {
                                outcomes.add(o);
                                completions.incrementAndGet();
                              });
                }
              });
      caller.start();
      callers.add(caller);
    }
    for (Thread caller : callers) {
      caller.join(30_000);
    }

    assertThat(publisher.flush(Duration.ofSeconds(20))).isZero();
    await().until(() -> completions.get() == threads * each);
    reader.interrupt();
    reader.join(10_000);
    assertThat(outcomes).hasSize(threads * each);
    PublisherStatus status = publisher.status();
    assertThat(status.outcomes().byKind().values().stream().mapToLong(Long::longValue).sum())
        .isEqualTo(threads * each);
    for (Reason reason : Reason.values()) {
      long count =
          outcomes.stream().filter(o -> o instanceof Unconfirmed u && u.reason() == reason).count();
      assertThat(status.outcomes().byReason().getOrDefault(reason, 0L))
          .as("messages with the reason %s", reason)
          .isEqualTo(count);
    }
    assertThat(status.inFlight().messages()).isZero();
    assertThat(status.inFlight().bytes()).isZero();
    assertThat(status.queued().messages()).isZero();
    assertThat(status.queued().bytes()).isZero();
  }

  /**
   * Simulates a broker that confirms, nacks and returns random messages, and sometimes closes the
   * channel. Runs until the thread is interrupted.
   */
  private void answerAtRandom(int seed, PublisherEngine publisher) {
    var random = new Random(seed);
    try {
      FakePublishBroker.FakeChannel channel = broker.nextChannel();
      long answered = 0;
      while (!Thread.currentThread().isInterrupted()) {
        long last = channel.lastSequence;
        if (last == answered) {
          Thread.yield();
          continue;
        }
        long to = answered + 1 + random.nextInt((int) (last - answered));
        int kind = random.nextInt(1_000);
        if (kind < 2) {
          channel.listener.lost(kind == 0, "caused by the test");
          channel = broker.nextChannel();
          answered = 0;
        } else if (kind < 100) {
          channel.listener.nacked(to, true, null);
          answered = to;
        } else if (kind < 200) {
          channel.listener.returned(to, 312, "NO_ROUTE", "", "q");
          channel.listener.confirmed(to, false, null);
          channel.listener.confirmed(to, true, null);
          answered = to;
        } else {
          for (long s = to; s > answered; s--) {
            channel.listener.confirmed(s, false, null);
          }
          answered = to;
        }
      }
    } catch (InterruptedException e) {
      assertThat(publisher.status().state()).isNotNull();
    }
  }

  @Test
  void thousandsOfWaitingCallbacks_allFinish() throws Exception {
    List<CompletableFuture<Kind>> nested = new ArrayList<>();
    // Publishers share the threads for callbacks. A new channel sends 16 messages without a
    // confirm.
    for (int i = 0; i < 200; i++) {
      var publisher = builder().open();
      for (var outer : publishMany(publisher::publishAsync, 15)) {
        nested.add(outer.thenApply(o -> publisher.publishAsync(text("inner")).join().kind()));
      }
      broker.nextChannel().awaitSent(15);
    }

    broker.confirmImmediately = true;
    broker.channels.forEach(channel -> channel.listener.confirmed(0, true, null));

    for (var each : nested) {
      assertThat(each.get(30, TimeUnit.SECONDS)).isEqualTo(Kind.CONFIRMED);
    }
  }

  @Test
  void secondClose_waitsForTheFirst() throws Exception {
    var publisher = builder().openEngine();
    var channel = broker.nextChannel();
    var futures = publishMany(publisher::publish, 10);
    channel.awaitSent(10);
    var first = runUntilWaiting(publisher::close);
    await().until(() -> publisher.status().state() == PublisherStatus.State.CLOSING);
    var second = runUntilWaiting(publisher::close);
    var third = runUntilWaiting(() -> publishers.closeWithin(Duration.ofSeconds(30)));
    await().pollDelay(Duration.ofMillis(100)).until(() -> true);
    assertThat(second).isNotDone();
    assertThat(third).isNotDone();

    channel.listener.confirmed(0, true, null);

    for (var closer : List.of(first, second, third)) {
      closer.get(10, TimeUnit.SECONDS);
    }
    for (var future : futures) {
      assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
    }
  }

  @Test
  void interruptedClose_stillWaitsForConfirms() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var future = publisher.publishAsync(text("a"));
    channel.awaitSent(1);
    var interrupted = new CompletableFuture<Boolean>();
    Thread closer =
        new Thread(
            () -> {
              Thread.currentThread().interrupt();
              publisher.close();
              interrupted.complete(Thread.currentThread().isInterrupted());
            });
    closer.start();
    await().until(() -> closer.getState() == Thread.State.TIMED_WAITING);
    closer.interrupt();

    channel.listener.confirmed(1, false, null);

    assertThat(interrupted.get(10, TimeUnit.SECONDS)).isTrue();
    assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void errorWhileCheckingAMessage_doesNotAffectOtherMessages() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder().openEngine();
    var bad = publisher.publish(Message.builder(new byte[1]).messageId("overflow").build());
    var good = publisher.publish(text("good"));

    assertThat(((NotSent) outcome(bad)).reason()).isEqualTo(Reason.INVALID);
    assertThat(outcome(good).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.status().connection().reopened()).isZero();
  }

  @Test
  void nackedMessage_isResentIfRequested() throws Exception {
    var publisher = builder().resendUnconfirmed(true).openEngine();
    var channel = broker.nextChannel();
    Message message = text("a");
    var future = publisher.publish(message);
    channel.awaitSent(1);
    channel.listener.nacked(1, false, "full");
    channel.awaitSent(1);
    assertThat(future).isNotDone();
    channel.listener.confirmed(2, false, null);

    assertThat(outcome(future)).isEqualTo(new Confirmed());
    assertThat(channel.messages).allMatch(m -> m == message);
    assertThat(publisher.status().queued().bytes()).isZero();
    assertThat(publisher.status().outcomes().resent()).isEqualTo(1);
  }

  @Test
  void message_isReportedAsNacked_ifAllAttemptsAreNacked() throws Exception {
    var publisher =
        builderThatSendsAtOnce().resendUnconfirmed(true).timeout(Duration.ofSeconds(5)).open();
    var channel = broker.nextChannel();
    channel.onSent = sequence -> channel.listener.nacked(sequence, false, "full");

    PublishOutcome outcome = outcome(publisher.publishAsync(text("a")));

    assertThat(outcome).isInstanceOf(Nacked.class);
    assertThat(channel.messages).hasSizeGreaterThan(1);
  }

  @Test
  void nackedMessage_isNotResentByDefault() throws Exception {
    var publisher = builder().open();
    var channel = broker.nextChannel();
    var future = publisher.publishAsync(text("a"));
    channel.awaitSent(1);

    channel.listener.nacked(1, false, null);

    assertThat(outcome(future)).isInstanceOf(Nacked.class);
  }

  @Test
  void timedOutMessage_isNotResent() throws Exception {
    var publisher =
        builderThatSendsAtOnce()
            .resendUnconfirmed(true)
            .timeout(Duration.ofMillis(100))
            .openEngine();
    var channel = broker.nextChannel();

    assertThat(((Unknown) outcome(publisher.publish(text("a")))).reason())
        .isEqualTo(Reason.TIMEOUT);

    assertThat(publisher.status().queued().messages()).isZero();
    assertThat(channel.messages).hasSize(1);
  }

  @Test
  void returnedMessage_isNotCountedAsConfirmed_afterItsTimeout() throws Exception {
    var publisher =
        builderThatSendsAtOnce()
            .resendUnconfirmed(true)
            .timeout(Duration.ofMillis(100))
            .openEngine();
    var channel = broker.nextChannel();
    var future = publisher.publish(text("a"));
    assertThat(outcome(future)).isInstanceOf(Unknown.class);

    channel.listener.returned(1, 312, "NO_ROUTE", "", "q");
    channel.listener.confirmed(1, false, null);

    assertThat(publisher.status().outcomes().byKind()).containsEntry(Kind.CONFIRMED, 0L);
    assertThat(outcome(future)).isInstanceOf(Unknown.class);
  }

  @Test
  void messagesOfAClosedChannel_areResentOneByOne() throws Exception {
    var publisher = builder().resendUnconfirmed(true).open();
    var first = broker.nextChannel();
    var futures = publishMany(publisher::publishAsync, 5);
    first.awaitSent(5);
    AtomicInteger closedChannels = new AtomicInteger();
    broker.onOpen =
        channel ->
            channel.onSent =
                sequence -> {
                  byte[] payload = channel.messages.get(channel.messages.size() - 1).payload();
                  boolean cause = new String(payload, StandardCharsets.UTF_8).equals("m0");
                  // A broker closes the channel some time after the message that caused the error.
                  Runnable onSent =
                      cause && closedChannels.incrementAndGet() <= 3
                          ? () -> channel.listener.lost(false, "404 no exchange")
                          : () -> channel.listener.confirmed(sequence, false, null);
                  CompletableFuture.delayedExecutor(30, TimeUnit.MILLISECONDS).execute(onSent);
                };

    first.listener.lost(false, "404 no exchange");

    for (var future : futures) {
      assertThat(outcome(future)).isEqualTo(new Confirmed());
    }
    long sends =
        broker.channels.stream().skip(1).mapToLong(channel -> channel.messages.size()).sum();
    assertThat(sends).as("messages sent after the first channel was closed").isEqualTo(5 + 3);
  }

  @Test
  void messagesOfALostConnection_areResentFirst_inOrder() throws Exception {
    var publisher = builder().resendUnconfirmed(true).maxInFlight(3).openEngine();
    var first = broker.nextChannel();
    var futures = publishMany(publisher::publish, 6);
    first.awaitSent(3);
    broker.refuseConnections = true;
    first.listener.lost(true, "reset");
    await().until(() -> publisher.status().queued().messages() == 6);

    broker.confirmImmediately = true;
    broker.refuseConnections = false;
    var second = broker.nextChannel();

    for (int i = 0; i < 6; i++) {
      assertThat(outcome(futures.get(i)).kind()).isEqualTo(Kind.CONFIRMED);
      assertThat(new String(second.messages.get(i).payload(), StandardCharsets.UTF_8))
          .isEqualTo("m" + i);
    }
  }

  @Test
  void outcomeIsUnknown_ifOneAttemptIsUnknownAndTheNextIsNacked() throws Exception {
    var publisher = builder().resendUnconfirmed(true).openEngine();
    var first = broker.nextChannel();
    var future = publisher.publish(text("a"));
    first.awaitSent(1);
    first.listener.lost(true, "reset");
    var second = broker.nextChannel();
    second.awaitSent(1);
    second.listener.nacked(1, false, "full");
    second.awaitSent(1);
    publisher.closeWithin(Duration.ZERO);

    assertThat(((Unknown) outcome(future)).reason()).isIn(Reason.CONNECTION_LOST, Reason.CLOSED);
  }

  @Test
  void nackedMessageWaitingForItsResend_isReportedAtClose() throws Exception {
    var publisher = builder().resendUnconfirmed(true).openEngine();
    var channel = broker.nextChannel();
    var future = publisher.publish(text("a"));
    channel.onSent = sequence -> channel.listener.nacked(sequence, false, "full");
    channel.awaitSent(1);
    channel.listener.nacked(1, false, "full");

    publisher.closeWithin(Duration.ZERO);

    assertThat(outcome(future)).isInstanceOf(Nacked.class);
  }

  private static List<CompletableFuture<PublishOutcome>> publishMany(
      Function<Message, CompletableFuture<PublishOutcome>> publish, int count) {
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      futures.add(publish.apply(text("m" + i)));
    }
    return futures;
  }
}
