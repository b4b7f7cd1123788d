package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.Health;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.ReceiveLink.CopyDetails;
import io.floatvalve.internal.spi.ReceiveLink.CopyListener;
import io.floatvalve.pulsar.internal.client.Failures;
import io.floatvalve.pulsar.internal.partition.Partitions;
import io.floatvalve.pulsar.internal.partition.ReceivedMessage;
import io.floatvalve.pulsar.internal.partition.Subscription;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.PulsarClientException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The retry topics and the dead-letter topic of one consumer. Thread-safe. */
public final class FailureTopics {
  private static final Logger LOG = LoggerFactory.getLogger(FailureTopics.class);

  /** The broker can let an unused subscription expire after one minute. */
  private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(25);

  private static final long REFUSAL_NANOS = TimeUnit.MINUTES.toNanos(1);

  private record Refusal(MessageId message, String reason, long nanos) {}

  private final Subscription subscription;
  private final Partitions partitions;
  private final CopySender copies;
  private final ExpiryPolicies policies;
  private final DeletedRetries deleted = new DeletedRetries();
  private final List<String> restrictions = new ArrayList<>(); // not changed after `open`
  private boolean storesRetries; // not changed after `open`
  private volatile CompletableFuture<Void> policiesRead = CompletableFuture.completedFuture(null);
  private volatile @Nullable Refusal refusedDeadLetter;
  private final Map<String, String> whyRetriesAreUnread = new ConcurrentHashMap<>(); // by topic
  // The following fields are used only by `refreshIfDue`.
  private long refreshedNanos = System.nanoTime();
  private CompletableFuture<Void> searching = CompletableFuture.completedFuture(null);

  public FailureTopics(
      Subscription subscription,
      Partitions partitions,
      CopySender copies,
      ExpiryPolicies policies) {
    this.subscription = subscription;
    this.partitions = partitions;
    this.copies = copies;
    this.policies = policies;
  }

  /**
   * Subscribes to the retry topic, and creates the subscription of the dead-letter topic. If the
   * broker refuses one of them, the consumer still starts, with {@link #restrictions}.
   */
  public CompletableFuture<Void> open() {
    return openRetries()
        .thenCompose(nothing -> openDeadLetters())
        .thenRun(() -> policiesRead = policies.read());
  }

