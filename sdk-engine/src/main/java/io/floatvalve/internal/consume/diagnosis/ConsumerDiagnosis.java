package io.floatvalve.internal.consume.diagnosis;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.lifecycle.ChannelOpener;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.Receiver;
import io.floatvalve.internal.consume.statistics.ConsumerLatency;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import io.floatvalve.internal.health.ConsumerSnapshot.Limits;
import io.floatvalve.internal.health.ConsumerSnapshot.NotStarted;
import io.floatvalve.internal.health.ConsumerSnapshot.Overdue;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
import io.floatvalve.internal.health.HandlerStack;
import io.floatvalve.internal.health.LastCalls;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.memory.ConsumerMemory;
import io.floatvalve.internal.rate.Peaks;
import io.floatvalve.internal.rate.Usage;
import io.floatvalve.internal.spi.AddedDeadLetters;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Observation;
import io.floatvalve.internal.spi.ReceiveLink;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Collects what metrics, {@code health()} and {@code explain()} need to know about one consumer. It
 * combines the current counters, their {@link ConsumerHistory} and the broker's statistics into a
 * {@link ConsumerSnapshot}, in which the health rules look for problems. It also reports the event
 * {@code STALLED} if messages wait but none is processed.
 *
 * <p>The lock of this object guards the history. To prevent deadlocks, no thread takes it while it
 * holds the consumer's lock.
 */
public final class ConsumerDiagnosis implements ConsumerMetricsSource {
  /** No health rule needs longer to notice a problem. */
  private static final Duration IDLE = Duration.ofSeconds(10);

  private static final Duration LONG_CALL = Duration.ofSeconds(1);

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final ConsumerTimer timer;

  private final ConsumerMemory memory;
  private final PrefetchController prefetch;
  private final ConsumerStatistics statistics;
  private final ChannelOpener opener;
  private final SlowHandlers slowHandlers;
  private final ConsumerStatusReader statusReader;
  private final ConsumerFindings findings;

  private final ConsumerHistory history;
  private volatile boolean hadNoFindings;

  public ConsumerDiagnosis(
      ConsumerContext context,
      HeldMessages held,
      ConsumerMemory memory,
      PrefetchController prefetch,
      ConsumerStatistics statistics,
      ChannelOpener opener,
      ConsumerStatusReader statusReader,
      ConsumerFindings findings,
      long now) {
    this.settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.timer = context.timer();

    this.memory = memory;
    this.prefetch = prefetch;
    this.statistics = statistics;
    this.opener = opener;
    this.slowHandlers = new SlowHandlers(held.unsettled(), settings.timeouts().handlerWarning());
    this.statusReader = statusReader;
    this.findings = findings;
    this.history = new ConsumerHistory(statusReader.read(null, null), now);
  }

  @Override
  public String name() {
    return settings.name();
  }

  @Override
  public List<Address> addresses() {
    ReceiveLink link = opener.newest();
    return Objects.requireNonNullElse(link == null ? null : link.matches(), settings.addresses());
  }

  @Override
  public @Nullable String group() {
    return settings.group();
  }

  @Override
  public @Nullable Address deadLetter() {
    ConsumerChannel channel = state.channel();
    AddedDeadLetters added = channel == null ? null : channel.addedDeadLetters();
    return added != null && added.scope() != AddedDeadLetters.Scope.NONE
        ? added.destination()
        : settings.deadLetter();
  }

  @Override
  public ConsumerStatus status() {
    ConsumerChannel channel = state.channel();
    return statusReader.read(channel, ConsumerChannel.observe(channel));
  }

  @Override
  public Usage usage() {
    return statistics.usage();
  }

  @Override
  public LatencySnapshot latency() {
    return state.locked(statistics::latency).snapshot();
  }

  public Explanation explain() {
    ConsumerChannel channel = state.channel();
    Observation observation = ConsumerChannel.observe(channel);
    Explanation explanation =
        Explanation.of(snapshot(System.nanoTime(), channel, observation, /* asksBroker= */ true));
    return addresses().isEmpty()
        ? explanation.withFact("topics", "none matches the pattern, which is a regular expression")
        : explanation;
  }

  /** Taking a stack can pause the whole JVM, so this holds no lock and never runs periodically. */
  public Explanation explainWithStacks() {
    Explanation explanation = explain();
    Optional<Finding> slow = explanation.find("handler-slow", "handler-not-ending");
    // Calls that were slow from the start, or that end in a timeout, lead to these findings.
    return slow.or(() -> explanation.find("handlers-busy", "handlers-failing", "backing-off"))
        .or(explanation::causeOfStall)
        .map(
            finding ->
                explanation.withEvidence(
                    finding, sampleStacks(slow.isPresent() ? Duration.ZERO : LONG_CALL)))
        .orElse(explanation);
  }

  /** Samples the overdue calls, or else those that have lasted for the given time. */
  private List<String> sampleStacks(Duration atLeast) {
    Duration overdue = state.locked(statistics::expectedCall).overdue();
    Duration timeout = settings.handlerTimeout();
    Set<Thread> stuck =
        threadsOfCalls(timeout != null && timeout.compareTo(overdue) < 0 ? timeout : overdue);
    List<HandlerStack> samples = new ArrayList<>();
    for (Thread each : stuck.isEmpty() ? threadsOfCalls(atLeast) : stuck) {
      HandlerStack.of(each.getStackTrace(), each.getState() == Thread.State.RUNNABLE)
          .ifPresent(samples::add);
    }
    return HandlerStack.summarize(samples);
  }

