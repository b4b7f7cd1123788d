package io.floatvalve.simulation;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Callbacks of publish futures, and event listeners, that take time. */
final class CallbackTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker;
  private final List<Event> events = new ArrayList<>();

  /** A publisher that records how its callbacks run. */
  private static final class Job {
    final Publisher<byte[]> publisher;
    final List<Integer> ended = new ArrayList<>();
    Semaphore pool = new Semaphore(1_000);
    int sent;
    int running;
    int mostAtOnce;

    Job(Instance instance) {
      publisher = instance.publisher("orders").open();
    }

    Job send(int messages, double secondsOfEachCallback) {
      for (int i = 0; i < messages; i++) {
        int number = sent++;
        var unused =
            publisher.publishAsync(new byte[1]).thenRun(() -> work(number, secondsOfEachCallback));
      }
      return this;
    }

    private void work(int number, double seconds) {
      mostAtOnce = Math.max(mostAtOnce, ++running);
      pool.acquireUninterruptibly();
      Time.sleep(seconds);
      pool.release();
      running--;
      ended.add(number);
    }

    void assertFinishedWithin(double seconds) {
      assertThat(publisher.flush(Time.seconds(seconds))).isTrue();
      assertThat(ended).hasSize(sent);
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.005, 0.05})
  void backlogOfCallbacks_neitherDelaysNorReordersThoseOfAnotherPublisher(double seconds) {
    Instance instance = broker.connect();
    Job slow = new Job(instance).send(500, seconds);
    Time.sleep(0.5);

    Job quick = new Job(instance).send(100, 0.0002);

    quick.assertFinishedWithin(0.2);
    assertThat(quick.mostAtOnce).isOne();
    assertThat(quick.ended).isSorted();
    assertThat(slow.ended).hasSizeLessThan(500);
  }

  @Test
  void slowCallbacks_keepUpWithSteadyTraffic_andCauseOneWarning() {
    Job job = new Job(broker.connect(MessagingSettings.DEFAULTS.plusListener(events::add)));

    for (int i = 0; i < 300; i++) {
      job.send(1, 0.05);
      Time.sleep(0.01);
    }

    job.assertFinishedWithin(0.1);
    assertThat(events)
        .filteredOn(each -> each.type() == Event.Type.HANDLER_SLOW)
        .singleElement()
        .satisfies(each -> assertThat(each.text()).contains("'orders'", "thenAcceptAsync"));
  }

  @ParameterizedTest
  @CsvSource({"0.004, callbacks-waiting", "0.001, ''"})
  void callbacksThatFallBehind_areAFindingUntilTheyCatchUp_andKeepTheirOrder(
      double seconds, String finding) {
    Instance instance = broker.connect();
    Job job = new Job(instance);
    for (int i = 0; i < 500; i++) {
      job.send(10, seconds);
      Time.sleep(0.02);
    }
    Time.sleep(1);

    assertThat(instance.health().findings().stream().map(Health.Finding::code).collect(joining()))
        .isEqualTo(finding);
    job.assertFinishedWithin(15);
    assertThat(job.ended).isSorted();
    assertThat(instance.health().status()).isEqualTo(Health.Status.UP);
  }

  @Test
  void aboutSixteenSlowCallbacksRunAtOnce_andLaterQuickOnesInOrder() {
    Job job = new Job(broker.connect()).send(300, 0.05);
    job.assertFinishedWithin(1.5);
    assertThat(job.mostAtOnce).isBetween(16, 18);
    Time.sleep(2);
    job.mostAtOnce = 0;

    job.send(100, 0.005).assertFinishedWithin(1);

    assertThat(job.mostAtOnce).isOne();
  }

  @ParameterizedTest
  @CsvSource({"1, 0.4, 1", "30, 0.05, 7"})
  void quickCallbacksThatShareALock_stopOverlappingAfterASlowPhase(
      int slow, double secondsOfEach, double secondsToRecover) {
    Job job = new Job(broker.connect());
    job.pool = new Semaphore(1, true);
    job.send(slow, secondsOfEach).send(1_500, 0.005);
    Time.sleep(secondsToRecover);
    job.mostAtOnce = 0;

    Time.sleep(1);

    assertThat(job.mostAtOnce).isOne();
    Time.sleep(8);
  }

  @Test
  void close_waitsForCallbacksThatMustFirstConnectToTheirDatabase() {
    Instance instance = broker.connect();
    Job job = new Job(instance);
    job.pool = new Semaphore(1, true);
    instance.network.stall(30);
    job.send(100, 0.003).pool.acquireUninterruptibly();
    Time.inBackground(
        () -> {
          Time.sleep(2);
          job.pool.release();
        });

    assertThat(instance.close(Time.seconds(0.2))).isFalse();

    assertThat(job.ended).hasSize(100);
  }

  @Test
  void slowCallbacksThatHang_doNotStopLaterOnes() {
    Job job = new Job(broker.connect()).send(100, 0.05).send(20, 5).send(10, 0);

    Time.sleep(2);

    assertThat(job.ended).hasSize(110);
    Time.sleep(5);
  }

  @Test
  void jobThatHoldsALockWhichItsCallbacksNeed_finishes() {
    Job job = new Job(broker.connect());
    Semaphore lock = new Semaphore(0);

    for (int i = 0; i < 3_000; i++) {
      var unused = job.publisher.publishAsync(new byte[1]).thenRun(lock::acquireUninterruptibly);
    }
    lock.release(3_000);

    job.assertFinishedWithin(1);
    assertThat(Time.now()).isLessThan(2);
  }

  @ParameterizedTest
  @CsvSource({"1, 200", "110, 2"})
  void closeInAnOutage_waitsForAllCallbacks(int publishers, int messages) {
    Instance instance = broker.connect();
    List<Job> jobs = Stream.generate(() -> new Job(instance)).limit(publishers).toList();
    instance.network.stall(30);
    jobs.forEach(each -> each.send(messages, 0.01));

    assertThat(instance.close(Time.seconds(0.2))).isFalse();

    assertThat(jobs).allSatisfy(each -> assertThat(each.ended).hasSize(messages));
  }

  @Test
  void close_returnsTheMessagesOfConsumers_whileItStillWaitsForCallbacks() throws Exception {
    Instance instance = broker.connect();
    Job job = new Job(instance).send(500, 0.01);
    assertThat(instance.consumer("orders").pull().poll(Time.seconds(1))).isNotNull();
    Thread closer = Time.inBackground(() -> instance.close(Time.seconds(0.2)));

    Time.sleep(2);

    assertThat(instance.network.unacknowledged()).isZero();
    closer.join();
    assertThat(job.ended).hasSize(500);
  }

  @Test
  void close_givesUpOnACallbackThatHangs_andOnOneThatKeepsPublishing() {
    Instance instance = broker.connect();
    Job job = new Job(instance).send(1, 10);
    publishAgainAndAgain(job.publisher);

    assertThat(instance.close(Time.seconds(0.2))).isFalse();

    assertThat(Time.now()).isLessThan(5);
    Time.sleep(10);
  }

  private static void publishAgainAndAgain(Publisher<byte[]> publisher) {
    var unused =
        publisher
            .publishAsync(new byte[1])
            .thenRun(
                () -> {
                  Time.sleep(0.1);
                  if (Time.now() < 10) {
                    publishAgainAndAgain(publisher);
                  }
                });
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.015, 0.2})
  void health_advisesAnExecutorToARelayWithSlowCallbacks_andConcurrencyToOthers(double seconds) {
    Instance instance = broker.connect();
    Publisher<byte[]> out = instance.publisher("out").open();
    for (int i = 0; i < 1_500; i++) {
      broker.store("relay", Message.of(new byte[1]));
      broker.store("other", Message.of(new byte[1]));
    }
    instance
        .consumer("relay")
        .startNonBlocking(
            each -> out.publishAsync(each.value()).thenRun(() -> Time.sleep(seconds)));
    instance.consumer("other").start(each -> Time.sleep(0.2));

    Time.sleep(10);

    assertThat(advice(instance, "relay")).contains("thenAcceptAsync").doesNotContain("concurrency");
    assertThat(advice(instance, "other")).contains("raise concurrency");
  }

  private static String advice(Instance instance, String consumer) {
    return instance.health().findings().stream()
        .filter(each -> each.source().contains(consumer))
        .map(Health.Finding::advice)
        .toList()
        .toString();
  }

  @Test
  void futureOfAnInterceptor_keepsNoPayloadAndDoesNotTimeOut_whileEarlierCallbacksRun() {
    Publisher<byte[]> publisher = intercepted(CompletableFuture::copy);
    for (int i = 0; i < 300; i++) {
      var unused = publisher.publishAsync(new byte[1]).thenRun(() -> Time.sleep(0.01));
    }
    List<CompletableFuture<PublishOutcome>> last = new ArrayList<>();
    WeakReference<Message> message = publishInto(last, publisher);
    Time.sleep(2);

    System.gc();

    assertThat(message.get()).isNull();
    assertThat(last.get(0).join().kind()).isEqualTo(Kind.CONFIRMED);
  }

  private static WeakReference<Message> publishInto(
      List<CompletableFuture<PublishOutcome>> futures, Publisher<byte[]> publisher) {
    Message message = Message.of(new byte[1]);
    futures.add(publisher.publishAsync(message));
    return new WeakReference<>(message);
  }

  @ParameterizedTest
  @ValueSource(strings = {"publish", "publishAll", "join"})
  void callbackThatWaitsForTheFutureOfAnInterceptor_doesNotWaitForTheTimer(String method) {
    Publisher<byte[]> publisher = intercepted(CompletableFuture::copy);
    Runnable publish =
        switch (method) {
          case "publish" -> () -> publisher.publish(new byte[1]);
          case "publishAll" -> () -> publisher.publishAll(List.of(new byte[1]));
          default -> () -> publisher.publishAsync(new byte[1]).join();
        };
    double start = Time.now();

    publisher.publishAsync(new byte[1]).thenRun(publish).join();

    assertThat(Time.now() - start).isLessThan(0.01);
  }

  @Test
  void interceptorThatHangsAfterTheConfirm_failsThePublish() {
    Publisher<byte[]> publisher = intercepted(outcome -> new CompletableFuture<>());

    assertThatThrownBy(() -> publisher.publish(new byte[1]))
        .isInstanceOf(MessagingException.class)
        .hasMessageContainingAll("has confirmed", "returned no outcome");
  }

  private Publisher<byte[]> intercepted(UnaryOperator<CompletableFuture<PublishOutcome>> after) {
    Interceptor interceptor =
        new Interceptor() {
          @Override
          public CompletableFuture<PublishOutcome> publish(
              String destination,
              Message message,
              Function<Message, CompletableFuture<PublishOutcome>> next) {
            // A copy, because the simulated broker keeps the object that it gets.
            return after.apply(next.apply(message.toBuilder().build()));
          }
        };
    return broker
        .connect(MessagingSettings.DEFAULTS.plusInterceptor(interceptor))
        .publisher("orders")
        .timeout(Time.seconds(1))
        .open();
  }

  @ParameterizedTest
  @CsvSource({"25, 50, 50", "2, 20, 30"})
  void close_deliversEventsWithinItsTimeout(double timeout, int least, int most) {
    Instance instance =
        broker.connect(
            MessagingSettings.DEFAULTS.plusListener(
                event -> {
                  Time.sleep(0.1);
                  events.add(event);
                }));
    new Job(instance).send(50, 0);
    instance.consumer("orders").deadLetter("dead").start(each -> each.deadLetter("invalid"));
    Time.sleep(0.5);

    assertThat(instance.close(Time.seconds(timeout))).isTrue();

    assertThat(events.stream().filter(each -> each.type() == Event.Type.DEAD_LETTERED))
        .hasSizeBetween(least, most);
  }
}