  private CompletableFuture<Void> forEachRetryTopic(
      Function<String, CompletableFuture<Void>> action) {
    return CompletableFuture.allOf(
        subscription.retryTopics().stream().map(action).toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<Void> openRetries() {
    if (!subscription.isShared()) {
      return forEachRetryTopic(this::readExistingRetries);
    }
    return startEvenIfRefused(
        forEachRetryTopic(
                topic -> subscription.retryPartitions(topic, true).thenCompose(partitions::add))
            .thenRun(() -> storesRetries = true),
        "Failed messages wait in this process for their next attempt, because the retry topic "
            + String.join(" or ", subscription.retryTopics())
            + " cannot be used");
  }

  /**
   * Earlier or other consumers of the subscription may store retries, even if this one does not.
   */
  private CompletableFuture<Void> readExistingRetries(String topic) {
    return subscription
        .retryPartitions(topic, false)
        .thenCompose(
            existing ->
                partitions
                    .add(existing)
                    .whenComplete((nothing, failure) -> recordWhyUnread(topic, failure)))
        .exceptionally(
            failure -> {
              LOG.debug("{} is not read: {}", topic, Failures.describe(Failures.cause(failure)));
              return null;
            });
  }

  private void recordWhyUnread(String topic, @Nullable Throwable failure) {
    if (failure == null) {
      whyRetriesAreUnread.remove(topic);
    } else {
      whyRetriesAreUnread.put(topic, Failures.describe(Failures.cause(failure)));
    }
  }

  private CompletableFuture<Void> openDeadLetters() {
    return subscription.hasDeadLetterTopic()
        ? startEvenIfRefused(
            copies.keepDeadLetterSubscription(),
            "The subscription that keeps the dead letters in "
                + subscription.deadLetterTopic()
                + " cannot be created or renewed")
        : CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Void> startEvenIfRefused(
      CompletableFuture<Void> opening, String effect) {
    return opening.exceptionallyCompose(
        failure -> {
          Throwable cause = Failures.cause(failure);
          Kind kind = Failures.openFailureKind(cause);
          if (kind == Kind.UNREACHABLE) {
            return CompletableFuture.failedFuture(cause);
          }
          String remedy =
              kind == Kind.REFUSED
                  ? "Grant the permissions produce and consume on the topic"
                  : "Create the topic with its subscription";
          String restriction =
              effect
                  + " ("
                  + Failures.describe(cause)
                  + "). "
                  + remedy
                  + ", and restart the consumer";
          restrictions.add(restriction);
          LOG.warn("Subscription '{}': {}", subscription.name(), restriction);
          return CompletableFuture.completedFuture(null);
        });
  }

  public boolean storesRetries() {
    return storesRetries;
  }

  public List<String> restrictions() {
    return restrictions;
  }

  /** Follows changes on the broker. Called by one thread. Does not wait. */
  @SuppressWarnings("FutureReturnValueIgnored") // the next refresh repeats what has failed
  public void refreshIfDue(long now) {
    deleted.check(partitions.all(), now);
    if (now - refreshedNanos
        < Math.min(REFRESH_NANOS, subscription.partitionSearchInterval().toNanos())) {
      return;
    }
    refreshedNanos = now;
    if (searching.isDone()) {
      searching = forEachRetryTopic(this::readExistingRetries);
    }
    if (subscription.hasDeadLetterTopic()) {
      copies.keepDeadLetterSubscription();
    }
    policies.read();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the result is passed to `listener`
  public void publishCopy(ReceivedMessage original, CopyDetails copy, CopyListener listener) {
    policiesRead
        .thenCompose(nothing -> send(original, copy))
        .whenComplete(
            (nothing, failure) -> {
              if (failure != null) {
                reportFailure(original, copy, Failures.cause(failure), listener);
                return;
              }
              Refusal last = refusedDeadLetter;
              if (last != null && last.message().equals(original.id())) {
                refusedDeadLetter = null;
              }
              listener.done(null);
            });
  }

  private CompletableFuture<Void> send(ReceivedMessage original, CopyDetails copy) {
    if (copy.deadLetter()) {
      return copies.send(original, copy).thenAccept(id -> {});
    }
    String topic = subscription.retryTopicOf(original);
    long now = System.nanoTime();
    if (policies.deletesRetry(topic, copy.delay()) || deleted.threatens(topic, copy.delay(), now)) {
      return CompletableFuture.failedFuture(
          new CopyRefusal(
              "the message TTL ends before the retry is due. Set the topic's TTL to 0"));
    }
    return copies
        .send(original, copy)
        .thenAccept(id -> deleted.watch(topic, id, copy.delay(), now));
  }

  private void reportFailure(
      ReceivedMessage original, CopyDetails copy, Throwable cause, CopyListener listener) {
    String refusal = CopyRefusal.explain(cause);
    String reason =
        "copy to "
            + copies.topicOf(original, copy)
            + ": "
            + (refusal == null ? Failures.describe(cause) : refusal);
    if (cause instanceof PulsarClientException.InvalidMessageException) {
      listener.tooLarge(reason);
    } else if (refusal == null) {
      listener.done(reason);
    } else {
      if (copy.deadLetter()) {
        refusedDeadLetter = new Refusal(original.id(), refusal, System.nanoTime());
      }
      listener.refused(reason);
    }
  }

  public List<Health.Finding> findings() {
    List<Health.Finding> all = new ArrayList<>(policies.findings());
    all.addAll(deleted.findings(System.nanoTime()));
    for (Map.Entry<String, String> unread : whyRetriesAreUnread.entrySet()) {
      all.add(
          new Health.Finding(
              "retries-not-read",
              unread.getKey(),
              "the retry topic exists, but cannot be read: " + unread.getValue(),
              "grant the permission consume, and close its consumers of another subscription type"));
    }
    Refusal last = refusedDeadLetter;
    if (last != null && System.nanoTime() - last.nanos() < REFUSAL_NANOS) {
      all.add(
          new Health.Finding(
              "dead-letters-refused",
              subscription.deadLetterTopic(),
              "a dead letter cannot be stored unchanged: " + last.reason(),
              "remove the cause. Until then the message stays unacknowledged"));
    }
    return all;
  }

  /** Closes the producers. Does not wait. */
  public CompletableFuture<Void> close() {
    return copies.close();
  }
}
