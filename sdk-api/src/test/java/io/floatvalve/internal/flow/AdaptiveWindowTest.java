package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedBroker.MS;
import static io.floatvalve.internal.flow.SimulatedBroker.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.SimulatedBroker.Model;
import io.floatvalve.internal.flow.SimulatedBroker.SimulatedPublisher;
import java.util.Locale;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Simulates publishers and brokers in virtual time, so every run has the same result. */
final class AdaptiveWindowTest {
  private static final int[] FIXED_WINDOWS = {50, 100, 1_000, 10_000};
  private static final long FROM = 2 * SECOND;
  private static final long TO = 5 * SECOND;

  @ParameterizedTest
  @CsvSource({
    // Columns: round-trip time in ms, payload bytes, commit time in ms, messages per confirm, ms
    // between confirms, minimum throughput compared with the best fixed window

    "0,  100,   0,   1,    0,  0.95",
    "0,  16384, 0,   1,    0,  0.95",
    "0,  65536, 0,   1,    0,  0.95",
    "0,  100,   0,   50,   0,  0.95",
    "0,  100,   0,   2000, 0,  0.95",
    "0,  100,   0,   1,    10, 0.95",
    "0,  100,   0,   1,    50, 0.90",
    "0,  100,   0.3, 1,    0,  0.90",
    "20, 100,   0,   1,    0,  0.90",
    "20, 16384, 0,   1,    0,  0.90",
    "20, 100,   0,   50,   0,  0.90",
    "20, 100,   0.3, 1,    0,  0.90",
  })
  void usualBrokers_reachFullThroughputAtALowLatency(
      double rtt,
      int payloadBytes,
      double commit,
      int messagesPerConfirm,
      double confirmMillis,
      double minRateRatio) {
    Result result =
        compareWithFixedWindows(
            model(rtt, commit, messagesPerConfirm, confirmMillis), rtt, payloadBytes);

    assertThat(result.rateRatio)
        .as("results: %s", result.text)
        .isGreaterThanOrEqualTo(minRateRatio);
    assertThat(result.p50Millis)
        .as("results: %s", result.text)
        .isLessThanOrEqualTo(result.maxP50Millis);
  }

  /**
   * Some brokers need many messages in flight to reach their full throughput, because they commit
   * slowly or confirm many messages at once. With these brokers, the algorithm prefers a low
   * latency to the full throughput.
   */
  @ParameterizedTest
  @CsvSource({
    // Columns: round-trip time in ms, commit time in ms, messages per confirm, ms between confirms,
    // minimum throughput compared with the best fixed window, maximum median latency in ms

    "0,  1,  1,    0,  0.75, 12",
    "0,  5,  1,    0,  0.75, 45",
    "0,  20, 1,    0,  0.75, 170",
    "20, 1,  1,    0,  0.85, 55",
    "20, 5,  1,    0,  0.80, 80",
    "20, 20, 1,    0,  0.70, 190",
    "20, 0,  500,  0,  0.90, 50",
    "20, 0,  2000, 0,  0.80, 100",
    "20, 0,  1,    10, 0.90, 62",
  })
  void slowBrokers_haveALimitedLatency(
      double rtt,
      double commit,
      int messagesPerConfirm,
      double confirmMillis,
      double minRateRatio,
      double maxP50Millis) {
    Result result =
        compareWithFixedWindows(model(rtt, commit, messagesPerConfirm, confirmMillis), rtt, 100);

    assertThat(result.rateRatio)
        .as("results: %s", result.text)
        .isGreaterThanOrEqualTo(minRateRatio);
    assertThat(result.p50Millis).as("results: %s", result.text).isLessThanOrEqualTo(maxP50Millis);
  }

  /**
   * The measured results of an adaptive window.
   *
   * @param rateRatio its message rate, divided by that of the best fixed window
   * @param p50Millis its median latency
   * @param maxP50Millis the highest accepted median latency of usual brokers
   * @param text all figures, for the log
   */
  private record Result(double rateRatio, double p50Millis, double maxP50Millis, String text) {}

  private static Consumer<Model> model(
      double rtt, double commit, int messagesPerConfirm, double confirmMillis) {
    return model -> {
      model.rttNanos = now -> rtt * MS;
      model.messagesPerConfirm = messagesPerConfirm;
      model.confirmIntervalNanos = confirmMillis * MS;
      if (commit > 0) {
        model.commitNanos = commit * MS;
        model.batch = Integer.MAX_VALUE;
      }
    };
  }

