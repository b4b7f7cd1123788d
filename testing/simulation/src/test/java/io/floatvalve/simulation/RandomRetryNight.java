package io.floatvalve.simulation;

import static io.floatvalve.simulation.RandomNight.LATE_TICKS;
import static io.floatvalve.simulation.RandomNight.MINUTE;
import static io.floatvalve.simulation.RandomNight.MISTAKEN_OUTAGE;
import static io.floatvalve.simulation.RandomNight.NIGHT;
import static io.floatvalve.simulation.TimedService.BATCH_SIZE;
import static io.floatvalve.simulation.TimedService.DEAD_LETTERS;
import static io.floatvalve.simulation.TimedService.QUEUE;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.TimedService.Handler;
import io.floatvalve.simulation.TimedService.Job;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;

/**
 * A night in which the calls for a share of the keys fail, and calls take from 1 ms to a minute.
 *
 * <p>The first attempts alone need less than half of the handlers. So the good messages must make
 * {@link Progress}: they start within 5 s plus one failing call, apart from the wait that the
 * {@link FirstAttempts} cause themselves. None of them may become a dead letter.
 *
 * <p>Three seeds of nine draw such a night. Its bad messages become dead letters, their retries
 * pile up, or some keys have an outage.
 */
final class RandomRetryNight extends RandomSetUp {
  enum Trouble {
    /** The messages of some keys fail at every attempt, and become dead letters. */
    BAD_MESSAGES,
    /** The same without {@code deadLetter}, so their retries pile up. */
    PILE_OF_RETRIES,
    /** The database of some keys is down for longer than the attempts of a message would last. */
    PARTIAL_OUTAGE
  }

  private static final double[] DEFAULT_DELAYS = {1, 10, 60, 300};
  private static final double[] SHORT_DELAYS = {1, 2, 4, 8};
  private static final double MAX_RATE = 50;
  private static final int BUSY_MESSAGES = 1_000;

  private final Trouble trouble;
  private final boolean outage;
  private final double goodCall = note("good calls in s", drawGoodCall());
  private final double failingCall = note("failing calls in s", drawFailingCall());
  private final Handler handler = note("handler", oneOf(Handler.values()));
  private final int handlers = note("concurrency", oneOf(1, 2, 4, 4, 16, 16, 16));
  private final boolean bursty = draw("bursts", 3);
  private final boolean ordered;
  private final boolean backsOff;
  private final int keys;
  private final int failingKeys;
  private final double busyRate;
  private final int rateLimit;
  private final double[] retryDelays;
  private final double troubleStart;
  private final double troubleEnd;

  private final TimedService service = new TimedService(broker, goodCall, failingCall);
  private final Progress progress = new Progress();
  private final FirstAttempts firstAttempts;
  private final List<Instance> instances = new ArrayList<>();
  private final Map<Integer, Integer> lastHandled = new HashMap<>();

  RandomRetryNight(long seed, Trouble trouble) {
    super(seed);
    this.trouble = note("trouble", trouble);
    outage = trouble == Trouble.PARTIAL_OUTAGE;
    ordered = note("orderedBy", random.nextInt(4) < (outage ? 3 : 1));
    backsOff = outage || (trouble == Trouble.BAD_MESSAGES ? draw("backOffOn", 2) : pileBacksOff());
    keys = outage ? note("keys", oneOf(20, 20, 1_000)) : 1_000;
    failingKeys = keys * note("failing keys in %", outage ? oneOf(30, 50) : oneOf(5, 10)) / 100;
    busyRate = drawBusyRate();
    note("messages per second", "%.3f".formatted(busyRate));
    rateLimit = draw("rate limit", 4) ? (int) Math.ceil(2.5 * busyRate) : 0;
    // A shorter outage keeps a night with heavy traffic quick.
    retryDelays = outage && busyRate >= 4 ? SHORT_DELAYS : DEFAULT_DELAYS;
    troubleStart = outage ? note("outage at s", random.nextInt((int) NIGHT / 2)) : 0;
    troubleEnd = outage ? troubleStart + 3 * sum(retryDelays) + 10 * failingCall : NIGHT;
    firstAttempts = new FirstAttempts(handlers, ordered, rateLimit);
  }

  private boolean pileBacksOff() {
    return note("backOffOn", seed % 2 == 0);
  }

  private double drawGoodCall() {
    return oneOf(0.001, 0.02, 0.02, 0.2, 0.2, 3.0, 10.0, 60.0);
  }

  private double drawFailingCall() {
    return oneOf(0.001, 0.2, 2.0, 2.0, 5.0, 5.0, 20.0, 60.0);
  }

  /**
   * Lets the first attempts need up to 45 % of the handlers of one instance. An outage is left out,
   * because no progress is required in it.
   */
  private double drawBusyRate() {
    double share = outage ? 0 : failingKeys / (double) keys;
    double mean = share * firstAttempt(true) + (1 - share) * firstAttempt(false);
    return Math.min(MAX_RATE, oneOf(0.3, 0.4, 0.45) * handlers / mean);
  }

