package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.millis;
import static io.floatvalve.internal.health.rules.ConsumerSnapshotBuilder.timing;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
import io.floatvalve.internal.health.PublisherSnapshot;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.health.Timing;
import io.floatvalve.internal.rate.BrokerLimitDetector;
import io.floatvalve.internal.rate.Peaks;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which problems {@code explain} finds in which situations of a publisher. */
final class PublisherRulesTest {
  private static final Duration ONE_SECOND = Duration.ofSeconds(1);
  private static final Duration TWO_SECONDS = Duration.ofSeconds(2);
  private static final Duration TEN_SECONDS = Duration.ofSeconds(10);

  /**
   * Builds the snapshot of a publisher. By default, the publisher is healthy and has a constant
   * load.
   */
  private static final class PublisherSnapshotBuilder {
    PublisherStatus.State state = PublisherStatus.State.OPEN;
    long queued;
    int inFlight = 40;
    int window = 100;
    int maxWindow = 10_000;
    long laterConfirms = 10;
    long maxSpan = 40_000;
    Duration oldest = millis(5);
    String blockedReason = "";
    Duration answered = millis(2);
    Duration blocked = Duration.ZERO;
    Duration windowNotFull = Duration.ZERO;
    long recentConfirms = 20_000;
    long refused;
    Timing confirm = timing(20_000, 5);
    Timing confirmSinceStart = timing(1_000_000, 5);
    Duration processPause = Duration.ZERO;
    Throttle throttle = Throttle.NONE;
    @Nullable Peaks peaks;
    @Nullable BrokerStatisticsBuilder view;

    /** Simulates a publisher that has received no confirm for this duration. */
    void simulateMissingConfirms(Duration since) {
      oldest = since;
      answered = since;
      recentConfirms = 0;
      confirm = Timing.NONE;
    }

    /** Simulates a publisher that has used its whole in-flight limit for this duration. */
    void simulateReachedLimit(Duration since, int size) {
      window = size;
      maxWindow = size;
      inFlight = size;
      queued = 1_000;
      windowNotFull = since;
    }

    Explanation explain() {
      return Explanation.of(snapshot());
    }

    PublisherSnapshot snapshot() {
      return new PublisherSnapshot(
          "publisher to orders",
          new PublisherStatus(
              /* nanos= */ 0,
              state,
              new PublisherStatus.Connection(3, 0, 0, "", null),
              new PublisherStatus.Blocking(!blockedReason.isEmpty(), blockedReason, 0),
              new PublisherStatus.Queued(queued, 0, 0, false),
              new PublisherStatus.InFlight(inFlight, 0, oldest, 0, laterConfirms),
              new PublisherStatus.Window(window, false, maxSpan),
              new PublisherStatus.Outcomes(Map.of(), Map.of(), 0),
              new PublisherStatus.Ignored(0, 0)),
          maxWindow,
          new PublisherSnapshot.Since(
              Duration.ofMinutes(5), answered, blocked, windowNotFull, Duration.ZERO),
          new PublisherSnapshot.Recent(TWO_SECONDS, recentConfirms, refused, 0, 0, confirm),
          confirmSinceStart,
          processPause,
          throttle,
          peaks,
          view == null ? null : view.build());
    }
  }

  private static Arguments situation(
      String situation, Consumer<PublisherSnapshotBuilder> change, String... findings) {
    return Arguments.of(situation, change, List.of(findings));
  }

