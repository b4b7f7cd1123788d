package io.floatvalve.jdbc.internal.inbox;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.ObjLongConsumer;

/** Counts the messages that the inbox has skipped, by the name of their consumer. Thread-safe. */
public final class Duplicates {
  private final Map<String, LongAdder> counts = new ConcurrentHashMap<>();

  void add(String consumer, int skipped) {
    counts.computeIfAbsent(consumer, name -> new LongAdder()).add(skipped);
  }

  public void forEach(ObjLongConsumer<String> action) {
    counts.forEach((consumer, count) -> action.accept(consumer, count.sum()));
  }
}
