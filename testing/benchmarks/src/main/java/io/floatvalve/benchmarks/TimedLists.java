package io.floatvalve.benchmarks;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/** Repeats a list of payloads until a time has passed, so that all runs are about equally long. */
final class TimedLists {
  private final List<byte[]> list;
  private final long endNanos;
  private final AtomicInteger messages = new AtomicInteger();

  TimedLists(int length, int bytes, Duration time) {
    list = Collections.nCopies(length, new byte[bytes]);
    endNanos = System.nanoTime() + time.toNanos();
  }

  /** Returns how many messages were published. */
  int publishWith(BulkSender sender, String destination) throws Exception {
    sender.publish(
        destination,
        () ->
            Stream.generate(() -> list)
                .takeWhile(next -> endNanos - System.nanoTime() > 0)
                .map(this::count)
                .iterator());
    return messages.get();
  }

  private List<byte[]> count(List<byte[]> next) {
    messages.addAndGet(next.size());
    return next;
  }
}