  /** After a failed batch, the same handler calls the service for each message alone. */
  private double firstAttempt(boolean fails) {
    if (!fails) {
      return goodCall;
    }
    return handler == Handler.BATCH ? 2 * failingCall + (BATCH_SIZE - 1) * goodCall : failingCall;
  }

  private double longestFailingCall() {
    return handler == Handler.BATCH
        ? failingCall + BATCH_SIZE * Math.max(failingCall, goodCall)
        : failingCall;
  }

  private static double sum(double[] delays) {
    return Arrays.stream(delays).sum();
  }

  @Override
  String searchOption() {
    return "--night ";
  }

  @Override
  Duration timeLimit() {
    return Time.seconds(3 * NIGHT);
  }

  @Override
  double chanceOfDelays() {
    return 0;
  }

  @Override
  void play() {
    broker.rules(TimedService.rules(ordered, ordered || draw("retries in memory", 2)));
    service.fails = job -> job.key < failingKeys && Time.now() >= troubleStart && !isRepaired();
    service.onStart = job -> progress.served(job.number);
    service.onSuccess = this::checkOrder;
    for (int i = note("instances", oneOf(1, 1, 2)); i > 0; i--) {
      startInstance();
    }
    publishAllNight();

    World.wakeLate("floatvalve-consumers", LATE_TICKS);
    double work = broker.messages(QUEUE).size() * Math.max(goodCall / handlers, 1 / MAX_RATE);
    boolean allHandled =
        Time.within(
            Math.min(NIGHT, 20 * MINUTE + 2 * work), () -> broker.messages(QUEUE).isEmpty());
    checkDeadLetters();
    progress.violation().ifPresent(text -> require(false, text));
    judged = !progress.isEmpty();
    require(allHandled, "all messages are handled after the repair");
    new Diagnosis(instances, this).requireEnd();
  }

  /** The last good messages must start in time while the trouble still lasts. */
  private boolean isRepaired() {
    return Time.now() > troubleEnd + (outage ? 0 : 10 + longestFailingCall());
  }

  private void publishAllNight() {
    while (Time.now() < NIGHT) {
      double rate = isBusy(Time.now()) ? busyRate : Math.min(busyRate, 1 / MINUTE);
      World.wakeLate("floatvalve-consumers", rate < 5 ? LATE_TICKS : Duration.ZERO);
      int messages = bursty ? (int) Math.ceil(10 * rate) : 1;
      for (int i = 0; i < messages; i++) {
        publish(random.nextInt(keys));
      }
      Time.sleep(messages / rate * random.nextDouble(0.9, 1.1));
    }
  }

  /** Each message costs real time, so the traffic is light for most of the night. */
  private boolean isBusy(double time) {
    double length = BUSY_MESSAGES / busyRate;
    return outage
        ? time > troubleStart - MINUTE - length / 10 && time < troubleEnd + length / 10
        : time < length || time > NIGHT - Math.max(2 * MINUTE, length);
  }

  private void publish(int key) {
    Job job = service.publish(key);
    double wait = firstAttempts.add(key, firstAttempt(isBad(job)), Time.now());
    if (!isBad(job) && Time.now() > MINUTE && !isDelayedByTheOutage(Time.now() + wait)) {
      progress.expect(job.number, wait + longestFailingCall() + delayByMistake());
    }
  }

  private boolean isBad(Job job) {
    return !outage && job.key < failingKeys;
  }

  // --- the limits that docs/outages.md names ---

  /** The backlog of the outage takes at most as long again. */
  private boolean isDelayedByTheOutage(double start) {
    double recovery = troubleEnd - troubleStart + 10 * MINUTE;
    return outage && start > troubleStart - MINUTE && Time.now() < troubleEnd + recovery;
  }

  /** Failures look like an outage in batches, at the end of a burst, and beside long calls. */
  private double delayByMistake() {
    boolean misleading = handler == Handler.BATCH || bursty || goodCall > 1;
    return backsOff && !outage && misleading ? MISTAKEN_OUTAGE : 0;
  }

  private void checkDeadLetters() {
    long good = service.deadLetters().stream().filter(job -> !isBad(job)).count();
    require(good == 0, "no good message becomes a dead letter, but " + good + " have");
  }

  private void checkOrder(Job job) {
    Integer before = lastHandled.put(job.key, job.number);
    require(
        !ordered || before == null || before < job.number,
        "message " + job.number + " is handled before message " + before);
  }

  // --- the application ---

  private void startInstance() {
    Instance instance = broker.connect();
    instances.add(instance);
    ConsumerBuilder<byte[]> builder = instance.consumer(QUEUE).concurrency(handlers);
    builder.retryDelays(
        Arrays.stream(retryDelays).mapToObj(Time::seconds).toArray(Duration[]::new));
    if (ordered) {
      builder.orderedBy(Message::key);
    }
    if (backsOff) {
      builder.backOffOn(RejectedExecutionException.class);
      drawMaxOutage(builder, ordered, outage ? troubleEnd - troubleStart : 0);
    }
    if (trouble != Trouble.PILE_OF_RETRIES) {
      builder.deadLetter(DEAD_LETTERS);
    }
    if (rateLimit > 0) {
      builder.rateLimit(RateLimit.messagesPerSecond(rateLimit));
    }
    service.start(builder, handler);
  }
}