  /** Simulates a broker with several fixed windows, and then with the adaptive window. */
  private static Result compareWithFixedWindows(
      Consumer<Model> settings, double rtt, int payloadBytes) {
    double best = 0;
    double p50OfWindow50 = 0;
    StringBuilder fixed = new StringBuilder();
    for (int window : FIXED_WINDOWS) {
      SimulatedBroker broker = broker(1, settings);
      SimulatedPublisher publisher = broker.fixed(window);
      publisher.bytes = () -> payloadBytes;
      broker.run(TO);
      best = Math.max(best, publisher.perSecond(FROM, TO));
      p50OfWindow50 = window == 50 ? publisher.p50Millis(FROM, TO) : p50OfWindow50;
      fixed.append(
          String.format(
              Locale.ROOT,
              "%d: %.0f/s %.1f ms, ",
              window,
              publisher.perSecond(FROM, TO),
              publisher.p50Millis(FROM, TO)));
    }
    SimulatedBroker broker = broker(1, settings);
    SimulatedPublisher publisher = broker.adaptive();
    publisher.bytes = () -> payloadBytes;
    broker.run(TO);
    double rateRatio = publisher.perSecond(FROM, TO) / best;
    double p50 = publisher.p50Millis(FROM, TO);
    double maxP50Millis = rtt == 0 ? 3 * p50OfWindow50 : 2.5 * rtt;
    String text =
        String.format(
            Locale.ROOT,
            "%.2f of the best rate, p50 %5.1f ms (limit %5.1f), window %4d; fixed windows: %s",
            rateRatio,
            p50,
            maxP50Millis,
            publisher.medianWindow(FROM, TO),
            fixed);
    Model model = new Model();
    settings.accept(model);
    System.out.printf(
        Locale.ROOT,
        "RTT %2.0f, %5d B, commit %4.1f ms, a confirm for %4d messages / %2.0f ms: %s%n",
        rtt,
        payloadBytes,
        model.commitNanos / MS,
        model.messagesPerConfirm,
        model.confirmIntervalNanos / MS,
        text);
    return new Result(rateRatio, p50, maxP50Millis, text);
  }

  private static SimulatedBroker broker(long seed, Consumer<Model> settings) {
    Model model = new Model();
    settings.accept(model);
    return new SimulatedBroker(model, seed);
  }

  @ParameterizedTest
  @ValueSource(doubles = {3, 8, 20, 50})
  void slowerNetwork_isDetectedWithinASecond(double rtt) {
    SimulatedBroker broker =
        broker(3, model -> model.rttNanos = now -> now < 3 * SECOND ? 0 : rtt * MS);
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(6 * SECOND);

    double before = publisher.perSecond(2 * SECOND, 3 * SECOND);
    // The message rate if the window did not grow.
    double possible = 1e3 * publisher.medianWindow(2 * SECOND, 3 * SECOND) / rtt;
    assertThat(publisher.lowestRate(3 * SECOND, 4 * SECOND, 100 * MS))
        .isGreaterThan(Math.min(before / 10, possible / 4));
    assertThat(publisher.perSecond(4 * SECOND, 6 * SECOND)).isGreaterThan(0.85 * before);
    assertThat(publisher.p50Millis(4 * SECOND, 6 * SECOND)).isLessThan(2 * rtt + 6);
  }

  @Test
  void fasterNetwork_isDetectedWithinASecond() {
    SimulatedBroker broker =
        broker(3, model -> model.rttNanos = now -> now < 3 * SECOND ? 20 * MS : 0);
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(5 * SECOND);

    assertThat(publisher.p50Millis(2 * SECOND, 3 * SECOND)).isGreaterThan(35);
    assertThat(publisher.p50Millis(4 * SECOND, 5 * SECOND)).isLessThan(8);
    assertThat(publisher.lowestRate(3 * SECOND, 5 * SECOND, 100 * MS)).isGreaterThan(20_000);
  }

