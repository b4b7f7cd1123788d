package io.floatvalve.faults.load;

import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.faults.ledger.Ledger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Random;

/**
 * Publishes and handles messages while faults happen. At the end, it closes the publishers and
 * consumers, and checks the outcome of each message. The seed decides the content of the messages,
 * the behaviour of their handlers, and the order of the faults.
 */
final class LoadEpisode {
  /** The number of normal messages for each message of the {@link HostileClient}. */
  private static final int NORMAL_PER_HOSTILE = 50;

  private static final int QUIET_MILLIS = 3_000; // longer than a retry takes
  private static final int STALLED_MILLIS = 60_000;
  private static final int MAX_FAILED_FAULTS = 10;
  private static final int PROGRESS_CHECKS = 150; // one each 100 ms, for 15 s
  private static final int HEALTHY_MILLIS = 20_000;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final LoadSetup setup;
  private final EpisodeSettings settings;
  private final Random random;
  private final Load load;
  private final Ledger ledger;
  private final Timeline timeline;
  private final MessagePlan plan;
  private final Publishing publishing;
  private volatile boolean stalled;

  LoadEpisode(LoadSetup setup, EpisodeSettings settings, long seed, Load load, Ledger ledger) {
    this.setup = setup;
    this.settings = settings;
    this.random = new Random(seed);
    this.load = load;
    this.ledger = ledger;
    int messages = load.messages();
    this.timeline =
        new Timeline(messages + messages / NORMAL_PER_HOSTILE, settings, ledger, System::nanoTime);
    this.plan = new MessagePlan(seed, messages, settings);
    this.publishing =
        new Publishing(settings, plan, timeline, messages, load.time(), this::isStalled);
  }

  /**
   * Runs until every message was published and handled, or until no handler was called for a
   * minute.
   */
  void run() throws Exception {
    setup.createQueues(settings);
    Handlers handlers = new Handlers(settings, plan, timeline);
    List<Fault> possible = new ArrayList<>(setup.faults(timeline, random));
    possible.add(new Fault("database down", false, handlers::causeOutage));
    List<Fault> faults = Fault.select(possible, load.faults());
    Messaging messaging = setup.connect(this::countEvent);
    try (handlers;
        HostileClient hostile = setup.connectHostileClient();
        ProgressWatch watch = new ProgressWatch(messaging, timeline)) {
      handlers.start(messaging);
      publishing.start(messaging);
      publishing.startHostile(hostile);
      causeFaults(faults);
      if (!publishing.flush(TIMEOUT.multipliedBy(2))) {
        ledger.violation("flush() did not finish in time");
      }
      awaitHandlers();
      checkHealth(messaging, watch);
    } finally {
      if (!messaging.close(TIMEOUT) && !hasForgotten()) {
        ledger.violation("close() did not finish in time");
      }
    }
    setup.readQueues(timeline);
    new MessageRules(timeline, settings, plan).check();
  }

  /** Returns whether a handler has intentionally left a message unacknowledged. */
  private boolean hasForgotten() {
    return timeline.isMarked(Timeline.Mark.FORGOTTEN);
  }

  private void countEvent(Event event) {
    ledger.count("event " + event.type());
    boolean reconnected = ledger.total("event " + Event.Type.CONNECTION_LOST) > 0;
    if (event.type() == Event.Type.CONNECTED && reconnected) {
      timeline.recordReconnect();
    }
  }

  private boolean isStalled() {
    stalled |= timeline.quietMillis() > STALLED_MILLIS;
    return stalled;
  }

  /** Causes one fault after another, in a random order, until publishing ends. */
  private void causeFaults(List<Fault> faults) throws Exception {
    Iterator<Fault> order = Fault.inRandomOrder(faults, random);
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
      Fault fault = order.next();
      int from = timeline.now();
      try {
        fault.action().run();
        ledger.count(Ledger.FAULTS);
      } catch (Exception e) { // a busy broker may refuse a request
        load.out().println(fault.name() + " failed: " + e);
        if (++failed == MAX_FAILED_FAULTS) {
          throw e;
        }
      }
      var occurrence = new FaultHistory.Occurrence(fault, from, timeline.now());
      timeline.recordFault(occurrence);
      load.out().println("  " + occurrence + ": " + timeline.progress());
    }
  }

  /**
   * Waits up to 15 seconds until a message is handled. Otherwise, faults could follow each other so
   * fast that no message is ever handled.
   */
  private void awaitProgress() throws InterruptedException {
    int finished = timeline.finishedCount();
    for (int i = 0; i < PROGRESS_CHECKS && timeline.finishedCount() == finished; i++) {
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
    while (timeline.quietMillis() < QUIET_MILLIS || (!timeline.isComplete() && !isStalled())) {
      Thread.sleep(200);
    }
  }

  private void checkHealth(Messaging messaging, ProgressWatch watch) throws InterruptedException {
    if (stalled) {
      ledger.violation("no handler was called for a minute: " + messaging.explain());
      return;
    }
    if (hasForgotten()) {
      return;
    }
    for (Health.Finding each : watch.awaitHealthy(HEALTHY_MILLIS)) {
      ledger.violation("health() still reports a problem after all messages were handled: " + each);
    }
  }
}
