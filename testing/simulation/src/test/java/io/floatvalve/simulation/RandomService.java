package io.floatvalve.simulation;

import static io.floatvalve.simulation.broker.QueueRules.NO_LIMIT;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PullConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.broker.QueueRules;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;

/**
 * A healthy consumer, whose calls take from 1 ms to 20 minutes, must have no false finding. Then
 * something breaks, which must be found and stay reported.
 */
final class RandomService extends RandomSetUp {
  private static final double DAY = 24 * 3_600;
  private static final double QUICK = 3;
  private static final int PAYLOAD = 1_000;

  /** Each message costs real time, so this limits the rate. */
  private static final int MAX_MESSAGES = 1_500;

  /** The rules look back for up to three seconds. */
  private static final double RECENT = 4;

  private enum Trouble {
    HUNG_CALL,
    FAILING_HANDLER,
    OVERLOADED_KEY
  }

  private enum Handler {
    BLOCKING,
    NON_BLOCKING,
    BATCH,
    PULL
  }

  private enum Traffic {
    STEADY,
    BURSTY,
    RARE
  }

  private final Handler handler = note("handler", oneOf(Handler.values()));
  private final double longest =
      note("longest call", oneOf(0.001, 0.02, 0.2, 1.0, 3.0, 5.0, 10.0, 35.0, 120.0, 1_200.0));
  private final Jobs.Spread spread = note("calls", oneOf(Jobs.Spread.values()));
  private final Traffic traffic = note("traffic", oneOf(Traffic.values()));
  private final int concurrency = note("concurrency", oneOf(1, 4, 16, 16, 64));
  private final int keys = note("keys", oneOf(0, 0, 0, 1, 3, 100, 100));
  private final int batchSize = handler == Handler.BATCH ? note("batch", oneOf(10, 100)) : 1;
  private final double maxWait = batchSize > 1 ? note("maxWait", oneOf(0.1, 5.0, 90.0)) : 0;
  private final int rateLimit = draw("rateLimit", 4) ? note("of", oneOf(1, 2, 10, 100)) : 0;
  private final int prefetch = note("prefetch", oneOf(0, 0, 0, 2 * batchSize * concurrency + 20));
  private final boolean littleMemory = batchSize > 1 && draw("memory for one batch", 4);
  private final Trouble trouble = note("trouble", drawTrouble());

  private final double healthySeconds = Math.max(300, 10 * longest);
  private final Jobs jobs = new Jobs(random.split(), longest, spread, this::recordBacklog);
  private int published;
  private double lastBacklog = -DAY;
  private double lastBusy = -DAY;
  private double lastQueue = -DAY;
  private boolean healthy = true;
  private boolean closed;

  private RandomService(long seed) {
    super(seed);
  }

  /** Every fifth seed draws a publisher instead. */
  static RandomSetUp ofSeed(long seed) {
    return seed % 5 == 0 ? new RandomHealthyPublisher(seed) : new RandomService(seed);
  }

  /** A batch takes many messages of one key, and a pull consumer has no handlers to be idle. */
  private Trouble drawTrouble() {
    boolean canIdle =
        keys > 1 && concurrency > 1 && handler != Handler.BATCH && handler != Handler.PULL;
    return canIdle && rateLimit == 0 && longest >= 0.2 && random.nextInt(3) > 0
        ? Trouble.OVERLOADED_KEY
        : oneOf(Trouble.HUNG_CALL, Trouble.FAILING_HANDLER);
  }

  @Override
  String searchOption() {
    return "--healthy ";
  }

  @Override
  Duration timeLimit() {
    return Time.seconds(2 * DAY);
  }

  @Override
  double chanceOfDelays() {
    return oneOf(0.0, 0.005);
  }

  @Override
  void play() {
    // Whoever has long jobs must raise the consumer timeout.
    broker.rules(new QueueRules(2 * DAY, NO_LIMIT, keys > 0, keys == 0));
    World.wakeLate("floatvalve-consumers", longest > 10 ? RandomNight.LATE_TICKS : Duration.ZERO);
    HealthWatch health = new HealthWatch(this, this::isTrue);
    health.instance.network.setRoundTrip(note("round trip", oneOf(0.000_4, 0.000_4, 0.1)));
    try (jobs) {
      start(configure(health.instance.consumer("q")));
      Time.inBackground(this::publishWhileHealthy);
      health.checkUntil(healthySeconds);
      healthy = false;
      awaitAllHandled();
      switch (trouble) {
        case HUNG_CALL -> hangACall(health);
        case FAILING_HANDLER -> failAllCalls(health);
        case OVERLOADED_KEY -> overloadAKey(health);
      }
      closed = true;
      health.instance.close(Duration.ZERO);
    }
    Time.sleep(longest);
  }

  // --- the healthy time ---

  private void publishWhileHealthy() {
    int lanes = keys == 0 ? concurrency : Math.min(concurrency, keys);
    // Under a rate limit, a batch whose maxWait has passed gets only a few messages.
    double capacity = lanes * (rateLimit > 0 ? 1 : Math.max(1, batchSize / 2)) / longest;
    double rate = Math.min(oneOf(0.2, 0.7) * capacity, MAX_MESSAGES / healthySeconds);
    rate = rateLimit == 0 ? rate : Math.min(rate, 0.7 * rateLimit);
    rate = traffic == Traffic.RARE ? Math.min(rate, 1 / Math.max(45, 2 * longest)) : rate;
    int burst = traffic == Traffic.BURSTY ? (int) Math.ceil(rate * healthySeconds / 4) : 1;
    while (healthy) {
      publish(burst);
      double next = Time.now() + burst / rate * random.nextDouble(0.2, 1.8);
      while (healthy && Time.now() < next) {
        Time.sleep(Math.min(30, next - Time.now()));
      }
    }
  }