  @Test
  void window_adaptsToTheMessageSizeWithinASecond() {
    SimulatedBroker broker = broker(3, model -> {});
    SimulatedPublisher publisher = broker.adaptive();
    publisher.bytes = () -> broker.now() < 3 * SECOND || broker.now() > 6 * SECOND ? 100 : 65_536;
    broker.run(8 * SECOND);

    assertThat(publisher.perSecond(2 * SECOND, 3 * SECOND)).isGreaterThan(24_000);
    assertThat(publisher.p50Millis(4 * SECOND, 6 * SECOND)).isLessThan(20);
    assertThat(publisher.lowestRate(4 * SECOND, 6 * SECOND, 200 * MS)).isGreaterThan(2_400);
    assertThat(publisher.perSecond(7 * SECOND, 8 * SECOND)).isGreaterThan(24_000);
    assertThat(publisher.p50Millis(7 * SECOND, 8 * SECOND)).isLessThan(8);
  }

  @Test
  void slowerBroker_receivesFewerMessagesWithinASecond() {
    SimulatedBroker broker = broker(3, model -> model.slowness = now -> now < 3 * SECOND ? 1 : 10);
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(6 * SECOND);

    assertThat(publisher.p50Millis(4 * SECOND, 6 * SECOND)).isLessThan(20);
    assertThat(publisher.lowestRate(3 * SECOND, 6 * SECOND, 200 * MS)).isGreaterThan(2_200);
  }

