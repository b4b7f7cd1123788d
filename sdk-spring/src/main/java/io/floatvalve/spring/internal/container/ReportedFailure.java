package io.floatvalve.spring.internal.container;

import io.floatvalve.internal.codec.LibraryErrors;
import java.util.regex.Pattern;
import org.springframework.amqp.AmqpException;

/**
 * Chooses the exception that Floatvalve reports for a failed call of a switched listener. Spring
 * quotes the payload and the headers when it cannot convert, validate or reply to a message, so
 * those exceptions are replaced. What the application's code has thrown or let pass stays whole.
 */
final class ReportedFailure {
  private static final Pattern READS_MESSAGES =
      Pattern.compile(
          "org\\.springframework\\.(messaging|validation|amqp\\.support|amqp\\.rabbit\\.listener)\\..*");

  /** The JDK's proxies are missing here, because they stand for the beans of the application. */
  private static final Pattern LIBRARY =
      Pattern.compile("(java|jdk\\.internal|sun|org\\.springframework)\\..*");

  private ReportedFailure() {}

  static Throwable of(Throwable failure) {
    Throwable cause = ListenerFailures.unwrap(failure);
    Throwable inner = cause.getCause();
    if (cause instanceof AmqpException && inner != null && ListenerFailures.isOfListener(inner)) {
      cause = ListenerFailures.unwrap(inner); // a recoverer has wrapped it once more
    }
    return isFromSpring(cause) ? LibraryErrors.ofReading(cause) : cause;
  }

  private static boolean isFromSpring(Throwable thrown) {
    for (StackTraceElement frame : thrown.getStackTrace()) {
      if (READS_MESSAGES.matcher(frame.getClassName()).matches()) {
        return true;
      } else if (!LIBRARY.matcher(frame.getClassName()).matches()) {
        return false;
      }
    }
    return false;
  }
}
