package io.floatvalve.simulation;

import static io.floatvalve.simulation.TimedService.QUEUE;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.PullConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.TimedService.Handler;
import io.floatvalve.simulation.TimedService.Job;
import io.floatvalve.simulation.time.World;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.RejectedExecutionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Retries and new messages share the handlers. Where good messages must be in time, the first
 * attempts alone need less than half of the handlers.
 */
@Tag("slow")
final class RetriesBesideNewMessagesTest {
  private static final double MINUTE = 60;
  private static final double IN_TIME = 5;
  private static final double TIMEOUT = 2;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private TimedService service = new TimedService(time.broker, 0.02, TIMEOUT);

  private ConsumerBuilder<byte[]> consumer(boolean inMemory) {
    return time.broker.rules(TimedService.rules(false, inMemory)).connect().consumer(QUEUE);
  }

  private void publish(double perSecond, double seconds, int badOneIn) {
    service.fails = job -> job.number % badOneIn == badOneIn - 1;
    while (Time.now() < seconds) {
      service.publish(0);
      Time.sleep(1 / perSecond);
    }
  }

  /** Returns a percentile of the time that the good messages have waited for their first call. */
  private double delay(int percent) {
    return delay(percent, 0);
  }

  private double delay(int percent, double since) {
    Time.sleep(MINUTE);
    double[] delays =
        service.jobs.stream()
            .filter(job -> job.stored >= since && !service.fails.test(job))
            .mapToDouble(Job::delay)
            .sorted()
            .toArray();
    return delays[delays.length * percent / 100];
  }