  private Set<Thread> threadsOfCalls(Duration atLeast) {
    return state.locked(() -> slowHandlers.threadsToSample(System.nanoTime(), atLeast));
  }

  @Override
  public List<String> findingCodes() {
    ConsumerChannel channel = state.channel();
    Observation observation = ConsumerChannel.observe(channel);
    long now = System.nanoTime();
    if (hadNoFindings && isIdle(now) && findings.collect(now, /* asksBroker= */ false).isEmpty()) {
      return List.of(); // saves a whole diagnosis
    }
    List<String> codes =
        Explanation.findingCodes(snapshot(now, channel, observation, /* asksBroker= */ false));
    hadNoFindings = codes.isEmpty();
    return codes;
  }

  private synchronized boolean isIdle(long now) {
    return history.isIdle(now, IDLE);
  }

  /** Called by the timer, because some findings depend on how long a situation has lasted. */
  public void sampleFindings(long now, boolean started, @Nullable Observation observation) {
    state.runLocked(() -> findings.sample(now, started, observation));
  }

  /** Called by the timer. */
  public void reportSlowHandlers(long now) {
    List<String> slow = state.locked(() -> slowHandlers.warnings(now));
    slow.forEach(text -> events.report(Event.Type.HANDLER_SLOW, text, null));
  }

  /**
   * Reads the counters, and reports an event if messages wait but none is processed. Called by the
   * timer: 20 times a second while messages arrive, otherwise once a second.
   */
  public void detectStall(
      long now, @Nullable ConsumerChannel channel, @Nullable Observation observation) {
    Duration stalled = sample(now, channel, observation);
    if (!stalled.isZero()) {
      Explanation explanation = explain(); // check again: a handler may have finished
      if (explanation.state() == FlowState.STALLED) {
        events.report(
            Event.Type.STALLED,
            "no message was processed for " + TextFormat.time(stalled) + "\n" + explanation.text(),
            null);
      } else {
        reportStallLater();
      }
    }
  }

  private synchronized void reportStallLater() {
    history.stall().reportLater();
  }

  private synchronized Duration sample(
      long now, @Nullable ConsumerChannel channel, @Nullable Observation observation) {
    state.lock();
    try {
      var unused = readStatus(now, channel, observation);
      statistics.keepFailuresDuringCalls(now);
      ConsumerLatency latency = statistics.latencyOrNull();
      if (latency != null) {
        latency.measureClockDifference();
      }
    } finally {
      state.unlock();
    }
    history.sample(now, this::recentLatencies);
    return history
        .stall()
        .durationToReport(
            now, settings.timeouts().stallWarning().toNanos(), timer.longestPause(now));
  }

  private LatencySnapshot recentLatencies() {
    ConsumerLatency recorded = state.locked(statistics::latencyOrNull);
    return recorded == null ? LatencySnapshot.empty() : recorded.snapshot();
  }

  /** Reads the counters, and records when they last changed. */
  private ConsumerStatus readStatus(
      long now, @Nullable ConsumerChannel channel, @Nullable Observation observation) {
    assert state.isLocked();
    ConsumerStatus status = statusReader.read(channel, observation);
    boolean connected = channel != null && channel.isConnected();
    history.update(now, status, connected, observation, prefetch.foundNoMessageSinceLastCall());
    if (statistics.isWaitingForRateLimit(now)) {
      history.recordRateLimitWait(now);
    }
    return status;
  }

  private synchronized ConsumerSnapshot snapshot(
      long now,
      @Nullable ConsumerChannel channel,
      @Nullable Observation observation,
      boolean asksBroker) {
    LatencySnapshot all = recentLatencies();

    Receiver receiver = state.receiver();
    boolean pulls = receiver == null || settings.pulls();
    var limits =
        new Limits(
            settings.concurrency(),
            settings.maxInHandlers(),
            pulls,
            memory.bytes(),
            settings.ordering(),
            observation == null || channel == null ? "" : channel.link().traits().note());
    String consumerName = observation == null || channel == null ? "" : channel.link().name();
    ConsumerStatus status;
    Throttle throttle;
    Peaks peaks;
    Failing failing;
    Overdue overdue;
    LastCalls.Expectation expected;
    LastCalls.Latest lastCalls;
    state.lock();
    try {
      status = readStatus(now, channel, observation);
      throttle = statistics.throttle(now);
      peaks = statistics.peaks(now);
      failing = statistics.failing(now);
      expected = statistics.expectedCall();
      lastCalls = statistics.latestCalls();
      overdue = slowHandlers.overdue(now, expected);
    } finally {
      state.unlock();
    }
    return new ConsumerSnapshot(
        settings.displayName(),
        limits,
        status,
        history.earlierStatus(now),
        history.since(now),
        history.recent(now, all, lastCalls),
        history.earlierHandling(now),
        expected.longest(),
        overdue,
        failing,
        findings.collect(now, asksBroker),
        receiver == null ? NotStarted.NONE : receiver.notStarted(now),
        receiver != null && receiver.waitsForCallbacks(now),
        Duration.ofNanos(timer.longestPause(now)),
        throttle,
        peaks,
        asksBroker
            ? timer.statisticsReader().of(addresses(), settings.group(), consumerName).orElse(null)
            : null);
  }
}
