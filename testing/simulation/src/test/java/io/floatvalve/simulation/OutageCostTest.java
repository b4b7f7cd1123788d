package io.floatvalve.simulation;

import static io.floatvalve.simulation.TimedService.DEAD_LETTERS;
import static io.floatvalve.simulation.TimedService.QUEUE;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import io.floatvalve.simulation.TimedService.Handler;
import io.floatvalve.simulation.TimedService.Job;
import io.floatvalve.simulation.time.World;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What an outage in running traffic costs: calls, attempts, and the time until it has ended. */
final class OutageCostTest {
  private static final double MINUTE = 60;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final TimedService service = new TimedService(time.broker, 0.02, 0.001);
  private final SplittableRandom random = new SplittableRandom(1);

  private ConsumerBuilder<byte[]> consumer() {
    return time.broker.connect().consumer(QUEUE).backOffOn(RejectedExecutionException.class);
  }

  private void publish(int keys, double perSecond, double seconds) {
    for (double end = Time.now() + seconds; Time.now() < end; ) {
      service.publish(random.nextInt(keys));
      Time.sleep(1 / perSecond);
    }
  }

  /** An ordered consumer always keeps its retries in memory. */
  @Test
  void outageOfHalfTheKeys_makesNoDeadLetter_inAnOrderedConsumer() {
    service.start(withShortDelays().orderedBy(Message::key), Handler.BLOCKING);

    assertThatHalfTheKeysSurviveAnOutage();
  }

  @ParameterizedTest
  @CsvSource({"false", "true"})
  void outageOfHalfTheKeys_makesNoDeadLetter(boolean inMemory) {
    time.broker.rules(TimedService.rules(false, inMemory));
    service.start(withShortDelays(), Handler.BLOCKING);

    assertThatHalfTheKeysSurviveAnOutage();
  }

  @Tag("slow")
  @ParameterizedTest
  @CsvSource({"4,20,false", "4,20,true", "2,4,false", "2,4,true"})
  void outageOfAFewKeys_makesNoDeadLetter(int failing, int keys, boolean backlog) {
    service.fails = job -> job.key < failing && Time.now() > 5 && Time.now() < 65;
    service.start(withShortDelays().orderedBy(Message::key).concurrency(1), Handler.BLOCKING);

    publish(keys, backlog ? 2_000 : 20, backlog ? 1 : 70);

    assertThat(Time.within(3 * MINUTE, () -> time.broker.messages(QUEUE).isEmpty())).isTrue();
    assertThat(service.deadLetters().size()).isZero();
  }

  @Test
  void badMessagesOfSeveralKeys_becomeDeadLetters() {
    service.fails = job -> job.number == 100 || job.number == 160 || job.number == 220;
    service.start(
        withShortDelays().maxOutage(Time.seconds(5)).orderedBy(Message::key), Handler.BLOCKING);

    for (int i = 0; i < 800; i++) {
      service.publish(i % 7);
      Time.sleep(0.05);
    }

    assertThat(service.deadLetters()).extracting(job -> job.number).containsExactly(100, 160, 220);
  }

  private ConsumerBuilder<byte[]> withShortDelays() {
    return consumer()
        .deadLetter(DEAD_LETTERS)
        .maxOutage(Time.seconds(2 * MINUTE))
        .retryDelays(Time.seconds(1), Time.seconds(2), Time.seconds(4), Time.seconds(8));
  }

  private void assertThatHalfTheKeysSurviveAnOutage() {
    service.fails = job -> job.key < 10 && Time.now() > 5 && Time.now() < 50;

    publish(20, 20, 55);

    assertThat(Time.within(MINUTE, () -> time.broker.messages(QUEUE).isEmpty())).isTrue();
    assertThat(service.deadLetters().size()).isZero();
  }

  /**
   * All calls fail for five minutes. Each instance tests the service about 85 times, and messages
   * for dead hosts keep their own schedule beside that.
   */
  @Tag("slow")
  @ParameterizedTest
  @CsvSource({
    "0,1,1,false",
    "0,1,1,true",
    "0,1,2,false",
    "0,1,2,true",
    "0,600,1,false",
    "0,600,1,true",
    "0,600,2,false",
    "0,600,2,true",
    "10,1,1,false",
    "10,1,1,true",
    "10,1,2,false",
    "10,1,2,true",
    "10,600,1,false",
    "10,600,1,true",
    "10,600,2,false",
    "10,600,2,true"
  })
  void outage_getsFewCalls_usesNoAttempts_andEndsSoon(
      int deadPercent, int perMinute, int instances, boolean inMemory) {
    time.broker.rules(TimedService.rules(false, inMemory));
    for (int i = 0; i < instances; i++) {
      service.start(consumer(), Handler.BLOCKING);
    }
    Predicate<Job> hasDeadHost = job -> job.key < deadPercent;
    double rate = perMinute / MINUTE;
    service.fails = hasDeadHost;
    World.wakeLate("floatvalve-consumers", RandomNight.LATE_TICKS);
    publish(100, rate, Math.max(MINUTE, 60 / rate));
    World.wakeLate("floatvalve-consumers", Time.seconds(0));

    service.fails = job -> true;
    service.calls = 0;
    publish(100, rate, 5 * MINUTE);
    int calls = service.calls;
    AtomicInteger failures = new AtomicInteger();
    service.fails = job -> hasDeadHost.test(job) && failures.incrementAndGet() > 0;
    List<Job> good = service.jobs.stream().filter(hasDeadHost.negate()).toList();
    double repaired = Time.now();
    Thread traffic = Time.inBackground(() -> publish(100, rate, 2 * MINUTE));
    Time.within(10 * MINUTE, () -> good.stream().allMatch(job -> job.handled));
    double end = Time.now() - repaired;
    // Messages in memory are tried in turn. In light traffic, no success comes between those for
    // dead hosts, so each looks like the outage, and adds a pause of up to 5 s to the running one.
    int pauses = inMemory && perMinute == 1 ? 1 + failures.get() : 0;
    Time.within(3 * MINUTE, () -> !traffic.isAlive());

    assertThat(calls).isLessThan(95 * instances + (deadPercent > 0 ? 70 : 0));
    assertThat(good.stream().filter(job -> job.attempt > 1).count()).isZero();
    assertThat(end).isLessThan(Math.max(12, 5.0 * pauses));
  }
}