  @Test
  void shortPauseOfTheBroker_hasNoLastingEffect() {
    SimulatedBroker broker =
        broker(
            3,
            model -> {
              model.freezeAt = 3 * SECOND;
              model.freezeNanos = 300 * MS;
            });
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(5 * SECOND);

    long pauseEnd = 3_300 * MS;
    assertThat(publisher.perSecond(3_050 * MS, pauseEnd)).isZero();
    assertThat(publisher.lowestRate(pauseEnd, 5 * SECOND, 50 * MS)).isGreaterThan(23_000);
    assertThat(publisher.p50Millis(pauseEnd + 200 * MS, 5 * SECOND)).isLessThan(6);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0, 20})
  void rareSlowConfirms_doNotShrinkTheWindow(double rtt) {
    SimulatedBroker broker =
        broker(
            3,
            model -> {
              model.rttNanos = now -> rtt * MS;
              model.lateConfirmEvery = 5_000;
              model.lateConfirmNanos = 300 * MS;
            });
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(6 * SECOND);

    assertThat(publisher.perSecond(2 * SECOND, 6 * SECOND)).isGreaterThan(23_000);
    assertThat(publisher.lowestRate(2 * SECOND, 6 * SECOND, 100 * MS)).isGreaterThan(12_000);
  }

  @Test
  void throughput_staysHigh_ifSomeMessagesAreNeverConfirmed() {
    SimulatedBroker broker =
        broker(
            3, model -> model.neverConfirmed = sequence -> sequence > 50_000 && sequence <= 50_020);
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(8 * SECOND);

    assertThat(publisher.perSecond(4 * SECOND, 8 * SECOND)).isGreaterThan(18_000);
  }

  @Test
  void window_doesNotGrow_ifItIsNotUsed() {
    SimulatedBroker broker = broker(3, model -> {});
    SimulatedPublisher publisher = broker.adaptive();
    publisher.intervalNanos = 100_000;
    broker.run(6 * SECOND);

    assertThat(publisher.perSecond(SECOND, 6 * SECOND)).isBetween(9_990.0, 10_010.0);
    assertThat(publisher.algorithm().limit()).isEqualTo(16);
  }

  @Test
  void throughput_isHighAfterHalfASecond_withALongRoundTripTime() {
    SimulatedBroker broker = broker(3, model -> model.rttNanos = now -> 20 * MS);
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(SECOND);

    assertThat(publisher.perSecond(300 * MS, 600 * MS)).isGreaterThan(22_000);
  }

  @ParameterizedTest
  @ValueSource(ints = {20, 40})
  void distantBroker_isFullyUsed_afterThreeRoundTrips(int microsPerMessage) {
    long roundTrip = 20 * MS;
    SimulatedBroker broker =
        broker(
            3,
            model -> {
              model.rttNanos = now -> roundTrip;
              model.messageNanos = microsPerMessage * 1e3;
            });
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(4 * roundTrip);

    assertThat(publisher.perSecond(3 * roundTrip, 4 * roundTrip))
        .isGreaterThan(0.8 * 1e6 / microsPerMessage);
  }

  @ParameterizedTest
  @CsvSource({"0, false", "0, true", "20, false", "20, true"})
  void twoAdaptivePublishers_shareTheBrokerEvenly(double rtt, boolean fair) {
    for (long seed = 1; seed <= 3; seed++) {
      SimulatedBroker broker = shared(seed, rtt, fair);
      SimulatedPublisher first = broker.adaptive();
      SimulatedPublisher second = broker.adaptive(1_500 * MS, 0);
      broker.run(10 * SECOND);

      double a = first.perSecond(5 * SECOND, 10 * SECOND);
      double b = second.perSecond(5 * SECOND, 10 * SECOND);
      assertThat(Math.min(a, b) / Math.max(a, b))
          .as("messages per second of the publishers: %s and %s", a, b)
          .isGreaterThan(0.75);
      assertThat(a + b).isGreaterThan(22_000);
      assertThat(second.p50Millis(5 * SECOND, 10 * SECOND)).isLessThan(rtt == 0 ? 20 : 50);
    }
  }

  @ParameterizedTest
  @CsvSource({"0, false", "0, true", "20, false", "20, true"})
  void adaptiveAndFixedPublishers_shareTheBroker(double rtt, boolean fair) {
    SimulatedBroker broker = shared(2, rtt, fair);
    SimulatedPublisher fixedPublisher = broker.fixed(1_000, 3 * SECOND);
    fixedPublisher.stopNanos = 8 * SECOND;
    SimulatedPublisher publisher = broker.adaptive();
    broker.run(12 * SECOND);

    double adaptiveRate = publisher.perSecond(4 * SECOND, 8 * SECOND);
    double fixedRate = fixedPublisher.perSecond(4 * SECOND, 8 * SECOND);
    assertThat(adaptiveRate).isGreaterThan((adaptiveRate + fixedRate) / 2 / 2);
    assertThat(fixedRate).isGreaterThan((adaptiveRate + fixedRate) / 2 / 2);
    assertThat(publisher.perSecond(9 * SECOND, 12 * SECOND)).isGreaterThan(22_000);
    assertThat(publisher.p50Millis(9 * SECOND + 500 * MS, 12 * SECOND))
        .isLessThan(rtt == 0 ? 7 : 50);
  }

  /** Each publisher also measures the delay that the others cause. */
  @ParameterizedTest
  @ValueSource(doubles = {0, 20})
  void publishersWithDifferentClocks_haveALimitedLatency(double rtt) {
    SimulatedBroker broker = shared(2, rtt, false);
    SimulatedPublisher[] publishers =
        IntStream.range(0, 5)
            .mapToObj(i -> broker.adaptive(i * 200 * MS, i * 130 * MS))
            .toArray(SimulatedPublisher[]::new);
    broker.run(12 * SECOND);

    for (SimulatedPublisher publisher : publishers) {
      assertThat(publisher.p50Millis(8 * SECOND, 12 * SECOND)).isLessThan(400);
    }
  }

  private static SimulatedBroker shared(long seed, double rtt, boolean fair) {
    return broker(
        seed,
        model -> {
          model.rttNanos = now -> rtt * MS;
          model.fair = fair;
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 5, 100, 10_000})
  void window_staysWithinItsBounds_forRandomInput(int most) {
    Random random = new Random(most);
    AdaptiveWindow algorithm = new AdaptiveWindow(most);
    long now = random.nextLong();
    long sent = 0;
    long settled = 0;
    for (int i = 0; i < 100_000; i++) {
      assertThat(algorithm.limit()).isBetween(1, most);
      sent = settled + 1 + random.nextInt(algorithm.limit());
      int count = 1 + random.nextInt((int) (sent - settled));
      settled += count;
      now += random.nextInt(3) == 0 ? 0 : (long) Math.exp(random.nextDouble() * 22);
      double roundTrip = random.nextInt(9) == 0 ? 0 : Math.exp(random.nextDouble() * 24);
      int limit =
          algorithm.answered(now, count, count * roundTrip, sent, settled, random.nextInt(4) > 0);
      assertThat(limit).isEqualTo(algorithm.limit());
    }
  }
}
