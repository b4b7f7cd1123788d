package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.spi.Received;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads the trace ID from a message's W3C header {@code traceparent}, so that the log line about a
 * failed message can be matched with its trace. It is used when no tracing interceptor has set the
 * ID, for example because the message could not be decoded.
 */
final class TraceHeader {
  private static final Pattern FORMAT = Pattern.compile("[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-");

  private TraceHeader() {}

  static @Nullable String traceId(Received received) {
    try {
      if (received.message().headers().get("traceparent") instanceof String header) {
        Matcher parts = FORMAT.matcher(header);
        return parts.lookingAt() ? parts.group(1) : null;
      }
    } catch (Throwable e) {
      // A message that cannot be converted must still be retried or dead-lettered.
    }
    return null;
  }
}
