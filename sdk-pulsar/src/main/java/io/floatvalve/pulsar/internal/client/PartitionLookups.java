package io.floatvalve.pulsar.internal.client;

import io.floatvalve.internal.spi.BrokerException.Kind;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * Looks up the partitions of topics, but only of one at a time while no broker answers. That keeps
 * the log small: Pulsar's client repeats each lookup about seven times, and a proxy without a
 * broker answers each with {@code ServiceNotReady}, upon which the client closes the connection and
 * logs a stack trace. The reconnects of single partitions are the client's own, and only {@code
 * maxBackoffInterval} slows them down.
 *
 * <p>Of the topics whose last lookup got no answer, one tries again and the others wait. If it gets
 * no answer either, they fail with it. After an answer about any topic, or after 5 seconds without
 * a result, each sends its own request. Other topics never wait. Thread-safe.
 */
public final class PartitionLookups {
  private static final long MAX_WAIT_SECONDS = 5;

  private final Set<String> unanswered = ConcurrentHashMap.newKeySet();
  // Two threads can start a trial at the same moment, which only costs a request.
  private volatile CompletableFuture<Void> trial = CompletableFuture.completedFuture(null);

  boolean isUnanswered(String topic) {
    return unanswered.contains(topic);
  }

  public CompletableFuture<List<String>> lookUp(PulsarClient client, String topic, boolean create) {
    CompletableFuture<Void> own = new CompletableFuture<>();
    if (isUnanswered(topic)) {
      CompletableFuture<Void> running = trial;
      if (!running.isDone()) {
        return running.thenCompose(nothing -> send(client, topic, create, own));
      }
      trial = own.completeOnTimeout(null, MAX_WAIT_SECONDS, TimeUnit.SECONDS);
    }
    return send(client, topic, create, own);
  }

  private CompletableFuture<List<String>> send(
      PulsarClient client, String topic, boolean create, CompletableFuture<Void> waiters) {
    return client
        .getPartitionsForTopic(topic, create)
        .whenComplete(
            (partitions, failure) -> {
              if (failure != null
                  && ClientErrors.openFailureKind(ClientErrors.cause(failure))
                      == Kind.UNREACHABLE) {
                unanswered.add(topic);
                waiters.completeExceptionally(failure);
              } else {
                unanswered.clear();
                waiters.complete(null);
                trial.complete(null);
              }
            });
  }
}
