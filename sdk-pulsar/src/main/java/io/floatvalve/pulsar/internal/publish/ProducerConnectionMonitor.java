package io.floatvalve.pulsar.internal.publish;

import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.Producer;
import org.jspecify.annotations.Nullable;

/**
 * Checks regularly whether a producer and its partitions are connected, and tells the publisher
 * engine about each change, because Pulsar's client reports none. It also decides when a producer
 * that stays disconnected must be replaced. Only the scheduler calls {@link #check}.
 *
 * <p>An idle publisher notices a lost connection up to 200 ms late. If the broker stays away, a
 * message that is published in that moment is {@code Unknown} instead of {@code NotSent}.
 */
final class ProducerConnectionMonitor {
  /*
   * Pulsar's client does not report that it has stopped reconnecting, for example because the topic
   * was deleted. So a producer that stays disconnected is replaced, with two exceptions:
   *
   * - Some partition may still work. A new producer opens only if all partitions accept it.
   * - The producer is exclusive. Only this one has the epoch by which the broker fences it.
   *
   * These producers get further messages. If the client has given up, it fails them with the reason.
   */
  private static final long LOOKUP_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);
  // How long the producer may be disconnected before it is closed, if all messages are confirmed.
  private static final long GIVE_UP_IDLE_NANOS = TimeUnit.SECONDS.toNanos(5);
  // How long the producer may be disconnected before it is closed, if messages are unconfirmed.
  private static final long GIVE_UP_NANOS = TimeUnit.SECONDS.toNanos(60);

  private final Producer<?> producer;
  private final PartitionProducers partitions;
  private final boolean exclusive;
  private final Supplier<CompletableFuture<?>> lookup;
  private final PublishLink.Listener listener;
  private boolean connected = true; // as reported to the listener
  private volatile @Nullable List<String> unavailable; // as reported; null without an outage
  private long disconnectedMillis;
  private long disconnectedNanos;
  private @Nullable CompletableFuture<?> runningLookup;
  private long lookupNanos = System.nanoTime();
  private boolean brokerAnswers; // since the last connection loss
  private boolean refusalReported;
  private boolean hasFewerPartitions; // than the producer, which would wait for the others for ever

  ProducerConnectionMonitor(
      Producer<?> producer,
      ProducerSettings.ConfiguredBuilder configured,
      Supplier<CompletableFuture<?>> lookup,
      PublishLink.Listener listener) {
    this.producer = producer;
    this.partitions = configured.partitions();
    this.exclusive = configured.exclusive();
    this.lookup = lookup;
    this.listener = listener;
    this.disconnectedMillis = producer.getLastDisconnectedTimestamp();
  }

  boolean hasUnavailablePartitions() {
    return unavailable != null;
  }

  /**
   * Reports what has changed since the last call.
   *
   * @param idle whether each message has been confirmed or has failed
   * @return why the producer must be replaced, or null
   */
  @Nullable String check(boolean idle) {
    long now = System.nanoTime();
    boolean all = producer.isConnected();
    long last = producer.getLastDisconnectedTimestamp();
    boolean newLoss = last != disconnectedMillis;
    disconnectedMillis = last;
    if (all || newLoss) {
      forgetLookup(now);
    }
    String refusal = askBroker(now);
    if (hasFewerPartitions && !exclusive) {
      return producer.getTopic() + " was created again with fewer partitions";
    }
    boolean partly = !all && mayWorkPartly();
    if (connected && (newLoss || !(all || partly))) {
      connected = false;
      disconnectedNanos = now;
      listener.disconnected("lost the connection to " + producer.getTopic());
    }
    reportPartitions(partly ? partitions.disconnected() : null, newLoss);
    if (!connected && (all || partly)) {
      connected = true;
      listener.reconnected();
    }
    return connected ? null : reasonToReplace(refusal, idle, now);
  }

  private boolean mayWorkPartly() {
    return partitions.isAnyConnected()
        || (brokerAnswers
            && (exclusive || partitions.disconnected().size() < producer.getNumOfPartitions()));
  }

  private void reportPartitions(@Nullable List<String> names, boolean newLoss) {
    List<String> before = unavailable;
    unavailable = names;
    if (names != null && (newLoss || !names.equals(before))) {
      listener.partitionsUnavailable(
          names.isEmpty() ? "a partition of " + producer.getTopic() : String.join(", ", names));
    } else if (names == null && before != null) {
      listener.partitionOutageEnded();
    }
  }

  private @Nullable String reasonToReplace(@Nullable String refusal, boolean idle, long now) {
    if (exclusive) {
      if (refusal != null && !refusalReported) {
        refusalReported = true;
        listener.disconnected(refusal);
      }
      return null;
    }
    boolean tooLong = now - disconnectedNanos > (idle ? GIVE_UP_IDLE_NANOS : GIVE_UP_NANOS);
    return refusal == null && tooLong ? "could not reconnect to " + producer.getTopic() : refusal;
  }

  private void forgetLookup(long now) {
    runningLookup = null;
    lookupNanos = now;
    brokerAnswers = false;
    refusalReported = false;
  }

  /** Regularly looks up the topic. Returns the reason if the broker has just denied that. */
  private @Nullable String askBroker(long now) {
    if (runningLookup == null && now - lookupNanos > LOOKUP_INTERVAL_NANOS) {
      lookupNanos = now;
      runningLookup = lookup.get();
    }
    CompletableFuture<?> answer = runningLookup;
    if (answer == null || !answer.isDone()) {
      return null;
    }
    runningLookup = null;
    if (!answer.isCompletedExceptionally()) {
      brokerAnswers = true;
      hasFewerPartitions =
          answer.join() instanceof List<?> found && found.size() < producer.getNumOfPartitions();
      return null;
    }
    Throwable cause = answer.handle((topic, failure) -> ClientErrors.cause(failure)).join();
    Kind kind = ClientErrors.openFailureKind(cause);
    brokerAnswers = exclusive && kind == Kind.NOT_FOUND;
    return kind == Kind.REFUSED ? ClientErrors.describe(cause) : null;
  }
}
