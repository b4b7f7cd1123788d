package io.floatvalve.faults.setups;

import static io.floatvalve.faults.setups.Interruptions.Kind.RESTART;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.APPLICATION_CLOSED;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.CONSUMER_TIMEOUT;
import static io.floatvalve.faults.setups.RabbitDeliveries.End.REQUEUED;
import static io.floatvalve.faults.setups.RabbitSetup.RETRY;
import static io.floatvalve.faults.setups.RabbitSetup.SOURCE;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.faults.setups.RabbitDeliveries.End;
import io.floatvalve.faults.setups.RabbitDrop.Evidence;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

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
    return new RabbitSetup(
        true,
        false,
        RabbitSetup.Permissions.ALL,
        true,
        false,
        management,
        deliveryLimit,
        2_000,
        null,
        null,
        null,
        null);
  }
}
