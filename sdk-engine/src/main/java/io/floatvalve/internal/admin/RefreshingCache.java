package io.floatvalve.internal.admin;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Caches the responses of a server. Reading never waits: it returns the last response, and requests
 * a new one in the background if the last one is old. So the first read returns nothing.
 * Thread-safe.
 */
public final class RefreshingCache<K, V> {
  private static final int MAX_KEYS = 10_000;
  private static final String NO_ANSWER = "no answer yet";

  /**
   * A cached response.
   *
   * @param age the duration since the request
   */
  public record Cached<V>(V value, Duration age) {}

  private record Stored<V>(V value, long nanos) {}

  private static final class Entry<V> {
    // The entry's own lock guards these three fields.
    private long requestedNanos;
    private boolean requesting;
    private boolean requested;
    private volatile @Nullable Stored<V> last;
    private volatile String whyEmpty = NO_ANSWER;
  }

  private final Duration every;
  private final Duration oldest;
  private final Function<K, CompletableFuture<V>> request;
  private final LongSupplier nanoTime;
  private final Map<K, Entry<V>> entries = new ConcurrentHashMap<>();

  /**
   * Creates an empty cache.
   *
   * @param every the shortest time between two requests for a key
   * @param oldest the age after which a response is not returned any more
   * @param request sends a request for a key, without waiting for the response
   */
  public RefreshingCache(
      Duration every, Duration oldest, Function<K, CompletableFuture<V>> request) {
    this(every, oldest, request, System::nanoTime);
  }

  RefreshingCache(
      Duration every,
      Duration oldest,
      Function<K, CompletableFuture<V>> request,
      LongSupplier nanoTime) {
    this.every = every;
    this.oldest = oldest;
    this.request = request;
    this.nanoTime = nanoTime;
  }

  /** Returns the last response for a key, or empty if there is none or it is too old. */
  public Optional<Cached<V>> of(K key) {
    Entry<V> entry = entries.get(key);
    if (entry == null) {
      entries.values().removeIf(this::isAbandoned);
      if (entries.size() >= MAX_KEYS) {
        return Optional.empty();
      }
      entry = entries.computeIfAbsent(key, k -> new Entry<>());
    }
    long now = nanoTime.getAsLong();
    requestIfDue(key, entry, now);
    return last(key);
  }

  /** Like {@link #of}, but never sends a request. */
  public Optional<Cached<V>> last(K key) {
    Entry<V> entry = entries.get(key);
    Stored<V> last = entry == null ? null : entry.last;
    if (last == null) {
      return Optional.empty();
    }
    Duration age = Duration.ofNanos(Math.max(0, nanoTime.getAsLong() - last.nanos()));
    return age.compareTo(oldest) > 0
        ? Optional.empty()
        : Optional.of(new Cached<>(last.value(), age));
  }

  /** Returns whether a request for this key is waiting for its answer. */
  public boolean isRequesting(K key) {
    Entry<V> entry = entries.get(key);
    if (entry == null) {
      return false;
    }
    synchronized (entry) {
      return entry.requesting;
    }
  }

  private boolean isAbandoned(Entry<V> entry) {
    synchronized (entry) {
      return entry.requested
          && !entry.requesting
          && nanoTime.getAsLong() - entry.requestedNanos > oldest.toNanos();
    }
  }

  private void requestIfDue(K key, Entry<V> entry, long now) {
    synchronized (entry) {
      if (entry.requesting || (entry.requested && now - entry.requestedNanos < every.toNanos())) {
        return;
      }
      entry.requesting = true;
      entry.requested = true;
      entry.requestedNanos = now;
    }
    CompletableFuture<V> answer;
    try {
      answer = request.apply(key);
    } catch (RuntimeException e) {
      answer = CompletableFuture.failedFuture(e);
    }
    var unused =
        answer.whenComplete(
            (value, error) -> {
              if (error == null) {
                entry.last = new Stored<>(value, now);
                entry.whyEmpty = NO_ANSWER;
              } else {
                Throwable cause = error.getCause() == null ? error : error.getCause();
                entry.whyEmpty = String.valueOf(cause.getMessage());
              }
              synchronized (entry) {
                entry.requesting = false;
              }
            });
  }

  /** Returns why {@link #of} has no response for a key, such as the error of its last request. */
  public String whyEmpty(K key) {
    Entry<V> entry = entries.get(key);
    return entry == null ? NO_ANSWER : entry.whyEmpty;
  }
}
