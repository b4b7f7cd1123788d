package io.floatvalve.rabbitmq.internal.topology;

import static io.floatvalve.rabbitmq.internal.connection.AmqpConnection.withoutResult;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import java.io.IOException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One thing that the application wants on the broker: an exchange, a queue, a binding, or the
 * removal of one of these. Each entry can send itself to the broker any number of times, so that it
 * can be repeated after a failure or a reconnection.
 */
abstract sealed class TopologyEntry {
  /** The {@link Address} of the queue or exchange, or the {@link Binding}. */
  final Object subject;

  /** The text after "cannot" in a message. */
  final String what;

  /** Whether an earlier declaration of the same subject stays, because it may have arguments. */
  final boolean onlyIfMissing;

  /** Whether the broker has ever accepted it. */
  volatile boolean accepted;

  private TopologyEntry(Object subject, String what, boolean onlyIfMissing) {
    this.onlyIfMissing = onlyIfMissing;
    this.subject = subject;
    this.what = what;
  }

  /** Waits for the broker. Sending an entry twice has the effect of sending it once. */
  abstract void send(AmqpConnection connection) throws IOException;

  /** Returns whether the broker deletes it when it is not used. */
  boolean isSelfDeleting() {
    return false;
  }

  /** Returns a feature for whose use some brokers close the connection, or null. */
  @Nullable String feature() {
    return null;
  }

  static final class OfExchange extends TopologyEntry {
    private static final Set<String> BUILT_IN = Set.of("direct", "fanout", "topic", "headers");

    private volatile ExchangeDeclaration declaration;

    OfExchange(ExchangeDeclaration declaration, boolean ifMissing) {
      super(ExchangeDeclaration.addressOf(declaration.name()), "declare " + declaration, ifMissing);
      this.declaration = declaration;
    }

    @Override
    void send(AmqpConnection connection) throws IOException {
      if (onlyIfMissing) {
        declaration = declaration.createIfMissing(connection);
      } else {
        declaration.create(connection);
      }
    }

    @Override
    boolean isSelfDeleting() {
      return declaration.autoDelete();
    }

    @Override
    @Nullable String feature() {
      return BUILT_IN.contains(declaration.type()) ? null : "exchange type " + declaration.type();
    }
  }

  static final class OfQueue extends TopologyEntry {

    private final ReplacementQueues replacements;
    private volatile QueueDeclaration declaration;
    private volatile boolean matches;

    OfQueue(QueueDeclaration declaration, boolean ifMissing, ReplacementQueues replacements) {
      super(Address.queue(declaration.name()), "declare " + declaration, ifMissing);
      this.declaration = declaration;
      this.replacements = replacements;
    }

    @Override
    void send(AmqpConnection connection) throws IOException {
      matches = false;
      if (declaration.flags().temporary()) {
        replacements.create(declaration, connection);
      } else if (onlyIfMissing) {
        declaration = declaration.withoutDeliveryLimit(connection);
        if (!declaration.createIfMissing(connection)) {
          return;
        }
      } else {
        declaration = declaration.create(connection);
      }
      matches = true;
    }

    String name() {
      return declaration.name();
    }

    boolean isTemporary() {
      return declaration.flags().temporary();
    }

    /** Returns the declaration if the queue had exactly its settings when it was last sent. */
    @Nullable QueueDeclaration matchingDeclaration() {
      return matches ? declaration : null;
    }

    /** Returns whether the queue may be stored on one node only, other than the connection's. */
    boolean mayBeOnAnotherNode() {
      return !declaration.flags().exclusive() && (declaration.isClassic() || !matches);
    }

    @Override
    boolean isSelfDeleting() {
      return declaration.isSelfDeleting();
    }

    @Override
    @Nullable String feature() {
      QueueDeclaration.Flags flags = declaration.flags();
      return flags.durable() || flags.exclusive() ? null : "transient queues";
    }
  }

  static final class OfBinding extends TopologyEntry {
    final Binding binding;
    private final Topology topology;
    private final ReplacementQueues replacements;

    OfBinding(Binding binding, Topology topology, ReplacementQueues replacements) {
      super(binding, "create " + binding, false);
      this.binding = binding;
      this.topology = topology;
      this.replacements = replacements;
    }

    @Override
    void send(AmqpConnection connection) throws IOException {
      Binding actual = replacements.apply(binding);
      try {
        actual.create(connection);
      } catch (IOException e) {
        // After an outage, this binding can come before the consumer that restores the queue.
        if (!topology.isLeftToConsumers(binding.destination())
            || connection
                .channelErrorOf(
                    withoutResult(c -> Queues.requireUsable(c, actual.destination().name())))
                .isEmpty()) {
          throw e;
        }
      }
    }
  }

  static final class Removal extends TopologyEntry {
    private final AmqpConnection.ChannelCommands<?> commands;

    Removal(Object subject, String what, AmqpConnection.ChannelCommands<?> commands) {
      super(subject, what, false);
      this.commands = commands;
    }

    @Override
    void send(AmqpConnection connection) throws IOException {
      connection.onNewChannel(commands);
    }
  }
}
