package io.floatvalve.rabbitmq.internal.delivery;

import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The prefetched messages of one channel that the engine has not polled yet, oldest first, and
 * their total size. The lock of the subscription guards this object, except for {@link #count}.
 */
public final class WaitingMessages {
  private final ArrayDeque<ReceivedMessage> messages = new ArrayDeque<>();
  private long bytes;
  private volatile int count;

  public void add(ReceivedMessage message) {
    messages.add(message);
    bytes += message.bytes();
    count = messages.size();
  }

  public @Nullable ReceivedMessage poll() {
    ReceivedMessage next = messages.poll();
    if (next != null) {
      bytes -= next.bytes();
      count = messages.size();
    }
    return next;
  }

  public @Nullable ReceivedMessage peek() {
    return messages.peek();
  }

  /** Keeps the first messages. Removes and returns those of the others that the filter accepts. */
  public List<ReceivedMessage> removeBeyond(int keep, Predicate<ReceivedMessage> filter) {
    List<ReceivedMessage> removed = new ArrayList<>();
    int all = messages.size();
    for (int i = 0; i < all; i++) {
      ReceivedMessage next = messages.remove();
      if (i >= keep && filter.test(next)) {
        bytes -= next.bytes();
        removed.add(next);
      } else {
        messages.add(next);
      }
    }
    count = messages.size();
    return removed;
  }

  /** Sorts up to the last message that matches. Equal messages keep their order. */
  public void sortUpToLast(Predicate<ReceivedMessage> matches, Comparator<ReceivedMessage> order) {
    List<ReceivedMessage> sorted = new ArrayList<>(messages);
    int end = sorted.size();
    while (end > 0 && !matches.test(sorted.get(end - 1))) {
      end--;
    }
    sorted.subList(0, end).sort(order);
    messages.clear();
    messages.addAll(sorted);
  }

  public void clear() {
    messages.clear();
    bytes = 0;
    count = 0;
  }

  public int count() {
    return count;
  }

  public long bytes() {
    return bytes;
  }
}
