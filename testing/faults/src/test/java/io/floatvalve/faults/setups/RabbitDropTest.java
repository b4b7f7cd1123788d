package io.floatvalve.faults.setups;

import static io.floatvalve.faults.setups.Interruptions.Kind.RESTART;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.APPLICATION_CLOSED;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.CLOSED_AFTER_CANCEL;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.CONSUMER_TIMEOUT;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.PASSED_ON;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.REQUEUED;
import static io.floatvalve.faults.setups.RabbitSetup.RETRY;
import static io.floatvalve.faults.setups.RabbitSetup.SOURCE;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.setups.RabbitDeliveries.End;
import io.floatvalve.faults.setups.RabbitDrop.Evidence;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RabbitDropTest {
  private static final long NOW = Duration.ofMinutes(1).toNanos();
  private static final long NO_COPY = Long.MAX_VALUE;
  private static final RabbitSetup LIMIT_1_AND_TTL = setup(1, false);

  private final Interruptions interruptions = new Interruptions();

  @Test
  void expiryInTheSource_isNotExcusedAfterOurRequeue() {
    assertThat(excuse(SOURCE, "expired")).isNotNull();
    assertThat(excuse(SOURCE, "expired", REQUEUED)).isNull();
  }

  @Test
  void expiredRetry_isExcusedOnlyWithoutAConsumer() {
    interruptions.add(RESTART, 0, 1);
    assertThat(excuse(RETRY, "expired")).isNull();
    interruptions.add(RESTART, NOW - 1, NOW);
    assertThat(excuse(RETRY, "expired")).isNotNull();
  }

  @Test
  void restarts_excuseTheDeliveryLimitOnlyInTheSource() {
    interruptions.add(RESTART, 0, 1);
    interruptions.add(RESTART, 2, 3);
    assertThat(excuse(SOURCE, "delivery_limit", APPLICATION_CLOSED, APPLICATION_CLOSED))
        .isNotNull();
    assertThat(excuse(RETRY, "delivery_limit", APPLICATION_CLOSED, APPLICATION_CLOSED)).isNull();
  }

  @Test
  void restarts_excuseNoMessageThatWasPublishedLater() {
    interruptions.add(RESTART, 0, 1);
    interruptions.add(RESTART, 4, 5);
    RabbitDrop drop = new RabbitDrop(0, SOURCE, "delivery_limit", NOW);
    Evidence seen = new Evidence(List.of(CONSUMER_TIMEOUT, APPLICATION_CLOSED), NO_COPY, false);

    assertThat(drop.excuse(seen, LIMIT_1_AND_TTL, interruptions.since(0))).isNotNull();
    assertThat(drop.excuse(seen, LIMIT_1_AND_TTL, interruptions.since(2))).isNull();
  }

  @Test
  void acknowledgedMessage_doesNotCountAsUndelivered() {
    assertThat(excuse(SOURCE, "expired", End.ACKNOWLEDGED)).isNull();
  }

  @Test
  void repeatedConsumerTimeouts_areNotExcused() {
    assertThat(excuse(SOURCE, "delivery_limit", CONSUMER_TIMEOUT, CONSUMER_TIMEOUT)).isNull();
  }

  @Test
  void dropFromTheSource_isNotExcusedAfterOurCopy() {
    for (String reason : List.of("maxlen", "expired")) {
      assertThat(excuse(SOURCE, reason, new Evidence(List.of(), NOW + 1, false))).isNotNull();
      assertThat(excuse(SOURCE, reason, new Evidence(List.of(), NOW - 1, false))).isNull();
    }
    assertThat(excuse(SOURCE, "maxlen", new Evidence(List.of(APPLICATION_CLOSED), NOW - 1, false)))
        .isNull();
  }

  @Test
  void lossOfTheControl_excusesNoRequeueAndNoCopy() {
    List<End> timeouts = List.of(CONSUMER_TIMEOUT, CONSUMER_TIMEOUT);
    assertThat(excuse(SOURCE, "delivery_limit", new Evidence(timeouts, NO_COPY, true))).isNotNull();
    assertThat(excuse(SOURCE, "delivery_limit", new Evidence(timeouts, NOW - 1, true))).isNull();
    assertThat(excuse(SOURCE, "expired", new Evidence(List.of(REQUEUED), NO_COPY, true))).isNull();
  }

  @Test
  void deliveryAfterATimeout_isTheKnownLimit() {
    assertThat(isKnownLimit(LIMIT_1_AND_TTL, CONSUMER_TIMEOUT, CONSUMER_TIMEOUT)).isTrue();
    assertThat(isKnownLimit(LIMIT_1_AND_TTL, CONSUMER_TIMEOUT, APPLICATION_CLOSED)).isTrue();
  }

  @Test
  void knownLimit_needsAnUnseenLimitThatWasExceeded() {
    assertThat(isKnownLimit(setup(1, true), CONSUMER_TIMEOUT, CONSUMER_TIMEOUT)).isFalse();
    assertThat(isKnownLimit(setup(null, false), CONSUMER_TIMEOUT, CONSUMER_TIMEOUT)).isFalse();
    assertThat(isKnownLimit(setup(2, false), CONSUMER_TIMEOUT, CONSUMER_TIMEOUT)).isFalse();
  }

  @Test
  void knownLimit_needsADeliveryAfterATimeout_andNoRequeue() {
    assertThat(isKnownLimit(LIMIT_1_AND_TTL, APPLICATION_CLOSED, APPLICATION_CLOSED)).isFalse();
    assertThat(isKnownLimit(LIMIT_1_AND_TTL, APPLICATION_CLOSED, CONSUMER_TIMEOUT)).isFalse();
    assertThat(isKnownLimit(LIMIT_1_AND_TTL, CONSUMER_TIMEOUT, REQUEUED)).isFalse();
  }

  @Test
  void knownLimit_coversNoOtherQueueReasonOrCopy() {
    List<End> timeouts = List.of(CONSUMER_TIMEOUT, CONSUMER_TIMEOUT);
    assertThat(isKnownLimit(RETRY, "delivery_limit", new Evidence(timeouts, NO_COPY, false)))
        .isFalse();
    assertThat(isKnownLimit(SOURCE, "expired", new Evidence(timeouts, NO_COPY, false))).isFalse();
    assertThat(isKnownLimit(SOURCE, "delivery_limit", new Evidence(timeouts, NOW - 1, false)))
        .isFalse();
  }

  @Test
  void timedOutRetry_isAKnownLimitOnlyIfRefusedAtClose() {
    interruptions.add(RESTART, NOW - 5, NOW + 5);
    assertThat(isRefusedAtClose(RETRY, CONSUMER_TIMEOUT, NOW + 1)).isTrue();
    assertThat(isRefusedAtClose(RETRY, CONSUMER_TIMEOUT, null)).isFalse();
    assertThat(isRefusedAtClose(RETRY, CONSUMER_TIMEOUT, NOW - 1)).isFalse();
    assertThat(isRefusedAtClose(RETRY, CONSUMER_TIMEOUT, NOW + 6)).isFalse();
    assertThat(isRefusedAtClose(RETRY, REQUEUED, NOW + 1)).isFalse();
    assertThat(isRefusedAtClose(SOURCE, CONSUMER_TIMEOUT, NOW + 1)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    // reason, ends of the deliveries, managementUri, consumer timeout, the limit that applies
    "expired, PASSED_ON, false, , passing",
    "maxlen, PASSED_ON, false, , passing",
    "delivery_limit, PASSED_ON APPLICATION_CLOSED, false, , passing",
    "expired, PASSED_ON, true, , none",
    "expired, PASSED_ON REQUEUED, false, 2000, none",
    "delivery_limit, PASSED_ON, false, , none",
    "delivery_limit, PASSED_ON REQUEUED, false, , none",
    "rejected, PASSED_ON APPLICATION_CLOSED, false, , none",
    "expired, CLOSED_AFTER_CANCEL, true, 2000, closing",
    "maxlen, CLOSED_AFTER_CANCEL, false, 2000, closing",
    "delivery_limit, CONNECTION_CUT CLOSED_AFTER_CANCEL, true, 2000, closing",
    "expired, CLOSED_AFTER_CANCEL, false, , none",
    "expired, CLOSED_AFTER_CANCEL REQUEUED, false, 2000, none",
    "delivery_limit, CLOSED_AFTER_CANCEL, false, 2000, none",
    "delivery_limit, CLOSED_AFTER_CANCEL APPLICATION_CLOSED, false, 2000, subscribing",
    "delivery_limit, CLOSED_AFTER_CANCEL CLOSED_AFTER_CANCEL, true, 2000, none"
  })
  void dropAfterOurRequeue_isAcceptedOnlyWithinADocumentedLimit(
      String reason, String ends, boolean management, @Nullable Integer timeout, String limit) {
    RabbitSetup setup = setup(1, management, null, timeout);
    Evidence seen =
        new Evidence(Stream.of(ends.split(" ", -1)).map(End::valueOf).toList(), NO_COPY, true);
    RabbitDrop drop = new RabbitDrop(0, SOURCE, reason, NOW);

    assertThat(drop.excuse(seen, setup, interruptions)).isNull();
    assertThat(drop.followsPassingOn(seen, setup)).isEqualTo(limit.equals("passing"));
    assertThat(drop.followsClosingAfterTimeout(seen, setup)).isEqualTo(limit.equals("closing"));
    assertThat(drop.followsSubscribingAgain(seen, setup)).isEqualTo(limit.equals("subscribing"));
  }

  @Test
  void passingOnAndClosing_coverNoRetryAndNoCopy() {
    RabbitSetup setup = setup(1, false, null, 2_000);
    for (String queue : List.of(SOURCE, RETRY)) {
      RabbitDrop drop = new RabbitDrop(0, queue, "expired", NOW);
      long copied = queue.equals(SOURCE) ? NOW - 1 : NO_COPY;
      Evidence passed = new Evidence(List.of(PASSED_ON), copied, false);
      Evidence closed = new Evidence(List.of(CLOSED_AFTER_CANCEL), copied, false);
      assertThat(drop.followsPassingOn(passed, setup)).isFalse();
      assertThat(drop.followsClosingAfterTimeout(closed, setup)).isFalse();
    }
  }

  @Test
  void pausedInstance_mayKeepOnlyRetriesUnderAKnownExpiry() {
    var retry = new RabbitDeliveries.Stored(RETRY, "7");
    var order = new RabbitDeliveries.Stored(SOURCE, "7");
    assertThat(setup(null, true, 8_000, null).keepsInPause(retry)).isTrue();
    assertThat(setup(null, true, 8_000, null).keepsInPause(order)).isFalse();
    assertThat(setup(null, false, 8_000, null).keepsInPause(retry)).isFalse();
    assertThat(setup(null, true, null, null).keepsInPause(retry)).isFalse();
  }

  private boolean isRefusedAtClose(String queue, End end, @Nullable Long refusedNanos) {
    return new RabbitDrop(0, queue, "expired", NOW)
        .precedesRefusalAtClose(
            new Evidence(List.of(end), NO_COPY, false), refusedNanos, interruptions);
  }

  private @Nullable String excuse(String queue, String reason, End... ends) {
    return excuse(queue, reason, new Evidence(List.of(ends), NO_COPY, false));
  }

  private @Nullable String excuse(String queue, String reason, Evidence seen) {
    return new RabbitDrop(0, queue, reason, NOW).excuse(seen, LIMIT_1_AND_TTL, interruptions);
  }

  private static boolean isKnownLimit(RabbitSetup setup, End... ends) {
    return new RabbitDrop(0, SOURCE, "delivery_limit", NOW)
        .followsSubscribingAgain(new Evidence(List.of(ends), NO_COPY, false), setup);
  }

  private static boolean isKnownLimit(String queue, String reason, Evidence seen) {
    return new RabbitDrop(0, queue, reason, NOW).followsSubscribingAgain(seen, LIMIT_1_AND_TTL);
  }

  private static RabbitSetup setup(@Nullable Integer deliveryLimit, boolean management) {
    return setup(deliveryLimit, management, null, null);
  }

  private static RabbitSetup setup(
      @Nullable Integer deliveryLimit,
      boolean management,
      @Nullable Integer expires,
      @Nullable Integer consumerTimeout) {
    return new RabbitSetup(
        true,
        false,
        RabbitSetup.Permissions.ALL,
        true,
        false,
        management,
        deliveryLimit,
        2_000,
        expires,
        null,
        null,
        consumerTimeout);
  }
}
