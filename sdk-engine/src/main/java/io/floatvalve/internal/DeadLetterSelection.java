package io.floatvalve.internal;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.rate.EvenRateLimit;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.internal.spi.DeadLetterReader.Request;
import io.floatvalve.internal.spi.DeadLetterReader.Route;
import java.util.Iterator;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@link DeadLetters} for all brokers. The adapter supplies a {@link DeadLetterReader}.
 * This class applies the filters, the limit and the rate limit to what it reads, and chooses where
 * each message is replayed. Immutable.
 */
final class DeadLetterSelection implements DeadLetters {
  private static final long RESERVE_AGAIN_NANOS = 100_000_000;

  private final DeadLetterReader.Source source;
  private final String name;
  private final Settings settings;

  /** Changed only before a selection receives it. */
  private static final class Settings {
    @Nullable String subscription;
    Predicate<DeadLetter> wanted = letter -> true;
    long max = Long.MAX_VALUE;
    @Nullable String origin;
    @Nullable String destination;
    @Nullable EvenRateLimit rate;
    boolean anyQueue;
    Listener listener = new Listener() {};

    Settings copy() {
      Settings copy = new Settings();
      copy.subscription = subscription;
      copy.wanted = wanted;
      copy.max = max;
      copy.origin = origin;
      copy.destination = destination;
      copy.rate = rate;
      copy.anyQueue = anyQueue;
      copy.listener = listener;
      return copy;
    }
  }

  private DeadLetterSelection(DeadLetterReader.Source source, String name, Settings settings) {
    this.source = source;
    this.name = name;
    this.settings = settings;
  }

  static DeadLetters all(DeadLetterReader.Source source, String name) {
    return new DeadLetterSelection(source, requireName("name", name), new Settings());
  }

  private static String requireName(String what, String value) {
    if (Objects.requireNonNull(value, what).isBlank()) {
      throw new IllegalArgumentException(what + " must not be empty");
    }
    return value;
  }

  private DeadLetterSelection with(Consumer<Settings> change) {
    Settings changed = settings.copy();
    change.accept(changed);
    return new DeadLetterSelection(source, name, changed);
  }

  @Override
  public DeadLetters subscription(String subscription) {
    return with(s -> s.subscription = requireName("subscription", subscription));
  }

  @Override
  public DeadLetters filter(Predicate<? super DeadLetter> filter) {
    return with(s -> s.wanted = s.wanted.and(Objects.requireNonNull(filter, "filter")));
  }

  @Override
  public DeadLetters limit(long count) {
    if (count < 1) {
      throw new IllegalArgumentException("limit must be at least 1, was " + count);
    }
    return with(s -> s.max = count);
  }

  @Override
  public DeadLetters defaultOrigin(String defaultOrigin) {
    return with(s -> s.origin = requireName("defaultOrigin", defaultOrigin));
  }

  @Override
  public DeadLetters replayTo(String destination) {
    return with(s -> s.destination = requireName("replayTo", destination));
  }

  @Override
  public DeadLetters rateLimit(RateLimit limit) {
    if (!(Objects.requireNonNull(limit, "limit") instanceof EvenRateLimit.Source rate)
        || rate.limiter().isByPartition()) {
      throw new IllegalArgumentException(
          "rateLimit must come from a static method of RateLimit, without perPartition");
    }
    return with(s -> s.rate = rate.limiter());
  }

  @Override
  public DeadLetters anyQueue() {
    return with(s -> s.anyQueue = true);
  }

  @Override
  public DeadLetters listener(Listener listener) {
    return with(s -> s.listener = Objects.requireNonNull(listener, "listener"));
  }

  @Override
  public long forEach(Consumer<? super DeadLetter> action) {
    Objects.requireNonNull(action, "action");
    try (DeadLetterReader reader = source.open(request(false), outcomes("Listed"))) {
      return select(reader, reader::next, action);
    }
  }

  @Override
  public long replay() {
    DeadLetterOutcomes outcomes = outcomes("Replayed");
    return run(
        outcomes,
        reader -> select(reader, reader::next, letter -> route(letter, outcomes, reader::replay)));
  }

  /** Sends one at a time, so that the caller knows where to continue after a failure. */
  @Override
  public long replay(Iterable<DeadLetter> letters) {
    Iterator<DeadLetter> given = Objects.requireNonNull(letters, "letters").iterator();
    DeadLetterOutcomes outcomes = outcomes("Replayed");
    return run(
        outcomes,
        reader ->
            select(
                reader,
                wanted -> given.hasNext() ? Objects.requireNonNull(given.next(), "letter") : null,
                letter -> {
                  route(letter, outcomes, route -> reader.send(letter.message(), route));
                  reader.flush();
                  outcomes.stopIfRefused();
                }));
  }

