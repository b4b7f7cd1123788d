package io.floatvalve.faults.setups;

import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarFrame.Entry;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Describes what the network traffic shows about one entry, as the evidence for a violation. */
final class PulsarHistory {
  private PulsarHistory() {}

  static String of(Entry entry, List<PulsarFrame> frames) {
    StringBuilder text = new StringBuilder(entry.toString());
    for (PulsarFrame frame : frames) {
      String event = describe(frame, entry);
      if (event != null) {
        long millis =
            TimeUnit.NANOSECONDS.toMillis(frame.seen().nanos() - frames.get(0).seen().nanos());
        text.append(
            "%n    %6d ms, connection %d: %s".formatted(millis, frame.seen().connection(), event));
      }
    }
    return text.toString();
  }

  private static @Nullable String describe(PulsarFrame frame, Entry entry) {
    if (frame instanceof PulsarFrame.Message sent && sent.entry().equals(entry)) {
      return "%d messages sent to consumer %d".formatted(sent.messages(), sent.consumer());
    } else if (frame instanceof PulsarFrame.Ack ack && ack.entries().contains(entry)) {
      return "acknowledged, except " + ack.remaining().getOrDefault(entry, Set.of());
    } else if (frame instanceof PulsarFrame.RedeliverUnacknowledged request
        && (request.entries().isEmpty() || request.entries().contains(entry))) {
      return "returned by consumer " + request.consumer();
    } else if (frame instanceof PulsarFrame.Subscribe opened) {
      return "consumer %d subscribes to %s".formatted(opened.consumer(), opened.topic());
    } else if (frame instanceof PulsarFrame.CloseConsumer closed) {
      return "consumer %d is closed (%s)".formatted(closed.consumer(), frame.seen().direction());
    }
    return null;
  }
}
