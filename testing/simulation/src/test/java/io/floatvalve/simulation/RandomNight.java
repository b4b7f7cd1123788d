package io.floatvalve.simulation;

import static io.floatvalve.simulation.broker.QueueRules.DEFAULT_LIMIT;
import static io.floatvalve.simulation.broker.QueueRules.DEFAULT_TIMEOUT;
import static io.floatvalve.simulation.broker.QueueRules.NO_LIMIT;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessagingException;
import io.floatvalve.PullConsumer;
import io.floatvalve.simulation.Customers.Trouble;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.QueueRules;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;

/**
 * Something stays broken for a few {@link Customers} for twelve hours. The others must make {@link
 * Progress} until a limit of the manual is due, and the {@link Diagnosis} must name the cause.
 * After the repair, all messages must be handled.
 *
 * <p>Each message costs real time, so the traffic is light, except in the first and the last
 * minutes, and around the first two consumer timeouts.
 *
 * <p>What stays broken is a message, a key, a call or up to 30 % of the hosts. 95 % of the good
 * messages must be handled within 5 s. Every tenth night is healthy, and must have no finding.
 */
final class RandomNight extends RandomSetUp {
  static final double MINUTE = 60;
  static final double NIGHT = 12 * 60 * MINUTE;
  private static final double LONGEST_PAUSE = 5; // of a consumer that assumes an outage
  static final double MISTAKEN_OUTAGE = 10 * MINUTE;
  private static final int HANDLERS = 16;
  private static final int BATCH_SIZE = 5;

  /** Saves most ticks of the quiet hours, and is too short to count as a pause of the process. */
  static final Duration LATE_TICKS = Duration.ofMillis(240);

  private enum Handler {
    BLOCKING,
    NON_BLOCKING,
    BATCH,
    PULL
  }

  private final Trouble trouble = note("trouble", drawTrouble());
  private final Handler handler = note("handler", drawHandler());
  private final boolean ordered = draw("orderedBy", 2);
  private final int prefetch = note("prefetch", oneOf(0, 0, 0, 250, 2_000));
  private final boolean bursty = draw("bursts", 3);
  private final QueueRules rules =
      new QueueRules(
          DEFAULT_TIMEOUT,
          draw("delivery limit", 2) ? DEFAULT_LIMIT : NO_LIMIT,
          ordered,
          !ordered && !draw("retries in memory", 3));
  private final int deadPercent =
      trouble.affectsHosts() ? note("dead hosts in %", drawDeadPercent()) : 0;
  private final Customers customers = new Customers(trouble, deadPercent, ordered, this);

  private final List<Instance> instances = new ArrayList<>();
  private final List<MessageConsumer> consumers = new ArrayList<>();
  private final Diagnosis diagnosis = new Diagnosis(instances, this);
  private int cuts;
  private int lostChannels;
  private double takeoverEnd;
  private String limit; // the limit of the manual that is due, or null
  private boolean closed;

  private RandomNight(long seed) {
    super(seed);
  }

  /** Three seeds of nine draw a {@link RandomRetryNight}, unless their night is a healthy one. */
  static RandomSetUp ofSeed(long seed) {
    RandomRetryNight.Trouble[] troubles = RandomRetryNight.Trouble.values();
    int index = (int) (seed % 9) - (9 - troubles.length);
    return index < 0 || seed % 10 == 0
        ? new RandomNight(seed)
        : new RandomRetryNight(seed, troubles[index]);
  }

  /** Every tenth night is healthy. */
  private Trouble drawTrouble() {
    Trouble drawn = oneOf(Trouble.allButNone());
    return seed % 10 == 0 ? Trouble.NONE : drawn;
  }

  /** {@code pull()} has no {@code backOffOn}. */
  private Handler drawHandler() {
    Handler drawn = oneOf(Handler.values());
    return drawn == Handler.PULL && trouble.affectsHosts() ? Handler.BLOCKING : drawn;
  }

  /** With 30 %, most batches would fail, and the manual promises no progress. */
  private int drawDeadPercent() {
    return oneOf(1, 5, 10, 10, handler == Handler.BATCH ? 10 : 30);
  }

  @Override
  String searchOption() {
    return "--night ";
  }

  @Override
  Duration timeLimit() {
    return Time.seconds(NIGHT).plusHours(2);
  }

  @Override
  double chanceOfDelays() {
    return 0;
  }

  @Override
  void play() {
    broker.rules(rules);
    for (int i = note("instances", oneOf(1, 2)); i > 0; i--) {
      startInstance();
    }
    publishAllNight();
    customers.progress.violation().ifPresent(text -> require(false, text));
    judged = !customers.progress.isEmpty();
    require(
        broker.mostDeliveriesAtATimeout() <= rules.deliveryLimit(),
        "the consumer pauses before the delivery limit");

    customers.repair();
    consumers.forEach(MessageConsumer::resume);
    require(
        Time.within(10 * MINUTE, () -> customers.areAllHandled() && broker.messages("q").isEmpty()),
        "all messages are handled after the repair");
    diagnosis.requireEnd();
    closed = true;
  }

  private void publishAllNight() {
    double cut = random.nextBoolean() ? random.nextDouble(NIGHT) : NIGHT;
    while (Time.now() < NIGHT) {
      if (Time.now() > cut && cuts == 0) {
        cuts++;
        instances.get(0).network.cut(happens("cut", 1));
      }
      double rate = rate(Time.now());
      World.wakeLate("floatvalve-consumers", rate < 1 ? LATE_TICKS : Duration.ZERO);
      int messages = bursty ? (int) Math.ceil(10 * rate) : 1;
      for (int i = 0; i < messages; i++) {
        broker.store("q", customers.nextMessage(allowedDelay()));
      }
      Time.sleep(messages / rate * random.nextDouble(0.9, 1.1));
      checkFindings();
    }
    Time.sleep(10 + allowedDelay().orElse(MISTAKEN_OUTAGE));
  }

