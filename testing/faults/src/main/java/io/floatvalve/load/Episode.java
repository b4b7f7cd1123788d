package io.floatvalve.load;

import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Messaging;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * One part of a {@link FaultRun}, with its own settings. Publishes and handles messages while
 * faults happen. At the end, it closes the publishers and consumers, and checks the outcome of each
 * message. The seed decides the content of the messages, the behaviour of their handlers, and the
 * order of the faults.
 */
final class Episode {
  /** The number of normal messages for each message of the {@link HostileClient}. */
  private static final int NORMAL_PER_HOSTILE = 50;

  private static final int QUIET_MILLIS = 3_000; // longer than a retry takes
  private static final int STALLED_MILLIS = 60_000;
  private static final int MAX_FAILED_FAULTS = 10;
  private static final int PROGRESS_CHECKS = 150; // one each 100 ms, for 15 s
  private static final int HEALTHY_MILLIS = 20_000;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final TestBroker broker;
  private final EpisodeSettings settings;
  private final Random random;
  private final PrintStream out;
  private final MessageRecords records;
  private final MessagePlan plan;
  private final Publishing publishing;
  private final Map<Event.Type, AtomicInteger> events = new ConcurrentHashMap<>();
  private final List<String> violations = new ArrayList<>();
  private int faultCount;
  private volatile boolean stalled;

  /** The numbers of published messages, of faults, and of violated rules. */
  record Result(int messages, int faults, int violations) {}

  /**
   * Creates an episode.
   *
   * @param messages the maximum number of messages, without those of the {@link HostileClient}
   * @param time how long to publish, at a constant rate
   */
  Episode(
      TestBroker broker,
      EpisodeSettings settings,
      long seed,
      int messages,
      Duration time,
      PrintStream out) {
    this.broker = broker;
    this.settings = settings;
    this.random = new Random(seed);
    this.out = out;
    this.records = new MessageRecords(messages + messages / NORMAL_PER_HOSTILE, settings);
    this.plan = new MessagePlan(seed, messages, settings);
    this.publishing = new Publishing(settings, plan, records, messages, time, this::isStalled);
  }

  /**
   * Runs until every message was published and handled, or until no handler was called for a
   * minute.
   *
   * @param only the names of the faults to cause, or an empty list for all faults
   */
  Result run(List<String> only) throws Exception {
    broker.createQueues(settings);
    Handlers handlers = new Handlers(settings, plan, records);
    List<Fault> possible = new ArrayList<>(broker.faults(records, random));
    possible.add(new Fault("database down", false, handlers::causeOutage));
    List<Fault> faults = Fault.select(possible, only);
    Messaging messaging = broker.connect(this::countEvent);
    try (handlers;
        HostileClient hostile = broker.connectHostileClient();
        ProgressWatch watch = new ProgressWatch(messaging, records)) {
      handlers.start(messaging);
      publishing.start(messaging);
      publishing.startHostile(hostile);
      causeFaults(faults);
      if (!publishing.flush(TIMEOUT.multipliedBy(2))) {
        violations.add("flush() did not finish in time");
      }
      awaitHandlers();
      violations.addAll(watch.violations());
      checkHealth(messaging, watch);
    } finally {
      if (!messaging.close(TIMEOUT) && !hasForgotten()) {
        violations.add("close() did not finish in time");
      }
    }
    broker.readQueues(records);
    return report();
  }

  /** Returns whether a handler has intentionally left a message unacknowledged. */
  private boolean hasForgotten() {
    return records.isMarked(MessageRecords.Mark.FORGOTTEN);
  }

  private void countEvent(Event event) {
    events.computeIfAbsent(event.type(), type -> new AtomicInteger()).incrementAndGet();
    boolean reconnected = events.containsKey(Event.Type.CONNECTION_LOST);
    if (event.type() == Event.Type.CONNECTED && reconnected) {
      records.recordReconnect();
    }
  }

  private boolean isStalled() {
    stalled |= records.quietMillis() > STALLED_MILLIS;
    return stalled;
  }

  /** Causes one fault after another, in a random order, until publishing ends. */
  private void causeFaults(List<Fault> faults) throws Exception {
    Deque<Fault> next = new ArrayDeque<>();
    int failed = 0;
    while (true) {
      Duration pause = Duration.ofMillis(200 + random.nextInt(settings.maxPauseMillis()));
      boolean ended = publishing.await(pause);
      if (random.nextBoolean()) { // otherwise, the next fault can happen while clients reconnect
        awaitProgress();
      }
      if (ended || publishing.await(Duration.ofMillis(1))) {
        return;
      }
      if (next.isEmpty()) {
        List<Fault> shuffled = new ArrayList<>(faults);
        Collections.shuffle(shuffled, random);
        next.addAll(shuffled);
      }
      Fault fault = next.remove();
      int from = records.now();
      try {
        fault.action().run();
        faultCount++;
      } catch (Exception e) { // a busy broker may refuse a request
        out.println(fault.name() + " failed: " + e);
        if (++failed == MAX_FAILED_FAULTS) {
          throw e;
        }
      }
      var occurrence = new FaultHistory.Occurrence(fault, from, records.now());
      records.recordFault(occurrence);
      out.println("  " + occurrence + ": " + records.progress());
    }
  }

  /**
   * Waits up to 15 seconds until a message is handled. Otherwise, faults could follow each other so
   * fast that no message is ever handled.
   */
  private void awaitProgress() throws InterruptedException {
    int finished = records.finishedCount();
    for (int i = 0; i < PROGRESS_CHECKS && records.finishedCount() == finished; i++) {
      if (publishing.await(Duration.ofMillis(100))) {
        return;
      }
    }
  }

  /**
   * Waits until all messages are finished and no handler was called for some seconds. Gives up if
   * messages remain, but no handler was called for a minute.
   */
  private void awaitHandlers() throws InterruptedException {
    while (records.quietMillis() < QUIET_MILLIS || (!records.isComplete() && !isStalled())) {
      Thread.sleep(200);
    }
  }

  private void checkHealth(Messaging messaging, ProgressWatch watch) throws InterruptedException {
    if (stalled) {
      violations.add("no handler was called for a minute: " + messaging.explain());
      return;
    }
    if (hasForgotten()) {
      return;
    }
    for (Health.Finding each : watch.awaitHealthy(HEALTHY_MILLIS)) {
      violations.add("health() still reports a problem after all messages were handled: " + each);
    }
  }

  private Result report() {
    out.println("  events: " + new TreeMap<>(events));
    int violatedRules = new MessageRules(records, settings, plan).check().print(out);
    violations.forEach(each -> out.println("VIOLATION: " + each));
    return new Result(records.publishedCount(), faultCount, violations.size() + violatedRules);
  }
}
