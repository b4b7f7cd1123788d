package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code orderedBy}: messages with the same key are handled one after the other, in the
 * order of their arrival, while different keys are handled in parallel. With {@code ordered()}, all
 * messages have the same key.
 *
 * <p>A message owns its key until it is settled, also while it waits for a retry in memory. Later
 * messages wait in a queue for that key. For example, if A1, A2 and B1 arrive, A1 and B1 start at
 * once, and A2 starts when A1 is settled. Only messages in the same batch can own a key together.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class KeyOrder {
  /**
   * A message key. While one message with this key is being handled or retried, later messages with
   * the key wait.
   */
  public static final class Key {
    private final String name;
    private final ArrayDeque<InboundDelivery> waiting = new ArrayDeque<>(2);

    /** Whether the current message has failed and waits for its next attempt. */
    private boolean failing;

    /** How many messages may be handled now. Several only if they are in the same batch. */
    private int owners;

    private Key(String name) {
      this.name = name;
    }

    public boolean isFailing() {
      return failing;
    }

    public String name() {
      return name;
    }
  }

  /** The state of a delivery that only {@link KeyOrder} changes. */
  public abstract static class KeyedEntry extends UnsettledDeliveries.Entry {
    private @Nullable Key key;
    private boolean ownsKey;

    /** Returns the key that the delivery owns or waits for; null until it has asked for one. */
    public final @Nullable Key key() {
      return key;
    }

    final void takeOverKey(KeyedEntry lastAttempt) {
      key = lastAttempt.key;
      ownsKey = lastAttempt.ownsKey;
      lastAttempt.ownsKey = false;
    }

    /** Must follow {@link KeyOrder#release}. A further attempt then asks for the key again. */
    public final void forgetKey() {
      key = null;
    }
  }

  private final Map<String, Key> keys = new HashMap<>();

  /**
   * Returns true if a message with the key {@code name} may be handled now. Otherwise the message
   * waits until {@link #release} returns it.
   */
  public boolean acquire(String name, InboundDelivery d) {
    Key key = keys.get(name);
    if (key == null) {
      key = new Key(name);
      keys.put(name, key);
      own(key, d);
    } else {
      key.waiting.add(d);
    }
    KeyedEntry entry = d;
    entry.key = key;
    return entry.ownsKey;
  }

  /**
   * Must be called when a message was settled. Returns the next message with the same key, or null.
   */
  public @Nullable InboundDelivery release(KeyedEntry d) {
    Key key = d.key;
    if (key == null || !d.ownsKey) {
      return null;
    }
    d.ownsKey = false;
    if (--key.owners > 0) {
      return null;
    }
    key.failing = false;
    InboundDelivery next = key.waiting.poll();
    if (next == null) {
      keys.remove(key.name);
    } else {
      own(key, next);
    }
    return next;
  }

  /**
   * Must be called when a failed message waits for its next attempt. Later messages with the same
   * key must wait too. They no longer count as waiting for a handler, so that messages with other
   * keys can be received.
   */
  public void markKeyAsFailing(KeyedEntry failed, UnsettledDeliveries unsettled) {
    Key key = failed.key;
    if (key != null) {
      key.failing = true;
      key.waiting.forEach(each -> unsettled.changeStage(each, Stage.DELAYED));
    }
  }

  private static void own(Key key, KeyedEntry d) {
    d.ownsKey = true;
    key.owners++;
  }

  /**
   * Returns the first message that waits for a key, which may now join the batch that has the key.
   */
  public @Nullable InboundDelivery share(Key key) {
    InboundDelivery next = key.waiting.poll();
    if (next != null) {
      own(key, next);
    }
    return next;
  }

  /** Undoes {@link #share}. Returns the message if no earlier one has its key; otherwise null. */
  public @Nullable InboundDelivery putBack(InboundDelivery d) {
    Objects.requireNonNull(d.key()).waiting.addFirst(d);
    return release(d);
  }

  /** Returns how many messages own a key or wait for it. */
  public int messagesOf(String name) {
    Key key = keys.get(name);
    return key == null ? 0 : key.owners + key.waiting.size();
  }

  public int withWaitingMessages() {
    return (int) keys.values().stream().filter(key -> !key.waiting.isEmpty()).count();
  }

  /** Returns how many messages wait for a key whose current message has not failed. */
  public int waitingBehindWorkingKeys() {
    return keys.values().stream().mapToInt(key -> key.failing ? 0 : key.waiting.size()).sum();
  }

  public boolean isAnyBusy() {
    return !keys.isEmpty();
  }

  /**
   * Removes all waiting messages, because the channel was lost or the consumer closes. The broker
   * redelivers them. Keeps the keys, because new messages must still wait for running handlers.
   */
  public void clearWaiting() {
    keys.values().forEach(key -> key.waiting.clear());
  }
}
