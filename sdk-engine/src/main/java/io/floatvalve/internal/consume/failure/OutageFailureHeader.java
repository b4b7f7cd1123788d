package io.floatvalve.internal.consume.failure;

import io.floatvalve.internal.flow.BackOffRule.OutageFailure;
import io.floatvalve.internal.flow.OutageHistory;
import io.floatvalve.internal.spi.Received;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Writes and reads the header in which a retry carries its message's last outage failure, which is
 * an exception that matches {@code backOffOn}. The instance that receives the retry needs it to
 * tell whether other messages have succeeded since then: see {@link
 * io.floatvalve.internal.flow.BackOffRule}.
 *
 * <p>The header is {@code x-floatvalve-refusal} on RabbitMQ and {@code floatvalve-refusal} on
 * Pulsar. Its value is a random number that identifies the message, in hexadecimal, then "@" and
 * the time of the failure in microseconds since 1970. For example: {@code 1f3b@1700000000000000}.
 * The number is odd. For a message that keeps failing while others succeed, it is lowered by one,
 * because earlier releases could not read a further field. For the same reason, it begins with
 * {@code ffffffff} if the message was handed over without a call.
 *
 * <p>If the consumer has a last attempt, a second header has the message's first outage failure, in
 * the same form. It counts only if both numbers name the same message, because earlier releases on
 * Pulsar copy it into dead letters and replays, where its time must not go on.
 */
public final class OutageFailureHeader {
  private static final long MAX_AGE_MICROS = 365L * 24 * 3_600 * 1_000_000;

  private OutageFailureHeader() {}

  public static @Nullable String write(@Nullable OutageFailure failure) {
    if (failure == null) {
      return null;
    }
    long ageMicros = (System.nanoTime() - failure.nanos()) / 1_000;
    long number = failure.keepsFailing() ? failure.message() & ~1 : failure.message();
    return Long.toHexString(number) + '@' + (epochMicros() - ageMicros);
  }

  /** A text that cannot be read counts as no failure, and a time in the future as now. */
  static @Nullable OutageFailure read(@Nullable String text) {
    int at = text == null ? -1 : text.indexOf('@');
    if (text == null || at < 0) {
      return null;
    }
    try {
      long micros = Math.max(0, Long.parseLong(text.substring(at + 1)));
      long ageMicros = Math.max(0, Math.min(MAX_AGE_MICROS, epochMicros() - micros));
      long number = Long.parseUnsignedLong(text, 0, at, 16);
      return new OutageFailure(
          number | 1, System.nanoTime() - 1_000 * ageMicros, number % 2 == 0, 0);
    } catch (NumberFormatException e) {
      return null;
    }
  }

  /** Returns the header with the first outage failure of a message, or null. */
  public static @Nullable String writeFirst(OutageHistory history) {
    OutageFailure last = history.last();
    Long nanos = history.firstNanos();
    return last == null || nanos == null
        ? null
        : write(new OutageFailure(last.message(), nanos, false, 0));
  }

  /** Reads both headers of a message. */
  public static OutageHistory readHistory(Received message) {
    OutageFailure last = read(message.outageFailure());
    if (last == null) {
      return OutageHistory.NONE;
    }
    OutageFailure first = read(message.firstOutageFailure());
    return new OutageHistory(
        last, first == null || first.message() != last.message() ? null : first.nanos());
  }

  private static long epochMicros() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1_000_000 + now.getNano() / 1_000;
  }
}
