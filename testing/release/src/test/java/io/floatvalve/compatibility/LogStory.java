package io.floatvalve.compatibility;

import io.floatvalve.compatibility.Orders.Storage;
import java.util.Map;
import java.util.stream.Stream;

/** The latency logs that a release leaves for a recording. {@link LogWriter} has the steps. */
enum LogStory {
  DEFAULT_QUEUE(2),
  TOPIC(2),

  /** Like {@link #DEFAULT_QUEUE}, with other names for the publishers and the consumer. */
  NON_ASCII_NAMES(12);

  /** The first two differ only in letters outside ASCII, and the last one has no others. */
  private static final Map<String, String> RENAMED =
      Map.of("orders", "größe", "billing", "grüße", "unbound", "注文");

  private final int firstFormat;

  LogStory(int firstFormat) {
    this.firstFormat = firstFormat;
  }

  static Stream<LogStory> allIn(int format) {
    return Stream.of(values()).filter(each -> format >= each.firstFormat);
  }

  Storage storage() {
    return this == TOPIC ? Storage.TOPIC : Storage.DEFAULT_QUEUE;
  }

  /** Returns what this story calls the publisher or consumer that has this name in the others. */
  String nameFor(String usual) {
    return this == NON_ASCII_NAMES ? RENAMED.get(usual) : usual;
  }
}
