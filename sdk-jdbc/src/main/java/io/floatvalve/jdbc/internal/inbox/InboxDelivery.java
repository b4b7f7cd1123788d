package io.floatvalve.jdbc.internal.inbox;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import java.time.Duration;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The delivery that an inbox handler gets. It only records the handler's decision, which takes
 * effect when the transaction has ended. Thread-safe.
 */
final class InboxDelivery<T> implements Delivery<T> {
  private final Delivery<T> target;
  private final boolean hasDeadLetters;

  // Guarded by the lock of this object.
  private @Nullable BooleanSupplier decision;
  private boolean rollsBack;
  private boolean asksForPause;
  private boolean ended;

  InboxDelivery(Delivery<T> target, boolean hasDeadLetters) {
    this.hasDeadLetters = hasDeadLetters;
    this.target = target;
  }

  /** Returns whether the handler has asked for a retry or a dead letter. */
  synchronized boolean rollsBack() {
    return rollsBack;
  }

  /** Returns whether the handler has called {@code retryAfter}. */
  synchronized boolean asksForPause() {
    return asksForPause;
  }

  /** Must be called after the transaction. A decision that is not applied is forgotten. */
  void end(boolean apply) {
    BooleanSupplier made;
    synchronized (this) {
      ended = true;
      made = decision;
    }
    if (apply && made != null) {
      boolean unused = made.getAsBoolean();
    }
  }

  private boolean decide(boolean failure, BooleanSupplier call) {
    synchronized (this) {
      if (decision != null) {
        return false;
      }
      if (!ended) {
        decision = call;
        rollsBack = failure;
        return true;
      }
    }
    return false; // a late `ack` must not settle a message whose work was rolled back
  }

  @Override
  public boolean ack() {
    return decide(false, target::ack);
  }

  @Override
  public boolean discard(String reason) {
    Objects.requireNonNull(reason, "reason");
    return decide(false, () -> target.discard(reason));
  }

  @Override
  public boolean retry() {
    return decide(true, target::retry);
  }

  @Override
  public synchronized boolean retryAfter(Duration delay) {
    Objects.requireNonNull(delay, "delay");
    boolean decided = decide(true, () -> target.retryAfter(delay));
    asksForPause |= decided;
    return decided;
  }

  @Override
  public boolean deadLetter(String reason) {
    Objects.requireNonNull(reason, "reason");
    // Without a destination, the target throws its usual error.
    return hasDeadLetters
        ? decide(true, () -> target.deadLetter(reason))
        : target.deadLetter(reason);
  }

  @Override
  public T value() {
    return target.value();
  }

  @Override
  public Message message() {
    return target.message();
  }

  @Override
  public String source() {
    return target.source();
  }

  @Override
  public int attempt() {
    return target.attempt();
  }

  @Override
  public boolean redelivered() {
    return target.redelivered();
  }

  @Override
  public <N> N unwrap(Class<N> type) {
    return target.unwrap(type);
  }

  @Override
  public String toString() {
    return target.toString();
  }
}