  @Override
  public long delete(Consumer<? super DeadLetter> before) {
    return delete(Objects.requireNonNull(before, "before"), outcomes("Deleted"));
  }

  @Override
  public long delete(Consumer<? super DeadLetter> before, Runnable commit) {
    Objects.requireNonNull(before, "before");
    Objects.requireNonNull(commit, "commit");
    var outcomes = new DeadLetterOutcomes("Deleted", name, settings.listener, commit);
    return with(s ->
            s.wanted = letter -> outcomes.inTransaction(() -> settings.wanted.test(letter)))
        .delete(letter -> outcomes.inTransaction(() -> save(letter, before)), outcomes);
  }

  private long delete(Consumer<? super DeadLetter> before, DeadLetterOutcomes outcomes) {
    return run(
        outcomes,
        reader ->
            select(
                reader,
                reader::next,
                letter -> {
                  before.accept(letter);
                  reader.delete();
                }));
  }

  private static boolean save(DeadLetter letter, Consumer<? super DeadLetter> before) {
    before.accept(letter);
    return true;
  }

  private Request request(boolean removes) {
    boolean unmarked = settings.origin != null || settings.destination != null;
    return new Request(name, settings.subscription, settings.anyQueue, unmarked, removes);
  }

  private DeadLetterOutcomes outcomes(String verb) {
    return new DeadLetterOutcomes(verb, name, settings.listener, () -> {});
  }

  private long run(DeadLetterOutcomes outcomes, Consumer<DeadLetterReader> work) {
    try (DeadLetterReader reader = source.open(request(true), outcomes)) {
      work.accept(reader);
    } catch (BrokerException e) {
      throw outcomes.stoppedBy(e);
    }
    return outcomes.result();
  }

  private void route(DeadLetter letter, DeadLetterOutcomes outcomes, Consumer<Route> sender) {
    String origin = letter.origin() == null ? settings.destination : letter.origin();
    if (origin == null) {
      outcomes.refused("the message does not name its origin. Set a default origin");
    } else {
      sender.accept(new Route(origin, settings.destination));
    }
  }

  private long select(
      DeadLetterReader reader,
      LongFunction<@Nullable DeadLetter> letters,
      Consumer<? super DeadLetter> action) {
    Flushes flushes = new Flushes(reader);
    long count = 0;
    while (count < settings.max) {
      DeadLetter letter = next(letters, settings.max - count);
      if (letter == null) {
        break;
      }
      if (settings.wanted.test(letter)) {
        awaitRate(flushes, letter.message().payload().length);
        action.accept(letter);
        count++;
      }
    }
    return count;
  }

  private @Nullable DeadLetter next(LongFunction<@Nullable DeadLetter> letters, long wanted) {
    if (Thread.currentThread().isInterrupted()) {
      throw interrupted();
    }
    DeadLetter letter = letters.apply(wanted);
    return letter == null || letter.origin() != null
        ? letter
        : new DeadLetter(
            letter.message(),
            settings.origin,
            letter.reason(),
            letter.attempts(),
            letter.failedAt());
  }

  /**
   * Flushes a reader under a rate limit, because it buffers replayed messages, and would otherwise
   * send them in bursts. A flush waits for confirms, so one for each message would collapse the
   * rate on a slow broker. After a flush, messages therefore collect for as long as it took, but at
   * most for a second.
   */
  private static final class Flushes {
    private final DeadLetterReader reader;
    private long nextNanos = System.nanoTime();

    Flushes(DeadLetterReader reader) {
      this.reader = reader;
    }

    void beforeWaitingUntil(long dueNanos) {
      if (dueNanos - nextNanos >= 0) {
        long start = System.nanoTime();
        reader.flush();
        long end = System.nanoTime();
        nextNanos = end + Math.min(end - start, TimeUnit.SECONDS.toNanos(1));
      }
    }
  }

  private void awaitRate(Flushes flushes, int bytes) {
    EvenRateLimit rate = settings.rate;
    for (long wait = -1; rate != null && wait < 0; ) {
      wait = rate.reserve(bytes, "");
      if (wait != 0) {
        long due = System.nanoTime() + (wait < 0 ? RESERVE_AGAIN_NANOS : wait);
        flushes.beforeWaitingUntil(due);
        sleep(due - System.nanoTime());
      }
    }
  }

  private void sleep(long nanos) {
    try {
      TimeUnit.NANOSECONDS.sleep(nanos);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw interrupted();
    }
  }

  private BrokerException interrupted() {
    return new BrokerException(Kind.CLOSED, "interrupted while reading '" + name + "'", null);
  }

  @Override
  public String toString() {
    return "DeadLetters[" + name + "]";
  }
}
