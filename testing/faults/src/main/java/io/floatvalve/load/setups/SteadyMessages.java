package io.floatvalve.load.setups;

import io.floatvalve.Delivery;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The messages of the steady load. Unlike a {@link Ledger}, it forgets each finished message, so it
 * does not grow.
 */
final class SteadyMessages {
  // Prime numbers, so that the failures reach all queues.
  private static final int FAILS_ONCE = 53;
  private static final int ALWAYS_FAILS = 499;
  private static final int NUMBERS_SHOWN = 10;

  /** The destinations of messages that have no outcome, or are confirmed and still missing. */
  private final Map<Integer, String> unfinished = new ConcurrentHashMap<>();

  private final AtomicInteger published = new AtomicInteger();
  private final AtomicInteger confirmed = new AtomicInteger();
  private final AtomicInteger failures = new AtomicInteger();
  private final AtomicInteger deadLetters = new AtomicInteger();

  void publish(Publisher<byte[]> publisher, String destination) {
    int number = published.getAndIncrement();
    unfinished.put(number, destination);
    var unused =
        publisher
            .publishAsync(Ledger.payload(number), message -> message.key("key " + number % 7))
            .thenAccept(
                outcome -> {
                  if (outcome.kind() == PublishOutcome.Kind.CONFIRMED) {
                    confirmed.incrementAndGet();
                  } else {
                    unfinished.remove(number);
                  }
                });
  }

  /** Returns whether this attempt to handle a message succeeds. */
  boolean attempt(Delivery<byte[]> delivery) {
    int number = Ledger.number(delivery.value());
    if (number % ALWAYS_FAILS == 0 || (number % FAILS_ONCE == 0 && delivery.attempt() == 1)) {
      failures.incrementAndGet();
      return false;
    }
    unfinished.remove(number);
    return true;
  }

  void readDeadLetter(Delivery<byte[]> delivery) {
    deadLetters.incrementAndGet();
    unfinished.remove(Ledger.number(delivery.value()));
  }

  boolean allFinished() {
    return unfinished.isEmpty();
  }

  List<String> violations() {
    if (confirmed.get() == 0) {
      return List.of("no message was confirmed");
    }
    var shown = unfinished.entrySet().stream().limit(NUMBERS_SHOWN).toList();
    return shown.isEmpty()
        ? List.of()
        : List.of(unfinished.size() + " messages are lost or have no outcome, such as " + shown);
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%,d published, %,d confirmed, %,d unfinished, %,d failed attempts, %,d dead letters",
        published.get(),
        confirmed.get(),
        unfinished.size(),
        failures.get(),
        deadLetters.get());
  }
}