  private void publish(int messages) {
    for (int i = 0; i < messages; i++) {
      publish("k" + random.nextInt(Math.max(1, keys)));
    }
  }

  private void publish(String key) {
    published++;
    broker.store("q", Message.builder(new byte[PAYLOAD]).key(key).build());
  }

  /** The messages of a batch that is not full yet are no backlog. */
  private void recordBacklog() {
    int waiting = published - jobs.startedMessages;
    boolean busy = jobs.running >= 0.9 * (keys == 1 ? 1 : concurrency);
    lastBusy = busy && waiting > 0 ? Time.now() : lastBusy;
    lastQueue = keys > 0 && waiting >= 10 && jobs.running > 0 ? Time.now() : lastQueue;
    // The messages in handlers count towards memoryLimit, so the next batch cannot fill.
    boolean held = littleMemory && waiting > 0 && jobs.running > 0;
    lastBacklog = held || (busy && waiting > 0) ? Time.now() : lastBacklog;
  }

  private boolean isTrue(String code) {
    recordBacklog();
    return switch (code) {
      case "handlers-busy" -> isRecent(lastBusy);
      case "handlers-idle" -> isRecent(lastQueue) || (littleMemory && isRecent(lastBacklog));
      case "memory-limit" -> littleMemory && isRecent(lastBacklog);
      case "rate-limit-near" -> rateLimit > 0;
      default -> jobs.mayLookHung();
    };
  }

  private static boolean isRecent(double time) {
    return Time.now() - time < RECENT;
  }

  private void awaitAllHandled() {
    require(Time.within(DAY / 2, () -> broker.messages("q").isEmpty()), "all messages are handled");
  }

  // --- the trouble ---

  private void hangACall(HealthWatch health) {
    if (longest <= QUICK && draw("an earlier hang", 2)) {
      hangForTenMinutes();
    }
    jobs.callsToHang = 1;
    publish(1);
    require(Time.within(maxWait + 10, jobs::hasHungCall), "the call starts");
    boolean hasThread = handler == Handler.BLOCKING || handler == Handler.BATCH;
    health.requireLasting(
        hasThread ? "handler-slow" : "not-acknowledged", Math.max(40, 10 * longest + 10), 100);
  }

  /** After several hung calls, it takes a hundred calls until the quick ones are usual again. */
  private void hangForTenMinutes() {
    jobs.callsToHang = note("of calls:", oneOf(1, concurrency));
    int calls = jobs.callsToHang == 1 ? 10 : 100;
    publish(jobs.callsToHang);
    Time.sleep(600);
    jobs.endHungCalls();
    awaitAllHandled();
    for (int end = jobs.finished + calls; jobs.finished < end; awaitAllHandled()) {
      publish(1);
    }
  }

  private void failAllCalls(HealthWatch health) {
    jobs.fails = delivery -> true;
    publish(1);
    double round = longest + maxWait + 10;
    health.requireLasting("handlers-failing", 3 * round + 30, 3 * round + 100);
  }

  private void overloadAKey(HealthWatch health) {
    int before = jobs.startedMessages;
    jobs.fails = delivery -> (jobs.startedMessages - before) % 20 == 0;
    for (int i = 0; i < 2_000; i++) {
      publish("k0");
    }
    health.requireLasting("handlers-idle", 15, 60);
  }

  // --- the application ---

  private ConsumerBuilder<byte[]> configure(ConsumerBuilder<byte[]> builder) {
    if (keys == 1 && batchSize == 1) {
      builder.ordered();
    } else if (keys > 0) {
      builder.orderedBy(Message::key);
    }
    if (handler != Handler.PULL && keys != 1) {
      builder.concurrency(concurrency);
    }
    if (rateLimit > 0) {
      builder.rateLimit(RateLimit.messagesPerSecond(rateLimit));
    }
    if (littleMemory) {
      builder.memoryLimit(11L * batchSize * PAYLOAD / 10);
    }
    return prefetch == 0 ? builder : builder.prefetch(prefetch);
  }

  private void start(ConsumerBuilder<byte[]> builder) {
    switch (handler) {
      case BLOCKING -> builder.start(each -> jobs.call(List.of(each)).join());
      case NON_BLOCKING -> builder.startNonBlocking(each -> jobs.call(List.of(each)));
      case BATCH ->
          builder.startBatch(batchSize, Time.seconds(maxWait), all -> jobs.call(all).join());
      case PULL -> {
        PullConsumer<byte[]> source = builder.pull();
        for (int i = 0; i < Math.min(concurrency, 16); i++) {
          Time.inBackground(() -> poll(source));
        }
      }
    }
  }

  private void poll(PullConsumer<?> source) {
    try {
      while (!closed) {
        Delivery<?> delivery = source.poll(Time.seconds(600));
        if (delivery != null) {
          handle(delivery);
        }
      }
    } catch (InterruptedException | MessagingException e) {
      require(closed, "poll() works until close(), but has thrown " + e);
    }
  }

  private void handle(Delivery<?> delivery) {
    try {
      jobs.call(List.of(delivery)).join();
      delivery.ack();
    } catch (CompletionException e) {
      delivery.retry();
    }
  }
}
