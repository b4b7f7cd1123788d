package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.util.Backoff;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a consumer subscribed to all partitions of one topic. Pulsar's client reconnects a
 * partition by itself, but it gives up on a deleted topic, and the consumer of one partition does
 * not notice new partitions.
 *
 * <p>An attempt looks up the partitions, and subscribes to those that have no consumer. If their
 * topic was deleted or is denied, it removes the disconnected consumers. Each topic has its own
 * attempts, so a broken one does not delay the others.
 *
 * <p>An attempt does not create a deleted partitioned topic again, and neither does a running
 * publisher, because automatic creation would not restore its partitions. So a topic can be
 * replaced by one with fewer partitions. Without automatic creation, a consumer waits for any
 * deleted topic, even if the application had declared it.
 *
 * <p>Only one attempt runs at a time. One thread calls {@link #open}, and then one thread calls
 * {@link #check}.
 */
public final class SubscribedTopic {
  private static final Logger LOG = LoggerFactory.getLogger(SubscribedTopic.class);
  private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final long LONGEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);
  // Pulsar's client logs each failure, and an operator may deny access to a retry topic
  // permanently.
  private static final long LONGEST_RETRY_TOPIC_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(25);
  // Pulsar's client does not report why it cannot reconnect, but a lookup does.
  private static final long ASK_BROKER_AFTER_NANOS = TimeUnit.SECONDS.toNanos(2);
  // A declaration of another service occupies the topic or the subscription for a moment.
  private static final List<Long> PAUSES_FOR_DECLARATIONS_MILLIS = List.of(100L, 300L, 900L);

  private final String name;
  private final Subscription subscription;
  private final Partitions partitions;
  private final boolean isRetryTopic;
  private final Map<String, PartitionConsumer> consumers = new ConcurrentHashMap<>();
  // Removed consumers, as long as the engine has messages of them.
  private final Set<PartitionConsumer> removed = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Void> firstConsumer = new CompletableFuture<>();
  private volatile CompletableFuture<Void> attempt = CompletableFuture.completedFuture(null);
  private volatile @Nullable Throwable failure;

  // The running attempt writes the following fields.
  private volatile List<String> partitionNames = List.of();
  private volatile @Nullable List<String>
      existedAtStart; // null until the first lookup has succeeded
  private volatile int failuresInARow;
  private volatile long endedNanos;
  private volatile long pauseNanos; // before the next attempt, if a partition has no consumer

  // Only `check` uses the following fields.
  private long allUpNanos = System.nanoTime();
  private boolean logged;

  public SubscribedTopic(String name, Subscription subscription, Partitions partitions) {
    this.name = name;
    this.subscription = subscription;
    this.partitions = partitions;
    this.isRetryTopic = subscription.isRetryTopic(name);
    this.existedAtStart =
        !isRetryTopic && subscription.history().isOriginal(name) ? null : List.of();
  }

  public String name() {
    return name;
  }

  /** Starts an attempt. The result never fails: see {@link #problem}. */
  public CompletableFuture<Void> open() {
    return startAttempt(subscription.partitions(name, isSubscribed()));
  }

  /** Like {@link #open}, but creates a retry topic even if its source topic was just deleted. */
  public CompletableFuture<Void> create() {
    return startAttempt(subscription.createPartitions(name));
  }

  private CompletableFuture<Void> startAttempt(CompletableFuture<List<String>> lookup) {
    CompletableFuture<Void> started =
        lookup
            .thenCompose(
                found ->
                    firstConsumer.isDone()
                        ? subscribe(found)
                        : subscription.subscribeFirst(
                            name, found, () -> subscribePatiently(found, 0)))
            .handle(
                (nothing, error) -> {
                  endAttempt(error == null ? null : ClientErrors.cause(error));
                  return null;
                });
    attempt = started;
    return started;
  }

  /**
   * Only a Shared subscription stores retries. Other types read those that they find, so a missing
   * retry topic is not reported for them, and is looked up once an hour by default.
   */
  private boolean isRequired() {
    return !isRetryTopic || subscription.isShared();
  }

  /** The failure of the first attempt can end the start, so it must not be a matter of timing. */
  private CompletableFuture<Void> subscribePatiently(List<String> found, int pauses) {
    CompletableFuture<Void> subscribed = subscribe(found);
    if (failuresInARow > 0 || pauses == PAUSES_FOR_DECLARATIONS_MILLIS.size()) {
      return subscribed;
    }
    Executor later =
        CompletableFuture.delayedExecutor(
            PAUSES_FOR_DECLARATIONS_MILLIS.get(pauses), TimeUnit.MILLISECONDS, Runnable::run);
    return subscribed.exceptionallyCompose(
        error ->
            ClientErrors.mayBeCausedByAnotherClient(ClientErrors.cause(error))
                ? CompletableFuture.completedFuture(found)
                    .thenComposeAsync(same -> subscribePatiently(same, pauses + 1), later)
                : subscribed);
  }

  private CompletableFuture<Void> subscribe(List<String> found) {
    List<String> old = existedAtStart == null ? found : existedAtStart;
    existedAtStart = old;
    partitionNames = found;
    remove(each -> !each.lifecycle().isUp() && !found.contains(each.topic()));
    int share =
        subscription.firstPrefetch() / Math.max(1, subscription.topics().size()) / found.size();
    int prefetch = isRetryTopic ? 1 : Math.max(1, share);
    return CompletableFuture.allOf(
        found.stream()
            .filter(each -> !consumers.containsKey(each))
            .map(each -> partitions.add(each, old.contains(each), prefetch).thenAccept(this::add))
            .toArray(CompletableFuture[]::new));
  }

  private void add(PartitionConsumer subscribed) {
    consumers.put(subscribed.topic(), subscribed);
    firstConsumer.complete(null);
  }

  private void remove(Predicate<PartitionConsumer> condition) {
    for (PartitionConsumer each : List.copyOf(consumers.values())) {
      if (condition.test(each) && consumers.remove(each.topic(), each)) {
        partitions.remove(each);
        removed.add(each);
      }
    }
  }

  private void endAttempt(@Nullable Throwable cause) {
    Kind kind = cause == null ? null : ClientErrors.openFailureKind(cause);
    if (cause != null || isSubscribed()) {
      failure = cause;
    }
    if (kind == Kind.NOT_FOUND) {
      existedAtStart = List.of(); // whatever is published to it from now on is new
      subscription.history().recordMissing(name);
    }
    if (kind == Kind.NOT_FOUND || kind == Kind.REFUSED) {
      remove(each -> !each.lifecycle().isUp());
    }
    failuresInARow = cause == null ? 0 : failuresInARow + 1;
    pauseNanos = isUnused(kind) ? subscription.retryTopicSearchInterval().toNanos() : backoff();
    endedNanos = System.nanoTime();
  }

  /** Returns whether a failure only means that there is no retry topic, and none is needed. */
  private boolean isUnused(@Nullable Kind kind) {
    return !isRequired()
        && (kind == Kind.NOT_FOUND || (kind == Kind.REFUSED && partitionNames.isEmpty()));
  }

  private long backoff() {
    return Backoff.nanos(
        FIRST_PAUSE_NANOS,
        isRetryTopic ? LONGEST_RETRY_TOPIC_PAUSE_NANOS : LONGEST_PAUSE_NANOS,
        Math.max(1, failuresInARow),
        ThreadLocalRandom.current().nextDouble());
  }

  /** Removes closed consumers, and starts an attempt if one is due. Does not wait. */
  public void check(long now) {
    removed.removeIf(each -> each.unacknowledged() == 0);
    boolean allUp = true;
    for (PartitionConsumer each : consumers.values()) {
      String reason = each.lifecycle().closeReason();
      if (reason != null) {
        failure = new BrokerException(Kind.CLOSED, reason, null);
        remove(each::equals);
      } else {
        allUp &= each.lifecycle().isUp();
      }
    }
    if (allUp) {
      allUpNanos = now;
    }
    logNewProblem();
    if (attempt.isDone() && now - endedNanos >= pauseBeforeAttempt(now)) {
      var unused = open();
    }
  }

  /** Starts an attempt if a search has found more partitions. Called by the thread that checks. */
  public void expectPartitions(int count) {
    if (count > partitionNames.size() && attempt.isDone() && isSubscribed()) {
      var unused = open();
    }
  }

  /**
   * Attempts run once a minute by default to find new partitions, and after a failure with pauses
   * that grow from about 0.5 s to 10 s (25 s for a retry topic). They also run every 2 s while a
   * partition stays disconnected, because only a lookup shows whether the topic was deleted or
   * access is denied.
   */
  private long pauseBeforeAttempt(long now) {
    if (!isSubscribed()) {
      return pauseNanos;
    }
    return now - allUpNanos >= ASK_BROKER_AFTER_NANOS
        ? ASK_BROKER_AFTER_NANOS
        : subscription.partitionSearchInterval().toNanos();
  }

  private void logNewProblem() {
    Throwable problem = problem();
    if (problem != null && !logged) {
      LOG.warn(
          "Subscription '{}': {} cannot be consumed. Floatvalve keeps trying. Reason: {}",
          subscription.name(),
          name,
          ClientErrors.describe(problem));
    }
    logged = problem != null;
  }

  /** Returns whether each partition has a consumer. Some of them may be reconnecting. */
  public boolean isSubscribed() {
    List<String> all = partitionNames;
    return !all.isEmpty() && consumers.keySet().containsAll(all);
  }

  public boolean hasConsumers() {
    return !consumers.isEmpty();
  }

  /** Returns whether the topic has no consumer, no running attempt and no message in the engine. */
  public boolean isIdle() {
    return attempt.isDone() && consumers.isEmpty() && removed.isEmpty();
  }

  /** Asks the broker whether all messages are acknowledged. The result is false if that fails. */
  public CompletableFuture<Boolean> isDrained() {
    return consumers.values().stream()
        .map(each -> each.requests().isDrained())
        .reduce(
            CompletableFuture.completedFuture(isSubscribed()),
            (all, each) -> all.thenCombine(each, Boolean::logicalAnd))
        .exceptionally(unknown -> false);
  }

  /** Closes the consumers when the running attempt has ended. No {@link #check} may follow. */
  public void close() {
    var unused = attempt.thenRun(() -> remove(each -> true));
  }

  /** Returns a future that completes when the first partition is subscribed. */
  public CompletableFuture<Void> firstConsumer() {
    return firstConsumer;
  }

  /** Returns a future that completes when the running attempt has ended. It never fails. */
  public CompletableFuture<Void> attempt() {
    return attempt;
  }

  /** Returns why a partition has no consumer, or null if nothing that is needed has failed. */
  public @Nullable Throwable problem() {
    Throwable cause = failure;
    if (cause == null || isSubscribed() || isUnused(ClientErrors.openFailureKind(cause))) {
      return null;
    }
    Kind kind = ClientErrors.openFailureKind(cause);
    if (subscription.pattern() != null
        && !isRetryTopic
        && (kind == Kind.NOT_FOUND || kind == Kind.CLOSED)) {
      return null; // the topics of a pattern come and go
    }
    return isRequired() || !partitionNames.isEmpty() ? cause : null;
  }
}