  private void checkFindings() {
    if (!diagnosis.isDue(cuts + broker.consumerTimeouts())) {
      return;
    }
    switch (trouble) {
      case NONE -> diagnosis.requireNone();
      case BAD_MESSAGE, BAD_KEY -> {
        if (ordered && !isDeliveryLimitNear()) {
          diagnosis.require("waiting-for-retry", "");
          diagnosis.requireKey("c0");
        }
      }
      case HUNG_CALL, HANGING_MESSAGE -> {
        // A pull consumer knows nothing of a call once its message is redelivered.
        if (handler != Handler.PULL) {
          diagnosis.require(
              handler == Handler.NON_BLOCKING ? "not-acknowledged" : "handler-slow", "");
        }
      }
      case REFUSING_HOSTS, SILENT_HOSTS -> {}
    }
  }

  /** Returns the messages per second. Without an order, each bad one is retried all night. */
  private double rate(double time) {
    boolean busy =
        time < 3 * MINUTE
            || Math.abs(time - DEFAULT_TIMEOUT) < MINUTE
            || Math.abs(time - 2 * DEFAULT_TIMEOUT) < MINUTE;
    double share = trouble.affectsHosts() && !ordered ? 0.2 : 1;
    return time > NIGHT - 3 * MINUTE ? 25 : busy ? 5 * share : 1 / MINUTE;
  }

  // --- the limits that docs/limits.md and docs/outages.md name ---

  private OptionalDouble allowedDelay() {
    return isLimitDue()
            || customers.handlersInFailingCalls() > HANDLERS / 2.0
            || Time.now() < MINUTE
        ? OptionalDouble.empty()
        : OptionalDouble.of(trouble.affectsHosts() ? delayByMistake() + delayByTakeover() : 0);
  }

  /** Many failed calls look like an outage, and so do those at the end of a burst. */
  private double delayByMistake() {
    return deadPercent > 10 || handler == Handler.BATCH || bursty ? MISTAKEN_OUTAGE : 0;
  }

  /** Another instance must try each failing message, and may pause after each. */
  private double delayByTakeover() {
    int lost = cuts + broker.consumerTimeouts();
    if (lost > lostChannels && instances.size() > 1) {
      boolean looksAhead = ordered && rules.deliveryLimit() == NO_LIMIT;
      double pauses = looksAhead ? 0 : customers.failingMessages() * LONGEST_PAUSE;
      takeoverEnd =
          Time.now() + Customers.LONGEST_DELAY + 2 * customers.secondsOfFailingCalls() + pauses;
    }
    lostChannels = lost;
    return Math.max(0, takeoverEnd - Time.now());
  }

  private boolean isLimitDue() {
    if (limit == null) {
      limit = dueLimit();
      if (limit != null) {
        happens(limit);
      }
    }
    return limit != null;
  }

  /** The traffic is too light for the blocked messages to fill {@code memoryLimit}. */
  private String dueLimit() {
    if (ordered && prefetch > 0 && customers.blockedMessages() >= prefetch) {
      return "blocked messages fill the prefetch";
    }
    if (staysUnacknowledged() && isDeliveryLimitNear()) {
      return "the delivery limit is near";
    }
    return null;
  }

  /** A message that moves between active instances can meet the timeouts of each. */
  private boolean isDeliveryLimitNear() {
    int active = ordered ? 1 : instances.size();
    return Time.now() > (rules.nearLimit() - cuts) * DEFAULT_TIMEOUT / active
        && broker.mostDeliveriesAtATimeout() >= rules.nearLimit();
  }

  private boolean staysUnacknowledged() {
    return switch (trouble) {
      case NONE -> false;
      case HUNG_CALL -> ordered;
      case HANGING_MESSAGE -> true;
      default -> !rules.retryQueue();
    };
  }

  // --- the application ---

  private void startInstance() {
    Instance instance = broker.connect();
    instances.add(instance);
    ConsumerBuilder<byte[]> builder = instance.consumer("q");
    if (ordered) {
      builder.orderedBy(Message::key);
    }
    if (prefetch > 0) {
      builder.prefetch(prefetch);
    }
    if (trouble.affectsHosts()) {
      builder.backOffOn(RejectedExecutionException.class);
    }
    consumers.add(start(builder));
  }

  private MessageConsumer start(ConsumerBuilder<byte[]> builder) {
    return switch (handler) {
      case BLOCKING -> builder.start(each -> customers.call(List.of(each)));
      case NON_BLOCKING -> builder.startNonBlocking(this::callAsync);
      case BATCH -> builder.startBatch(BATCH_SIZE, Time.seconds(0.1), customers::call);
      case PULL -> {
        PullConsumer<byte[]> source = builder.pull();
        Time.inBackground(() -> poll(source));
        yield source;
      }
    };
  }

  private CompletableFuture<?> callAsync(Delivery<?> delivery) {
    return customers.callAsync(List.of(delivery));
  }

  private void poll(PullConsumer<?> source) {
    try {
      while (!closed) {
        Delivery<?> delivery = source.poll(Time.seconds(30));
        if (delivery != null) {
          var unused =
              callAsync(delivery)
                  .handle((result, failure) -> failure == null ? delivery.ack() : delivery.retry());
        }
      }
    } catch (InterruptedException | MessagingException e) {
      require(closed, "poll() works until close(), but has thrown " + e);
    }
  }
}
