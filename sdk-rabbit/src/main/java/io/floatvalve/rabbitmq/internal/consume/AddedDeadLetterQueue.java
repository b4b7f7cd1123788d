package io.floatvalve.rabbitmq.internal.consume;

import io.floatvalve.internal.spi.AddedDeadLetters;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.subscription.ConsumedQueueLimits;
import io.floatvalve.rabbitmq.internal.topology.PermissionProbe;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which failed messages of a switched listener need a copy in {@code QUEUE.dead}. The first
 * copy creates that queue, because another service may want to declare it in its own way.
 *
 * <p>Spring requeues a failed message at once, so even a brief outage uses up the delivery limit of
 * a quorum queue. Retries in memory prevent that, but hold up other messages. So they are only used
 * if the user may store a copy after the last one. Thread-safe.
 */
final class AddedDeadLetterQueue implements AddedDeadLetters {
  private static final Logger LOG = LoggerFactory.getLogger(AddedDeadLetterQueue.class);
  private static final long LONGEST_CHECK_SECONDS = 5;

  interface Leases {
    @Nullable QueueLease start(String queue) throws IOException;
  }

  private final AmqpConnection connection;
  private final ConsumedQueue source;
  private final String name;
  private final ConsumedQueueLimits limits;
  private final PermissionProbe probe;
  private final Leases leases;
  private final boolean isPossible;
  private final CompletableFuture<Boolean> checked = new CompletableFuture<>();
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
  private volatile boolean permitted = true; // also if the broker does not say

  AddedDeadLetterQueue(
      AmqpConnection connection,
      ConsumedQueue source,
      ConsumedQueueLimits limits,
      PermissionProbe probe,
      Leases leases) {
    this.connection = connection;
    this.source = source;
    this.name = AddedDeadLetters.nameFor(source.name());
    this.limits = limits;
    this.probe = probe;
    this.leases = leases;
    this.isPossible =
        !source.stream()
            && source.properties().autoDelete() != QueueProperties.Answer.YES
            && AmqpLimits.shortStringError("name", name) == null;
  }

  /** Asks in the background, so that the start of a listener does not wait. */
  void start() {
    var unused = checked.completeOnTimeout(false, LONGEST_CHECK_SECONDS, TimeUnit.SECONDS);
    Threads.run("floatvalve-rabbit-permissions", this::check);
  }

  private void check() {
    try {
      limits.awaitPolicy();
      if (scope() == Scope.ALL) {
        checkPermissions();
        QueueLease lease = permitted ? leases.start(name) : null;
        if (lease != null) {
          var unused = closed.thenRun(lease::close);
        }
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("checking the permissions for {} failed", name, e);
    } finally {
      checked.complete(true);
    }
  }

  private void checkPermissions() throws IOException {
    permitted =
        probe.mayWrite(WritePermissions.DEFAULT_EXCHANGE, source.name())
            && PermissionProbe.findsOrMayCreate(connection, name);
    if (!permitted) {
      LOG.warn(
          "The listener of '{}' gets no dead-letter queue, because the user may not create '{}' or"
              + " not write to exchange '{}'. The broker can therefore delete a message that keeps"
              + " failing. Grant these permissions, or give the queue a dead-letter exchange",
          source.name(),
          name,
          WritePermissions.DEFAULT_EXCHANGE);
    }
  }

  @Override
  public Address destination() {
    return Address.queue(name);
  }

  @Override
  public void awaitScope() {
    checked.join();
  }

  @Override
  public Scope scope() {
    if (!isPossible || limits.has("expires")) {
      return Scope.NONE;
    }
    if (limits.has("dead-letter-exchange")) {
      return Scope.ACKNOWLEDGED;
    }
    boolean quorum = source.properties().type() == QueueType.QUORUM;
    return quorum && permitted && limits.mayDeleteRequeued() ? Scope.ALL : Scope.REJECTED;
  }

  @Override
  public Scope scopeOf(Received message) {
    Scope ofQueue = scope();
    return ofQueue != Scope.NONE && hasDiedHere((ReceivedMessage) message)
        ? Scope.ACKNOWLEDGED
        : ofQueue;
  }

  private boolean hasDiedHere(ReceivedMessage message) {
    return message.header("x-death") instanceof List<?> deaths
        && deaths.stream()
            .anyMatch(
                each ->
                    each instanceof Map<?, ?> death
                        && source.name().equals(String.valueOf(death.get("queue"))));
  }

  void close() {
    closed.complete(true);
  }
}