  static Stream<Arguments> situations() {
    return Stream.of(
        situation("steady load", publisher -> {}),
        situation(
            "no messages",
            publisher -> {
              publisher.inFlight = 0;
              publisher.laterConfirms = 0;
              publisher.simulateMissingConfirms(TEN_SECONDS);
              publisher.oldest = Duration.ZERO;
            }),
        situation(
            "no confirm for one second",
            publisher -> publisher.simulateMissingConfirms(ONE_SECOND),
            "broker-silent"),
        situation(
            "no confirm for 999 ms", publisher -> publisher.simulateMissingConfirms(millis(999))),
        situation(
            "no confirm because the process paused",
            publisher -> {
              publisher.simulateMissingConfirms(TEN_SECONDS);
              publisher.processPause = millis(9_500);
            }),
        situation(
            "no confirm for 10 s, but confirms are always slow",
            publisher -> {
              publisher.simulateMissingConfirms(TEN_SECONDS);
              publisher.confirmSinceStart = timing(100, 1_100);
            }),
        situation(
            "one confirm is missing, and many later ones have arrived",
            publisher -> {
              publisher.oldest = ONE_SECOND;
              publisher.laterConfirms = 120;
            },
            "one-confirm-missing"),
        situation(
            "one confirm is missing, and few later ones have arrived",
            publisher -> {
              publisher.oldest = ONE_SECOND;
              publisher.laterConfirms = 119;
            }),
        situation(
            "one missing confirm stops all other messages",
            publisher -> {
              publisher.simulateMissingConfirms(TEN_SECONDS);
              publisher.inFlight = 1;
              publisher.laterConfirms = 399;
              publisher.maxSpan = 400;
            },
            "one-confirm-missing"),
        situation(
            "the connection is blocked",
            publisher -> {
              publisher.simulateMissingConfirms(TEN_SECONDS);
              publisher.state = PublisherStatus.State.BLOCKED;
              publisher.blockedReason = "low on memory";
              publisher.blocked = TEN_SECONDS;
            },
            "connection-blocked"),
        situation(
            "the connection is lost",
            publisher -> {
              publisher.state = PublisherStatus.State.RECOVERING;
              publisher.inFlight = 0;
            },
            "not-connected"),
        situation(
            "a low in-flight limit is reached",
            publisher -> publisher.simulateReachedLimit(TWO_SECONDS, 4),
            "in-flight-limit-low"),
        situation(
            "a low in-flight limit is reached for a moment",
            publisher -> publisher.simulateReachedLimit(millis(1_900), 4)),
        situation(
            "a low in-flight limit is reached, but the broker is slow",
            publisher -> {
              publisher.simulateReachedLimit(TEN_SECONDS, 4);
              publisher.confirm = timing(100, 5.1);
            }),
        situation(
            "an in-flight limit is reached that can still grow",
            publisher -> {
              publisher.simulateReachedLimit(TEN_SECONDS, 4);
              publisher.maxWindow = 5;
            }),
        situation(
            "a low in-flight limit is reached, but no message waits",
            publisher -> {
              publisher.simulateReachedLimit(TEN_SECONDS, 4);
              publisher.queued = 0;
            }),
        situation(
            "the broker reports that it throttles publishing",
            publisher -> {
              publisher.simulateReachedLimit(TEN_SECONDS, 4);
              publisher.confirm = timing(20, 900);
              publisher.view = new BrokerStatisticsBuilder("admin", ONE_SECOND).withThrottled(0, 3);
            },
            "publishing-throttled"),
        situation(
            "confirms arrive as if the broker throttled publishing",
            publisher -> {
              publisher.simulateReachedLimit(TEN_SECONDS, 4);
              publisher.throttle = new Throttle(Throttle.Level.LIKELY, "plateau at 100/s");
            },
            "publishing-throttled"),
        situation(
            "the broker pauses after a burst, as a quota makes it do",
            publisher -> {
              publisher.simulateMissingConfirms(TWO_SECONDS);
              publisher.throttle = Throttle.PAUSE;
            }),
        situation(
            "a known limit makes the broker pause",
            publisher -> {
              publisher.simulateMissingConfirms(TWO_SECONDS);
              publisher.throttle = new Throttle(Throttle.Level.LIKELY, "plateau at 10/s");
            },
            "publishing-throttled"),
        situation(
            "throttling is suspected, but the in-flight limit is the reason",
            publisher -> {
              publisher.simulateReachedLimit(TEN_SECONDS, 4);
              publisher.throttle = new Throttle(Throttle.Level.SUSPECTED, "plateau at 100/s");
            },
            "in-flight-limit-low"),
        situation(
            "messages are returned",
            publisher -> publisher.refused = 3_000,
            "messages-not-confirmed"),
        situation(
            "messages wait although none is in flight",
            publisher -> {
              publisher.simulateMissingConfirms(TEN_SECONDS);
              publisher.inFlight = 0;
              publisher.queued = 5;
            },
            "stalled-for-unknown-reason"),
        situation(
            "90 % of the rate limit is reached",
            publisher ->
                publisher.peaks = new Peaks("messages", 900, 300, 1_000, Duration.ofSeconds(1)),
            "rate-limit-near"),
        situation(
            "the publisher is closing",
            publisher -> {
              publisher.simulateMissingConfirms(TEN_SECONDS);
              publisher.state = PublisherStatus.State.CLOSING;
            }));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("situations")
  void findings_matchTheSituation(
      String situation, Consumer<PublisherSnapshotBuilder> change, List<String> names) {
    PublisherSnapshotBuilder builder = new PublisherSnapshotBuilder();
    change.accept(builder);

    Explanation explain = builder.explain();

    assertThat(explain.findings()).as(explain.text()).extracting(Finding::code).isEqualTo(names);
    for (Finding each : explain.findings()) {
      assertThat(explain.text()).contains(each.what(), each.remedy());
      assertThat(each.evidence()).isNotEmpty().noneMatch(String::isBlank);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void healthyPublisher_hasNoFindings(long seed) {
    SplittableRandom random = new SplittableRandom(seed);

    for (int i = 0; i < 20_000; i++) {
      PublisherSnapshotBuilder publisher = new PublisherSnapshotBuilder();
      double confirm = Math.pow(10, random.nextDouble(-1, 2.5));
      publisher.confirmSinceStart = timing(random.nextInt(1, 100_000), confirm);
      publisher.confirm = timing(random.nextInt(1, 10_000), confirm);
      publisher.window = random.nextInt(8, 10_000);
      publisher.inFlight = random.nextInt(0, publisher.window + 1);
      publisher.laterConfirms = random.nextLong(0, 3L * publisher.inFlight + 1);
      publisher.queued = random.nextInt(0, 1_001);
      publisher.oldest =
          publisher.inFlight == 0 ? Duration.ZERO : millis(random.nextDouble(0, 900));
      publisher.answered =
          publisher.inFlight == 0 ? millis(random.nextInt(0, 100_000_000)) : publisher.oldest;
      publisher.windowNotFull = millis(random.nextInt(0, 10_000));
      // In half of the rounds, the in-flight limit is reached because the broker is slower than
      // usual.
      if (random.nextBoolean()) {
        publisher.maxWindow = publisher.window;
        publisher.confirm = timing(random.nextInt(1, 10_000), 1.1 * confirm);
        publisher.windowNotFull = random.nextBoolean() ? millis(1_900) : publisher.windowNotFull;
      }

      PublisherSnapshot snapshot = publisher.snapshot();

      assertThat(PublisherRules.find(snapshot))
          .as("seed %d, round %d: %s", seed, i, snapshot)
          .isEmpty();
    }
  }

  @Test
  void blockedConnection_isReportedWithReasonAndTime() {
    PublisherSnapshotBuilder builder = new PublisherSnapshotBuilder();
    builder.state = PublisherStatus.State.BLOCKED;
    builder.blockedReason = "low on memory";
    builder.blocked = Duration.ofMillis(3_200);

    assertThat(builder.explain().text())
        .contains("blocked the connection for 3.2 s: low on memory");
  }

  @Test
  void missingConfirms_areReported_withTheStateOfTheConnection() {
    PublisherSnapshotBuilder builder = new PublisherSnapshotBuilder();
    builder.simulateMissingConfirms(Duration.ofMillis(1_200));

    assertThat(builder.explain().text())
        .contains("confirmed no message for 1.2 s", "the connection is open");
    assertThat(builder.explain().state()).isEqualTo(FlowState.STALLED);
  }

  @Test
  void publisher_isStalled_after30SecondsWithoutConfirms() {
    PublisherSnapshotBuilder builder = new PublisherSnapshotBuilder();
    builder.confirmSinceStart = timing(100, 10_000);
    builder.simulateMissingConfirms(Duration.ofSeconds(30));

    assertThat(builder.explain().state()).isEqualTo(FlowState.STALLED);
    assertThat(builder.explain().findings()).isNotEmpty();
  }

  private static List<Finding> findings(Consumer<PublisherSnapshotBuilder> change) {
    PublisherSnapshotBuilder builder = new PublisherSnapshotBuilder();
    change.accept(builder);
    return builder.explain().findings();
  }

  private static List<String> names(Consumer<PublisherSnapshotBuilder> change) {
    return findings(change).stream().map(Finding::code).toList();
  }

  @Test
  void throttling_saysTheRateAndTheRateLimitToSet() {
    PublisherSnapshotBuilder publisher = new PublisherSnapshotBuilder();
    publisher.throttle =
        new Throttle(Throttle.Level.LIKELY, "", new BrokerLimitDetector.Rate(20, 1e6));

    assertThat(publisher.explain().text())
        .contains("20 messages are confirmed per second")
        .contains("RateLimit.messagesPerSecond(18)", "RateLimit.bytesPerSecond(900000)");
  }

  @Test
  void publisherWithoutMessagesInFlight_hasNoFindings() {
    assertThat(
            names(
                publisher -> {
                  publisher.simulateMissingConfirms(TEN_SECONDS);
                  publisher.inFlight = 0;
                }))
        .isEmpty();
    assertThat(
            names(
                publisher -> {
                  publisher.simulateMissingConfirms(TEN_SECONDS);
                  publisher.inFlight = 0;
                  publisher.laterConfirms = 0;
                }))
        .isEmpty();
  }

  @Test
  void missingConfirms_areReported_afterFiveTimesTheUsualLatency() {
    assertThat(
            names(
                publisher -> {
                  publisher.simulateMissingConfirms(TEN_SECONDS);
                  publisher.confirmSinceStart = timing(100, 1_000); // 2 s at p99
                }))
        .containsExactly("broker-silent");
  }

  @Test
  void throttling_isReportedOnlyIfMessagesWait() {
    BrokerStatisticsBuilder three =
        new BrokerStatisticsBuilder("admin", ONE_SECOND).withThrottled(0, 3);
    Consumer<PublisherSnapshotBuilder> idle =
        publisher -> {
          publisher.inFlight = 0;
          publisher.view = three;
        };

    assertThat(names(idle)).isEmpty();
    assertThat(names(idle.andThen(publisher -> publisher.queued = 1)))
        .containsExactly("publishing-throttled");
    assertThat(findings(idle.andThen(publisher -> publisher.inFlight = 1)).get(0).evidence())
        .contains("10000 messages are confirmed per second");
    assertThat(
            names(
                publisher ->
                    publisher.view =
                        new BrokerStatisticsBuilder("admin", ONE_SECOND).withThrottled(0, 0)))
        .isEmpty();
  }

  @Test
  void lowInFlightLimit_isReportedAfterTenConfirms() {
    for (int count : new int[] {9, 10}) {
      assertThat(
              names(
                  publisher -> {
                    publisher.simulateReachedLimit(TWO_SECONDS, 4);
                    publisher.confirm = timing(count, 5);
                  }))
          .hasSize(count - 9);
    }
  }

  @Test
  void state_isIdleOnlyWithoutMessages() {
    PublisherSnapshotBuilder builder = new PublisherSnapshotBuilder();
    builder.simulateMissingConfirms(TEN_SECONDS);
    builder.inFlight = 0;
    assertThat(builder.explain().state()).isEqualTo(FlowState.IDLE);
    builder.queued = 1;
    assertThat(builder.explain().state()).isEqualTo(FlowState.STALLED);
    builder.queued = 0;
    builder.inFlight = 1;
    assertThat(builder.explain().state()).isEqualTo(FlowState.STALLED);
    builder.answered = millis(10);
    assertThat(builder.explain().state()).isEqualTo(FlowState.FLOWING);
  }

  @Test
  void explanation_containsOnlyKnownValues() {
    PublisherSnapshotBuilder builder = new PublisherSnapshotBuilder();
    assertThat(builder.explain().text())
        .doesNotContain("process paused", "blocked", "last disconnect", "alarm");
    builder.processPause = millis(500);
    builder.blockedReason = "low on memory";
    builder.view =
        new BrokerStatisticsBuilder("admin", ONE_SECOND).withBacklog(7, 0).withAlarm("disk");
    assertThat(builder.explain().text())
        .contains("process paused  for 500 ms", "blocked         low on memory")
        .contains("10000 per second")
        .contains("at the broker   7 messages", "alarm           disk");
  }
}
