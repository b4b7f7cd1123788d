package io.floatvalve.internal.consume.state;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class InboundDeliveryTest {
  @ParameterizedTest
  @CsvSource({
    // same ID, in a handler, in an open batch, abandoned, waits
    "true,  true,  false, false, true",
    "true,  false, true,  false, true",
    "true,  false, false, false, false",
    "true,  true,  false, true,  false",
    "false, true,  false, false, false"
  })
  void redelivery_waitsOnlyWhileTheSameMessageIsBeingHandled(
      boolean sameId, boolean inHandler, boolean inBatch, boolean abandoned, boolean waits) {
    InboundDelivery first = Deliveries.of(1, null, 1);
    InboundDelivery second = Deliveries.of(sameId ? 1 : 2, null, 1);
    if (inHandler) {
      new UnsettledDeliveries(() -> true).start(first, Thread.currentThread(), 0);
    }
    first.inBatch = inBatch;
    if (abandoned) {
      first.abandon();
    }

    assertThat(Redeliveries.holdBack(first, second)).isEqualTo(waits);
    assertThat(Redeliveries.removeFrom(first)).hasSize(waits ? 1 : 0);
  }
}