  @ParameterizedTest
  @CsvSource({"BLOCKING,false", "BLOCKING,true", "NON_BLOCKING,false", "NON_BLOCKING,true"})
  void callsThatTimeOut_doNotDelayGoodMessages(Handler handler, boolean inMemory) {
    service.start(consumer(inMemory), handler);

    publish(50, 2 * MINUTE, 20);

    assertThat(delay(99)).isLessThan(IN_TIME);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callsThatTimeOut_doNotDelayGoodMessages_withBackOffOn(boolean inMemory) {
    service.start(consumer(inMemory).backOffOn(RejectedExecutionException.class), Handler.BLOCKING);

    publish(50, 2 * MINUTE, 20);

    assertThat(delay(99)).isLessThan(IN_TIME);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callsThatTimeOut_doNotDelayGoodMessages_underARateLimit(boolean inMemory) {
    service.start(consumer(inMemory).rateLimit(RateLimit.messagesPerSecond(120)), Handler.BLOCKING);

    publish(50, 2 * MINUTE, 20);

    assertThat(delay(99)).isLessThan(IN_TIME);
  }

  /** A bad message times out in its batch and again alone, so the traffic is lighter. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callsThatTimeOut_doNotDelayGoodMessages_inBatches(boolean inMemory) {
    service.start(consumer(inMemory), Handler.BATCH);

    publish(35, 3 * MINUTE, 20);

    assertThat(delay(95)).isLessThan(IN_TIME + TIMEOUT);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callsThatTimeOut_doNotDelayGoodMessages_withOneHandler(boolean inMemory) {
    service.start(consumer(inMemory).concurrency(1), Handler.BLOCKING);

    publish(3, 5 * MINUTE, 20);

    assertThat(delay(95)).isLessThan(IN_TIME + TIMEOUT);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void retriesThatPileUp_doNotDelayGoodMessages(boolean inMemory) {
    World.wakeLate("floatvalve-consumers", RandomNight.LATE_TICKS);
    service = new TimedService(time.broker, 0.02, 5);
    service.start(consumer(inMemory).concurrency(4), Handler.BLOCKING);

    publish(1, 72 * MINUTE, 10);

    assertThat(delay(99)).isLessThan(IN_TIME + 5);
  }

  /** A batch of a hundred retries would take a hundred and one failing calls. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void retriesThatPileUp_doNotDelayGoodMessages_inLargeBatches(boolean inMemory) {
    World.wakeLate("floatvalve-consumers", RandomNight.LATE_TICKS);
    service.startBatches(consumer(inMemory).concurrency(2), 100);

    publish(2, 30 * MINUTE, 20);

    assertThat(delay(95, 20 * MINUTE)).isLessThan(IN_TIME + TIMEOUT);
  }

  /** Each new message then arrives only after the one before it was acknowledged. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callsThatTimeOut_doNotDelayGoodMessages_withALowPrefetch(boolean inMemory) {
    service.start(consumer(inMemory).concurrency(1).prefetch(1), Handler.BLOCKING);

    publish(3, 3 * MINUTE, 20);

    assertThat(delay(95)).isLessThan(IN_TIME + TIMEOUT);
  }

  @Test
  void callsThatTimeOut_doNotDelayGoodMessages_inAPullConsumer() {
    PullConsumer<byte[]> source = consumer(false).pull();
    Time.inBackground(() -> service.pollUntil(source, 5.5 * MINUTE));

    publish(3, 5 * MINUTE, 20);

    assertThat(delay(95)).isLessThan(IN_TIME + TIMEOUT);
  }

  @Test
  void retries_useSeveralThreadsOfAPullConsumer() {
    service = new TimedService(time.broker, 0.005, TIMEOUT);
    PullConsumer<byte[]> source = consumer(false).retryDelays(Time.seconds(10)).pull();
    for (int i = 0; i < 16; i++) {
      Time.inBackground(() -> service.pollUntil(source, MINUTE));
    }

    publish(30, MINUTE, 60);

    assertThat(service.secondsInRetries).isGreaterThan(1.5 * MINUTE); // one thread has a minute
    assertThat(delay(90)).isLessThan(IN_TIME);
  }

  /** The retries need 12 of the 16 handlers, and a new message comes every 33 ms. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void postponedMessages_useTheHandlersThatNewOnesLeaveIdle(boolean inMemory) {
    List<Double> handled = new ArrayList<>();
    var unused =
        consumer(inMemory)
            .start(
                delivery -> {
                  if (delivery.attempt() == 1) {
                    delivery.retryAfter(Time.seconds(1));
                  } else {
                    Time.sleep(0.4);
                    handled.add(Time.now());
                  }
                });

    publish(30, 20, 1);

    assertThat(handled).hasSizeGreaterThan(20 * 30 - 50);
  }

  @Test
  void messagesThatABatchHandlerRetries_keepSharingBatches() {
    List<Integer> sizes = new ArrayList<>();
    var unused =
        consumer(false)
            .concurrency(1)
            .retryDelays(Time.seconds(2))
            .startBatch(
                100,
                Time.seconds(0.1),
                batch -> {
                  Time.sleep(0.1);
                  batch.stream().filter(each -> each.attempt() < 5).forEach(Delivery::retry);
                  sizes.add(batch.size());
                });

    IntStream.range(0, 200).forEach(service::publish);
    Time.sleep(2 * MINUTE);

    assertThat(sizes.stream().mapToInt(size -> size).sum()).isEqualTo(5 * 200);
    assertThat(sizes.size()).isLessThan(50);
  }

  @Test
  void retriesOfManyKeys_doNotDelayTheOtherKeys() {
    World.wakeLate("floatvalve-consumers", RandomNight.LATE_TICKS);
    service = new TimedService(time.broker, 0.02, 5);
    service.fails = job -> job.key % 10 == 9;
    service.start(consumer(true).concurrency(4).orderedBy(Message::key), Handler.BLOCKING);

    for (int key = 0; Time.now() < 40 * MINUTE; key++) {
      service.publish(key);
      Time.sleep(1);
    }

    assertThat(delay(99)).isLessThan(IN_TIME + 5);
  }

  /** After three busy minutes, no success may come between two failures of a new message. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void newDeadHost_inLightTraffic_doesNotLookLikeAnOutage(boolean inMemory) {
    World.wakeLate("floatvalve-consumers", RandomNight.LATE_TICKS);
    service = new TimedService(time.broker, 0.02, 1);
    service.fails = job -> job.key < 100;
    for (int i = 0; i < 2; i++) {
      service.start(
          consumer(inMemory).backOffOn(RejectedExecutionException.class), Handler.BLOCKING);
    }

    SplittableRandom random = new SplittableRandom(3);
    while (Time.now() < 150 * MINUTE) {
      service.publish(random.nextInt(1_000));
      Time.sleep((Time.now() < 3 * MINUTE ? 1 : MINUTE) * random.nextDouble(0.9, 1.1));
    }

    assertThat(delay(95, 60 * MINUTE)).isLessThan(IN_TIME);
  }

  @ParameterizedTest
  @CsvSource({"0.2,1,false", "0.2,1,true", "1,0.2,false", "1,0.2,true"})
  void dueRetries_getHalfOfTheHandlers_behindABacklog(
      double goodCall, double failingCall, boolean inMemory) {
    startWithDueRetries(goodCall, failingCall, inMemory);

    IntStream.range(0, 2_000).forEach(service::publish);

    assertThat(shareOfRetries()).isBetween(0.45, 0.55);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void dueRetries_getAllHandlers_withoutNewMessages(boolean inMemory) {
    startWithDueRetries(0.2, 1, inMemory);

    assertThat(shareOfRetries()).isGreaterThan(0.95);
  }

  private void startWithDueRetries(double goodCall, double failingCall, boolean inMemory) {
    service = new TimedService(time.broker, goodCall, failingCall);
    service.fails = job -> job.number < 40;
    service.start(consumer(inMemory).concurrency(4).retryDelays(Time.seconds(1)), Handler.BLOCKING);
    IntStream.range(0, 40).forEach(service::publish);
    Time.sleep(MINUTE);
  }

  /** Returns the share of the time of four handlers that goes to retries. */
  private double shareOfRetries() {
    Time.sleep(20);
    service.secondsInRetries = 0;
    Time.sleep(MINUTE);
    return service.secondsInRetries / (4 * MINUTE);
  }
}
