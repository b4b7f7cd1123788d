package io.floatvalve.faults.setups;

import io.floatvalve.Delivery;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Violation;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pulsar.client.api.Message;
import org.jspecify.annotations.Nullable;

/** Compares each delivery with the plan, and decides whether its attempt fails. Thread-safe. */
final class PulsarAttempts {
  private final List<PulsarOrder> orders;
  private final int maxAttempts;
  private final Ledger ledger;
  private final Set<Integer> failedFinally = ConcurrentHashMap.newKeySet();
  private final Set<Integer> failedInPlainConsumer = ConcurrentHashMap.newKeySet();
  private volatile long lastAttemptNanos = System.nanoTime();

  PulsarAttempts(List<PulsarOrder> orders, int maxAttempts, Ledger ledger) {
    this.orders = orders;
    this.maxAttempts = maxAttempts;
    this.ledger = ledger;
  }

  boolean succeeds(Delivery<?> delivery) {
    lastAttemptNanos = System.nanoTime();
    int attempt = delivery.attempt();
    PulsarOrder order =
        compare(delivery.value(), delivery.unwrap(Message.class), "attempt " + attempt);
    if (attempt > order.failures()) {
      ledger.account("handled", order.number());
      return true;
    }
    ledger.count("failed attempts");
    if (attempt >= maxAttempts) {
      failedFinally.add(order.number());
    }
    return false;
  }

  /** A message fails once at most in the plain consumer, which has no dead letters. */
  boolean succeedsInPlainConsumer(Message<?> message) {
    lastAttemptNanos = System.nanoTime();
    PulsarOrder order = compare(message.getValue(), message, "the plain consumer");
    if (order.failures() > 0 && failedInPlainConsumer.add(order.number())) {
      return false;
    }
    ledger.account("handled by the plain consumer", order.number());
    return true;
  }

  void recordDeadLetter(Message<?> message) {
    int number = compare(message.getValue(), message, "the dead letters").number();
    ledger.account("found in dead letters", number);
    if (!hasFailedFinally(number)) {
      ledger.judge(number, Violation.EARLY_DEAD_LETTER, true);
    }
  }

  void recordStranded(Message<?> message) {
    int number = compare(message.getValue(), message, "the backlog").number();
    if (ledger.missing().contains(number)) {
      ledger.count("stranded"); // it stays missing
    }
  }

  private PulsarOrder compare(@Nullable Object value, Message<?> message, String where) {
    PulsarOrder order = orders.get(Integer.parseInt(message.getProperty(PulsarOrder.NUMBER)));
    PulsarOrder.Content seen = PulsarOrder.Content.of(value, message);
    if (!seen.equals(order.content())) {
      ledger.violation("changed in " + where + ": " + order.content() + " is " + seen);
    }
    return order;
  }

  boolean hasFailedFinally(int number) {
    return failedFinally.contains(number);
  }

  /** Starts {@link #sinceLastAttempt} again, because messages have become available. */
  void expectMore() {
    lastAttemptNanos = System.nanoTime();
  }

  Duration sinceLastAttempt() {
    return Duration.ofNanos(System.nanoTime() - lastAttemptNanos);
  }
}
