package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection.ChannelCommands;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends the commands that we expect the broker to reject, so that its error does not end a shared
 * connection. An error may have 255 bytes, but RabbitMQ 4 shortens it to 255 characters ({@code
 * rabbit_binary_generator:amqp_exception_explanation}). If it has letters outside ASCII and does
 * not fit, the broker closes the whole connection instead.
 *
 * <p>So commands with long names outside ASCII are tried on a separate connection first. An error
 * can also quote arguments of a queue, which we cannot know before. Once that has closed a shared
 * connection, all commands are tried separately. A command that was running when a connection was
 * closed is repeated alone, which shows whether it was the cause.
 *
 * <p>If the user may open no further connection, the commands use the shared one, and those that
 * are known to close it are not sent again. They also do that if another connection needs the
 * place. Thread-safe.
 */
public final class ProvokedErrors {
  public static final String TOO_LONG =
      "541 INTERNAL_ERROR: the broker cannot send its reason, which is probably too long. Its log"
          + " has it";

  /** The broker has rejected a command, and has closed the connection instead of saying why. */
  public static final class TooLong extends IOException {
    private static final long serialVersionUID = 1;

    TooLong(Exception closing) {
      super(TOO_LONG, closing);
    }
  }

  /** The longest error, which is that of a locked queue, has 211 bytes without its two names. */
  private static final int HARMLESS_NAME_BYTES = 255 - 211;

  private static final int MAX_SUSPECTS = 10_000;
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

  /** The separate connection stays for this time, so that the next command can use it. */
  private static final Executor A_MOMENT_LATER =
      CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS, Runnable::run);

  /** A command has met this end of a connection, and was the cause if it ran alone. */
  private record Suspicion(Exception closing, boolean proven) {}

  /** The separate connection, until nobody has used it for a moment. */
  private static final class Separate {
    final SharedConnection shared;
    volatile boolean denied;
    int users;

    Separate(SharedConnection shared) {
      this.shared = shared;
    }
  }

  private final ConnectionSettings settings;
  private final Map<Object, Suspicion> suspects = new ConcurrentHashMap<>();
  // Held during I/O. A suspect takes the write lock.
  private final ReadWriteLock sending = new ReentrantReadWriteLock();
  private volatile boolean hasClosedAny;
  private @Nullable Separate separate; // guarded by this
  private boolean closed; // guarded by this

  public ProvokedErrors(ConnectionSettings settings) {
    this.settings = settings;
  }

  /** See {@link AmqpConnection#expectingError}. */
  void send(AmqpConnection own, String name, Object variant, ChannelCommands<?> commands)
      throws IOException {
    if (mayBeTooLong(name)) {
      sendCarefully(own, name, variant, commands);
      return;
    }
    try {
      own.onSpareChannel(commands);
    } catch (IOException | ShutdownSignalException e) {
      if (isClosedWithoutReason(e)) {
        hasClosedAny = true;
      }
      throw e;
    }
  }

  /** Like {@link #send}, whatever the name is. */
  void sendCarefully(AmqpConnection own, String name, Object variant, ChannelCommands<?> commands)
      throws IOException {
    Object command = List.of(name, variant);
    if (succeedsSeparately(command, commands)) {
      own.onSpareChannel(commands); // this node of a cluster may not know the result yet
      return;
    }
    Suspicion known = suspects.get(command);
    if (known != null && known.proven()) {
      throw new TooLong(known.closing());
    }
    sendAndWatch(() -> own, command, commands);
  }

  boolean mayBeTooLong(String name) {
    String names = name + settings.virtualHost();
    long bytes = AmqpLimits.utf8Bytes(names);
    return hasClosedAny || (bytes > names.length() && bytes > HARMLESS_NAME_BYTES);
  }

  /** Throws the broker's error. Returns false if there is no separate connection. */
  private boolean succeedsSeparately(Object command, ChannelCommands<?> commands)
      throws IOException {
    Separate used = acquire();
    try {
      while (!used.denied) {
        try {
          sendAndWatch(() -> used.shared.getFromAnyAddress(CONNECT_TIMEOUT), command, commands);
          return true;
        } catch (BrokerException e) {
          used.denied = true;
        } catch (IOException | ShutdownSignalException e) {
          if (used.denied && BrokerErrors.closeReason(e) == null) {
            return false; // see giveWay
          }
          if (!isClosedWithoutReason(e)) {
            throw e;
          }
          Suspicion known = suspects.get(command);
          if (known != null && known.proven()) {
            throw new TooLong(e);
          }
        }
      }
      return false;
    } finally {
      A_MOMENT_LATER.execute(() -> release(used));
    }
  }

  private void sendAndWatch(
      Supplier<AmqpConnection> connection, Object command, ChannelCommands<?> commands)
      throws IOException {
    boolean alone = suspects.containsKey(command);
    Lock lock = alone ? sending.writeLock() : sending.readLock();
    lock.lock();
    try {
      AmqpConnection open = connection.get();
      boolean wasUsable = open.isUsable();
      try {
        open.onSpareChannel(commands);
        suspects.remove(command);
      } catch (IOException | ShutdownSignalException e) {
        if (wasUsable && isClosedWithoutReason(e)) {
          suspect(command, new Suspicion(e, alone));
        } else if (open.isUsable()) {
          suspects.remove(command);
        }
        throw e;
      }
    } finally {
      lock.unlock();
    }
  }

  private void suspect(Object command, Suspicion suspicion) {
    if (suspects.size() >= MAX_SUSPECTS) {
      suspects.clear();
    }
    suspects.put(command, suspicion);
  }

  /** Other internal errors have an explanation. */
  private static boolean isClosedWithoutReason(Exception failure) {
    return new BrokerErrors.CloseReason(AMQP.INTERNAL_ERROR, "INTERNAL_ERROR")
        .equals(BrokerErrors.closeReason(failure));
  }

  private synchronized Separate acquire() {
    if (closed) {
      throw SharedConnection.closedException();
    }
    if (separate == null) {
      String name = settings.connectionName() + " (checks)";
      separate = new Separate(new SharedConnection(settings, name, 0, this));
    }
    separate.users++;
    return separate;
  }

  private synchronized void release(Separate used) {
    if (--used.users == 0 && !closed) {
      separate = null;
      Threads.run("floatvalve-rabbit-close", () -> used.shared.close(CLOSE_TIMEOUT));
    }
  }

  /**
   * Must be called when the broker's limit has denied a connection. Retries and dead letters need
   * theirs more than these commands do. Returns whether another attempt may succeed now.
   */
  boolean giveWay(SharedConnection denied) {
    Separate open;
    synchronized (this) {
      open = separate;
    }
    if (open == null || open.denied || open.shared.equals(denied)) {
      return false;
    }
    open.denied = true;
    open.shared.close(CLOSE_TIMEOUT);
    return true;
  }

  /** Returns the connections that the caller must close. No further ones are opened. */
  public synchronized List<SharedConnection> shutDown() {
    closed = true;
    return separate == null ? List.of() : List.of(separate.shared);
  }
}
