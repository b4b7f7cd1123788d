package io.floatvalve.internal.consume.state;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Collects the messages for the next call of a batch handler. The batch is due when it has {@code
 * maxMessages} messages, or when its first message has waited for {@code maxWait}.
 *
 * <p>Its messages count as waiting until the call starts. So a pause does not wait for them, and
 * closing the consumer requeues them. Guarded by the consumer's lock.
 */
public final class OpenBatch {
  private final int maxMessages;
  private final long maxWaitNanos;
  private final Set<KeyOrder.Key> keys = new HashSet<>();
  private List<InboundDelivery> messages = new ArrayList<>();

  private boolean waitSkipped;
  private boolean hasOutageFailure;

  OpenBatch(int maxMessages, Duration maxWait) {
    this.maxMessages = maxMessages;
    this.maxWaitNanos = maxWait.toNanos();
  }

  public void add(InboundDelivery d) {
    messages.add(d);
    d.inBatch = true;
    hasOutageFailure |= d.outage().hasFailed();
    if (d.key() != null) {
      keys.add(d.key());
    }
  }

  public boolean has(KeyOrder.@Nullable Key key) {
    return keys.contains(key);
  }

  public List<InboundDelivery> messages() {
    return messages;
  }

  boolean hasOutageFailure() {
    return hasOutageFailure;
  }

  public boolean isFull() {
    return messages.size() >= maxMessages;
  }

  /** Returns the time at which the first message has waited long enough. */
  public long dueNanos() {
    return messages.get(0).receivedNanos() + maxWaitNanos;
  }

  public boolean isDue(long now) {
    return !messages.isEmpty() && (mustStart() || now - dueNanos() >= 0);
  }

  /** Returns whether the batch must not wait for further messages, whatever the time. */
  public boolean mustStart() {
    return isFull() || waitSkipped;
  }

  public void skipWait() {
    waitSkipped = !messages.isEmpty();
  }

  public List<InboundDelivery> removeAll() {
    waitSkipped = false;
    hasOutageFailure = false;
    List<InboundDelivery> all = messages;
    messages = new ArrayList<>();
    keys.clear();
    all.forEach(each -> each.inBatch = false);
    return all;
  }
}
