package io.floatvalve.pulsar;

import io.floatvalve.internal.admin.AdminHttp;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.pulsar.internal.admin.Seek;
import io.floatvalve.pulsar.internal.admin.SubscriptionKeeper;
import io.floatvalve.pulsar.internal.client.Failures;
import io.floatvalve.pulsar.internal.client.TopicNames;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Reader;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates topics and subscriptions for the application, and changes the position of subscriptions.
 * Thread-safe.
 *
 * <p>If the broker cannot be reached, this class stores the declaration, and repeats it before the
 * next publisher or consumer is opened.
 */
final class Declarations {
  private static final Logger LOG = LoggerFactory.getLogger(Declarations.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final PulsarBroker broker;
  private final Queue<Declaration> pending = new ArrayDeque<>(); // guarded by this
  private volatile BiConsumer<String, BrokerException> onRefused = (what, failure) -> {};

  /** A request to the broker that can be repeated. */
  private interface Request {
    CompletableFuture<?> run(PulsarClient client);
  }

  private record Declaration(String what, Request request) {}

  Declarations(PulsarBroker broker) {
    this.broker = broker;
  }

  /**
   * Sets a function that is called if the broker refuses a stored declaration.
   *
   * @param listener receives a description of the declaration, and the broker's error
   */
  void onRefused(BiConsumer<String, BrokerException> listener) {
    onRefused = listener;
  }

  /** Creates a topic if it does not exist. */
  void declareTopic(String name) {
    String topic = TopicNames.persistent(name);
    declare("declare topic " + name, client -> createTopic(client, topic));
  }

  private static CompletableFuture<?> createTopic(PulsarClient client, String topic) {
    return client
        .newProducer()
        .topic(topic)
        .createAsync()
        .thenCompose(Producer::closeAsync)
        .exceptionallyCompose(
            failure -> {
              Throwable cause = Failures.cause(failure);
              if (cause instanceof PulsarClientException.AuthorizationException) {
                return createTopicAsReader(client, topic);
              }
              boolean exists =
                  cause instanceof PulsarClientException.IncompatibleSchemaException
                      || cause instanceof PulsarClientException.ProducerBusyException
                      || cause instanceof PulsarClientException.ProducerFencedException
                      || cause instanceof PulsarClientException.TopicTerminatedException
                      || cause instanceof PulsarClientException.ProducerBlockedQuotaExceededError
                      || cause
                          instanceof PulsarClientException.ProducerBlockedQuotaExceededException;
              return exists
                  ? CompletableFuture.completedFuture(null)
                  : CompletableFuture.failedFuture(cause);
            });
  }

  /** Needs only the permission to consume. A reader leaves no subscription behind. */
  private static CompletableFuture<Void> createTopicAsReader(PulsarClient client, String topic) {
    return client
        .getPartitionsForTopic(topic, false)
        .thenAccept(existing -> {})
        .exceptionallyCompose(
            missing ->
                client
                    .newReader()
                    .topic(topic)
                    .startMessageId(MessageId.latest)
                    .createAsync()
                    .thenCompose(Reader::closeAsync));
  }

  /** Creates a subscription if it does not exist. It begins at the earliest message. */
  void declareSubscription(String topicName, String subscription) {
    String topic = TopicNames.persistent(topicName);
    declare(
        "declare subscription " + subscription + " of " + topicName,
        client -> SubscriptionKeeper.create(client, topic, subscription));
  }

  /**
   * Moves a subscription to the first message that was published at {@code publishTime} or later.
   * Waits for the broker, and throws if it cannot be reached.
   */
  void seek(String topicName, String subscription, Instant publishTime, @Nullable AdminHttp admin) {
    Seek seek = new Seek(TopicNames.persistent(topicName), subscription, publishTime, admin);
    run(new Declaration("move subscription " + subscription + " of " + topicName, seek::run));
  }

  private void declare(String what, Request request) {
    Declaration declaration = new Declaration(what, request);
    try {
      run(declaration);
    } catch (BrokerException e) {
      if (e.kind() != Kind.UNREACHABLE) {
        throw e;
      }
      synchronized (this) {
        pending.add(declaration);
      }
      LOG.warn(
          "{}. Floatvalve will repeat the declaration when the broker can be reached.",
          e.getMessage());
    }
  }

  private void run(Declaration declaration) {
    broker.run(
        declaration.what(),
        TIMEOUT,
        deadline -> {
          repeatStoredDeclarations(deadline);
          return run(declaration, deadline);
        });
  }

  private Object run(Declaration declaration, long deadline) throws Exception {
    CompletableFuture<?> request =
        declaration.request().run(broker.client(PulsarBroker.Purpose.COPY));
    return String.valueOf(
        request.get(Math.max(1, deadline - System.nanoTime()), TimeUnit.NANOSECONDS));
  }

  /**
   * Repeats the stored declarations. If that fails, the next publisher or consumer repeats them.
   */
  void repeatStoredDeclarations() {
    try {
      broker.run(
          "declare topics and subscriptions",
          TIMEOUT,
          deadline -> {
            repeatStoredDeclarations(deadline);
            return true;
          });
    } catch (BrokerException e) {
      LOG.debug(
          "declarations failed and will be repeated when the next publisher or consumer is opened",
          e);
    }
  }

  /**
   * Repeats the stored declarations in order.
   *
   * @param deadline the {@link System#nanoTime} at which to stop waiting for the broker
   */
  void repeatStoredDeclarations(long deadline) throws Exception {
    List<Runnable> refusals = new ArrayList<>();
    synchronized (this) {
      for (Declaration next = pending.peek(); next != null; next = pending.peek()) {
        String what = next.what();
        try {
          Object unused = run(next, deadline);
        } catch (java.util.concurrent.ExecutionException e) {
          Throwable cause = Failures.cause(e);
          Kind kind = Failures.openFailureKind(cause);
          if (kind == Kind.UNREACHABLE) {
            throw e;
          }
          BrokerException refusal = new BrokerException(kind, Failures.describe(cause), cause);
          refusals.add(() -> onRefused.accept(what, refusal));
        }
        pending.remove();
      }
    }
    refusals.forEach(Runnable::run);
  }
}
