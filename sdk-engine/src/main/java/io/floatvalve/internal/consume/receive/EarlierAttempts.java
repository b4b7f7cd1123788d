package io.floatvalve.internal.consume.receive;

import io.floatvalve.internal.consume.failure.OutageFailureHeader;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.flow.OutageHistory;
import io.floatvalve.internal.spi.Received;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Keeps a lost channel from resetting the attempt count of a message, which could then fail forever
 * without reaching {@code maxAttempts}.
 *
 * <p>A message that is retried in memory, as in an ordered consumer, has its count in no header.
 * When its channel is lost, this class remembers the count under the message's fingerprint, and
 * returns it when the broker redelivers the message to this consumer. For example, a message that
 * has failed three times continues with attempt 4. At most 30,000 counts are kept, and they are
 * valid for a day.
 *
 * <p>It also remembers which messages have kept failing with an outage failure while others
 * succeeded. The broker redelivers them all in a row, which would look like an outage. And it
 * remembers when their {@code maxOutage} has begun, which can be longer than a consumer timeout.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class EarlierAttempts {
  // Another process may receive a message, so its entry may never be used.
  private static final int MAX_MESSAGES = 30_000;
  private static final long MAX_AGE_NANOS = Duration.ofDays(1).toNanos();

  /** What is known about a message beyond its headers. */
  record Attempts(int count, OutageHistory outage, long lostNanos) {
    static final Attempts NONE = new Attempts(0, OutageHistory.NONE, 0);

    /** Combines the remembered outage failures with those in the headers of the message. */
    OutageHistory outageOf(Received message) {
      OutageHistory stored = OutageFailureHeader.readHistory(message);
      OutageHistory known = outage.hasFailed() ? stored.withLast(outage.last()) : stored;
      Long first = outage.firstNanos();
      return first == null ? known : known.begunAt(first);
    }
  }

  private final Map<Object, Attempts> byFingerprint = new LinkedHashMap<>();

  public void remember(UnsettledDeliveries unsettled, long now) {
    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      boolean retried = d.localAttempts() > 0 || d.outage().keepsFailing();
      boolean hasHistory =
          (retried || d.outage().firstNanos() != null) && d.stage() != Stage.SETTLED_IN_HANDLER;
      Object fingerprint = hasHistory ? d.received().fingerprint() : null;
      if (fingerprint != null) {
        OutageHistory outage = retried ? d.outage() : d.outage().withLast(null);
        byFingerprint.put(fingerprint, new Attempts(d.localAttempts(), outage, now));
      }
      if (byFingerprint.size() > MAX_MESSAGES) {
        byFingerprint.remove(byFingerprint.keySet().iterator().next());
      }
    }
  }

  /** Returns the failed attempts of a message. Of equal messages, only the first gets them. */
  Attempts remove(Received message, long now) {
    if (byFingerprint.isEmpty() || !message.redelivered()) {
      return Attempts.NONE;
    }
    Attempts earlier = byFingerprint.remove(message.fingerprint());
    return earlier == null || now - earlier.lostNanos > MAX_AGE_NANOS ? Attempts.NONE : earlier;
  }
}
