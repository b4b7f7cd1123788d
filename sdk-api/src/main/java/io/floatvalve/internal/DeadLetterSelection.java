package io.floatvalve.internal;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Applies filters and a limit to the dead letters that an adapter reads. */
record DeadLetterSelection(
    DeadLetterReader.Source source,
    String name,
    @Nullable String group,
    Predicate<DeadLetter> wanted,
    long max,
    @Nullable String origin)
    implements DeadLetters {

  static DeadLetters all(DeadLetterReader.Source source, String name) {
    return new DeadLetterSelection(
        source, requireName("name", name), null, letter -> true, Long.MAX_VALUE, null);
  }

  private static String requireName(String what, String value) {
    if (Objects.requireNonNull(value, what).isBlank()) {
      throw new IllegalArgumentException(what + " must not be empty");
    }
    return value;
  }

  @Override
  public DeadLetters subscription(String subscription) {
    return new DeadLetterSelection(
        source, name, requireName("subscription", subscription), wanted, max, origin);
  }

  @Override
  public DeadLetters filter(Predicate<? super DeadLetter> filter) {
    Objects.requireNonNull(filter, "filter");
    return new DeadLetterSelection(source, name, group, wanted.and(filter), max, origin);
  }

  @Override
  public DeadLetters limit(long count) {
    if (count < 1) {
      throw new IllegalArgumentException("limit must be at least 1, was " + count);
    }
    return new DeadLetterSelection(source, name, group, wanted, count, origin);
  }

  @Override
  public DeadLetters defaultOrigin(String defaultOrigin) {
    return new DeadLetterSelection(
        source, name, group, wanted, max, requireName("defaultOrigin", defaultOrigin));
  }

  @Override
  public long forEach(Consumer<? super DeadLetter> action) {
    Objects.requireNonNull(action, "action");
    try (DeadLetterReader reader = source.open(name, group, new Outcomes())) {
      return select(reader, action);
    }
  }

  @Override
  public long replay() {
    Outcomes outcomes = new Outcomes();
    try (DeadLetterReader reader = source.open(name, group, outcomes)) {
      select(reader, letter -> replay(reader, letter.origin(), outcomes));
    } catch (BrokerException e) {
      throw outcomes.replayed == 0 ? e : incomplete(outcomes, "then stopped: " + e.getMessage(), e);
    }
    if (outcomes.refused > 0) {
      throw incomplete(
          outcomes,
          "but not "
              + outcomes.refused
              + " more, which stay there. First cause: "
              + outcomes.firstRefusal,
          null);
    }
    return outcomes.replayed;
  }

  private static void replay(DeadLetterReader reader, @Nullable String to, Outcomes outcomes) {
    if (to == null) {
      outcomes.refused("the message does not name its origin. Set a default origin");
    } else {
      reader.replay(to);
    }
  }

  private MessagingException incomplete(Outcomes outcomes, String why, @Nullable Throwable cause) {
    return new MessagingException(
        Printable.text(
            "Replayed " + outcomes.replayed + " of the dead letters in '" + name + "', " + why),
        cause);
  }

  private long select(DeadLetterReader reader, Consumer<? super DeadLetter> action) {
    long count = 0;
    while (count < max) {
      DeadLetter letter = next(reader);
      if (letter == null) {
        break;
      }
      if (wanted.test(letter)) {
        action.accept(letter);
        count++;
      }
    }
    return count;
  }

  private @Nullable DeadLetter next(DeadLetterReader reader) {
    if (Thread.currentThread().isInterrupted()) {
      throw new BrokerException(Kind.CLOSED, "interrupted while reading '" + name + "'", null);
    }
    DeadLetter letter = reader.next();
    return letter == null || letter.origin() != null
        ? letter
        : new DeadLetter(
            letter.message(), origin, letter.reason(), letter.attempts(), letter.failedAt());
  }

  private static final class Outcomes implements DeadLetterReader.Listener {
    private long replayed;
    private long refused;
    private String firstRefusal = "";

    @Override
    public void replayed() {
      replayed++;
    }

    @Override
    public void refused(String reason) {
      if (refused++ == 0) {
        firstRefusal = reason;
      }
    }
  }
}
