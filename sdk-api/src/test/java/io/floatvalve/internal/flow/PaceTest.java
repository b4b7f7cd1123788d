package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A publishing loop that only the {@link Pace} limits, in simulated time. The broker confirms all
 * that it has read, and then reads nothing until its quota has paid for that.
 */
final class PaceTest {
  private static final long MS = 1_000_000;
  private static final long SECOND = 1_000 * MS;
  private static final long TIMEOUT = 30 * SECOND;
  private static final int MAX_IN_FLIGHT = 10_000;
  private static final double NO_QUOTA = 1e12;

  private Pace pace = new Pace(TIMEOUT, 0);
  private final List<Integer> windows = new ArrayList<>();
  private long roundTrip = 2 * MS;
  private int size = 100;
  private double quota = NO_QUOTA;
  private long paidUntil = -SECOND;
  private long now;
  private long slowest;

  private void round(boolean waiting) {
    pace.sendingFirst(now);
    int sent = 0;
    while (sent < MAX_IN_FLIGHT && pace.maySend(sent, (long) sent * size)) {
      sent++;
    }
    long read = Math.max(now, paidUntil);
    paidUntil = Math.max(paidUntil, read - SECOND) + (long) (sent * SECOND / quota);
    long latency = read + roundTrip - now;
    now += latency;
    slowest = Math.max(slowest, latency);
    windows.add(sent);
    pace.answered(now, sent, (long) sent * size, latency, waiting);
  }

  private void loop(long nanos) {
    for (long end = now + nanos; now < end; ) {
      round(true);
    }
  }

  private int mayWait() {
    int waiting = 0;
    while (waiting < MAX_IN_FLIGHT && pace.mayWait(waiting, (long) waiting * size, now)) {
      waiting++;
    }
    return waiting;
  }

  @ParameterizedTest
  @CsvSource({"5, 100", "20, 100", "150, 100", "200, 100", "440, 100", "20, 50000", "1, 1000000"})
  void quota_isUsedFully_andNothingWaitsForHalfTheTimeout(int perSecond, int bytes) {
    quota = perSecond;
    size = bytes;

    loop(60 * SECOND);

    assertThat(slowest).isLessThan(TIMEOUT / 2);
    assertThat(windows.stream().mapToInt(each -> each).sum()).isGreaterThan(57 * perSecond);
    assertThat(mayWait()).isBetween(2 * perSecond, 4 * perSecond);
  }

  @Test
  void fastBroker_triplesTheRoomInEachRoundTrip_andThenDoublesIt() {
    loop(9 * roundTrip);

    assertThat(windows).containsExactly(16, 32, 96, 288, 864, 2_592, 5_184, 10_000, 10_000);
  }

  @Test
  void quotaThatFallsBetweenBursts_delaysNothingBeyondTheTimeout() {
    loop(3 * SECOND);
    round(false);
    now += SECOND;
    quota = 100;

    loop(90 * SECOND);

    assertThat(slowest).isLessThan(3 * TIMEOUT / 4);
  }

  @Test
  void burstToADistantBroker_beginsWithTheEarlierRoom() {
    roundTrip = 50 * MS;
    loop(3 * SECOND);
    round(false);
    now += 60 * SECOND;

    round(false);

    assertThat(windows).endsWith(MAX_IN_FLIGHT);
  }

  @ParameterizedTest
  @CsvSource({"1200", "8000"})
  void slowAnswers_areNoLimit(int millis) {
    roundTrip = millis * MS;

    loop(15 * roundTrip);

    assertThat(windows).endsWith(MAX_IN_FLIGHT);
  }

  @Test
  void publisherThatDelaysOthers_keepsItsPausesShort() {
    quota = 200;
    loop(30 * SECOND);
    pace.setDelaysOthers(true);
    loop(15 * SECOND);
    slowest = 0;

    loop(30 * SECOND);

    assertThat(slowest).isBetween(SECOND / 2, 2 * SECOND);
  }

  @Test
  void shortTimeout_allowsABrokerToBecomeSlower() {
    pace = new Pace(2 * SECOND, 0);
    loop(SECOND);
    roundTrip = 600 * MS;

    loop(60 * SECOND);

    assertThat(windows).endsWith(MAX_IN_FLIGHT);
  }

  @Test
  void singleStall_refusesNoMessage_andIsSoonForgotten() {
    loop(3 * SECOND);
    paidUntil = now + 20 * SECOND;
    round(true);

    assertThat(pace.nanosToConfirm()).isLessThanOrEqualTo(TIMEOUT / 10);
    loop(10 * roundTrip);
    assertThat(windows).endsWith(MAX_IN_FLIGHT);
  }

  @Test
  void lastingBacklog_keepsLateMessagesFromBeingSent() {
    assertThat(pace.nanosToConfirm()).isZero();
    quota = 20;

    loop(60 * SECOND);
    assertThat(pace.nanosToConfirm()).isEqualTo(TIMEOUT / 2);

    round(false);
    assertThat(pace.nanosToConfirm()).isZero();
  }

  @Test
  void silence_endsTheLimitOfWaitingMessages() {
    pace.sendingFirst(now);
    assertThat(mayWait()).isEqualTo(64);
    now += 4 * SECOND;
    assertThat(mayWait()).isEqualTo(MAX_IN_FLIGHT);
  }

  @Test
  void pauseAfterABurst_isExplainedForAWhile() {
    round(true);

    assertThat(List.of(MS, 8 * SECOND, 20 * SECOND))
        .map(silence -> pace.isPausing(now + silence))
        .containsExactly(false, true, false);
  }

  @Test
  void silenceWithoutABacklog_isNotExplained() {
    round(false);

    assertThat(pace.isPausing(now + 2 * SECOND)).isFalse();
  }
}
