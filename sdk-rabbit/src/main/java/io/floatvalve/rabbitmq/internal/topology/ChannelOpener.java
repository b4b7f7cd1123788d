package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.ConnectionGroup.Reservation;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Opens the channel of one publisher or consumer, and limits how long the caller waits. It connects
 * if necessary, sends the application's stored declarations, and then calls {@link #open}. Failures
 * are thrown as {@link BrokerException}.
 *
 * <p>The caller waits for the timeout, and beyond it until the broker has sent nothing for that
 * long. The methods of RabbitMQ's client have timeouts of their own and ignore interrupts, so a
 * separate thread calls them. A channel that opens after the caller has given up is closed again.
 *
 * @param <L> the type of the channel
 */
public abstract class ChannelOpener<L> {
  private final Reservation reservation;
  private final Declarations declarations;
  private final AmqpConnection.ConnectionListener listener;
  private final String purpose;
  private final Duration timeout;
  private final CompletableFuture<L> result = new CompletableFuture<>();
  private volatile @Nullable AmqpConnection connection;

  /**
   * Creates an object that opens the channel when {@link #await} is called.
   *
   * @param listener notified when the broker blocks the connection
   * @param purpose the text after "cannot" in the messages of exceptions, such as {@code publish to
   *     queue 'q'}
   */
  public ChannelOpener(
      Reservation reservation,
      Declarations declarations,
      AmqpConnection.ConnectionListener listener,
      String purpose,
      Duration timeout) {
    this.reservation = reservation;
    this.declarations = declarations;
    this.listener = listener;
    this.purpose = purpose;
    this.timeout = timeout;
  }

  /** Opens the channel. Waits for the broker. */
  public abstract L open(AmqpConnection openConnection) throws IOException;

  /** Stops reporting events of this channel. Called if the channel could not be opened. */
  public abstract void stopNotifications();

  /** Closes a channel that was opened after the timeout. */
  public abstract void closeAfterTimeout(L channel);

  /** Opens the channel and returns it. Fails when the broker has been silent for the timeout. */
  public final L await() {
    Threads.run("floatvalve-rabbit-open", this::openOnSharedConnection);
    BrokerException failure;
    try {
      return awaitUntilSilence();
    } catch (ExecutionException e) {
      failure = exceptionFor(Objects.requireNonNullElse(e.getCause(), e));
    } catch (TimeoutException e) {
      failure = exception(Kind.UNREACHABLE, "no answer within " + TimeText.of(timeout), null);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      failure = exception(Kind.UNREACHABLE, "interrupted while waiting", e);
    }
    stopNotifications();
    if (!result.completeExceptionally(failure) && !result.isCompletedExceptionally()) {
      closeAfterTimeout(result.join());
    }
    AmqpConnection openConnection = connection;
    if (openConnection != null) {
      if (failure.kind() == Kind.UNREACHABLE) {
        openConnection.removeListenerAndCloseIfUnused(listener);
      } else {
        openConnection.removeListener(listener);
      }
    }
    throw failure;
  }

  /** The steps of a start can be many, and each answer can wait behind deliveries. */
  private L awaitUntilSilence() throws ExecutionException, InterruptedException, TimeoutException {
    long nanos = timeout.toNanos();
    while (true) {
      try {
        return result.get(nanos, TimeUnit.NANOSECONDS);
      } catch (TimeoutException e) {
        AmqpConnection open = connection;
        nanos = open == null ? 0 : timeout.toNanos() - open.socket().silenceNanos();
        if (nanos <= 0) {
          throw e;
        }
      }
    }
  }

  private void openOnSharedConnection() {
    try {
      AmqpConnection openConnection = reservation.connect(shared -> shared.get(timeout));
      connection = openConnection;
      declarations.sendStoredDeclarations();
      openConnection.addListener(listener);
      L opened = open(openConnection);
      if (!result.complete(opened)) {
        closeAfterTimeout(opened);
      }
    } catch (Throwable e) {
      AmqpConnection openConnection = connection;
      if (!result.completeExceptionally(e) && openConnection != null) {
        openConnection.removeListener(listener);
      }
    }
  }

  public final Declarations declarations() {
    return declarations;
  }

  private BrokerException exceptionFor(Throwable cause) {
    if (cause instanceof BrokerException known) {
      return known;
    }

    return exception(BrokerErrors.openFailureKind(cause), BrokerErrors.detail(cause), cause);
  }

  public final BrokerException exception(Kind kind, String why, @Nullable Throwable cause) {
    AmqpConnection openConnection = connection;
    String blocked = openConnection == null ? null : openConnection.blockedReason();
    return new BrokerException(
        kind,
        "cannot "
            + purpose
            + " of "
            + (openConnection == null
                ? reservation.group().first().describe()
                : openConnection.toString())
            + ": "
            + why
            + (blocked == null ? "" : "; the broker blocks the connection: " + blocked),
        cause);
  }
}
