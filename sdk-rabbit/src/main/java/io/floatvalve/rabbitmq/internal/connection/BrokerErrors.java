package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AuthenticationFailureException;
import com.rabbitmq.client.MalformedFrameException;
import com.rabbitmq.client.Method;
import com.rabbitmq.client.PossibleAuthenticationFailureException;
import com.rabbitmq.client.ProtocolVersionMismatchException;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.util.TlsFailure;
import java.io.EOFException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Describes and classifies the exceptions of RabbitMQ's client. */
public final class BrokerErrors {
  static final String TOKEN_EXPIRED = "replaced, because its token has expired";

  private static final Pattern INEQUIVALENT =
      Pattern.compile("PRECONDITION_FAILED - inequivalent arg '([^']+)'");
  private static final Pattern UNAVAILABLE =
      Pattern.compile(
          "is down or inaccessible|process is stopped by supervisor|has crashed and failed"
              + "|failed to perform operation on");

  private BrokerErrors() {}

  /** The reply code and text with which the broker closed a channel or connection. */
  public record CloseReason(int code, String text) {
    @Override
    public String toString() {
      return code + " " + Printable.text(text);
    }
  }

  /**
   * Returns why the broker closed a channel or connection, or null if the exception has another
   * cause.
   */
  public static @Nullable CloseReason closeReason(@Nullable Throwable failure) {
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof ShutdownSignalException signal) {
        CloseReason closing = closeReason(signal.getReason());
        if (closing != null && !signal.isInitiatedByApplication()) {
          return closing;
        }
      }
    }
    return null;
  }

  private static @Nullable CloseReason closeReason(@Nullable Method reason) {
    if (reason instanceof AMQP.Connection.Close close) {
      return new CloseReason(close.getReplyCode(), close.getReplyText());
    }
    if (reason instanceof AMQP.Channel.Close close) {
      return new CloseReason(close.getReplyCode(), close.getReplyText());
    }
    return null;
  }

  /** Describes why a channel or connection was closed. */
  public static String detail(ShutdownSignalException signal) {
    CloseReason closing = closeReason(signal);
    if (closing != null) {
      return closing.toString();
    }
    CloseReason own = closeReason(signal.getReason());
    if (own != null && own.text().equals(TOKEN_EXPIRED)) {
      return TOKEN_EXPIRED;
    }
    return signal.isInitiatedByApplication()
        ? "closed by this application"
        : detail((Throwable) signal);
  }

  /** Returns the broker's reason for a failure, or a description of the original exception. */
  public static String detail(Throwable failure) {
    if (failure instanceof ProvokedErrors.TooLong) {
      return ProvokedErrors.TOO_LONG;
    }
    CloseReason closing = closeReason(failure);
    if (closing != null) {
      return closing.toString();
    }
    String tls = TlsFailure.explain(failure);
    if (tls != null) {
      return tls;
    }
    Throwable root = failure;
    while (root.getCause() != null
        && (root instanceof ShutdownSignalException || root.getMessage() == null)) {
      root = root.getCause();
    }
    if (root instanceof UnknownHostException) {
      return "unknown host " + root.getMessage();
    }
    if (root instanceof EOFException) {
      return "the peer closed the connection";
    }
    if (root instanceof PossibleAuthenticationFailureException
        && !(root instanceof AuthenticationFailureException)) {
      return "the connection was closed during the login";
    }
    if (root instanceof TimeoutException) {
      return "no answer in time";
    }
    String message = root.getMessage();
    return message == null || message.isBlank() ? root.getClass().getSimpleName() : message;
  }

  /** Like {@link #detail}, but keeps the whole text of Floatvalve's own exceptions. */
  public static String describe(Exception failure) {
    return failure instanceof BrokerException
        ? String.valueOf(failure.getMessage())
        : detail(failure);
  }

  /**
   * Returns true if the server has closed the connection without a reason, or has sent data that
   * are not AMQP.
   */
  static boolean isWithoutReason(Throwable failure) {
    if (closeReason(failure) != null || TlsFailure.explain(failure) != null) {
      return false;
    }
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof ConnectException) {
        return false;
      }
      if (t instanceof EOFException
          || t instanceof SocketException
          || t instanceof MalformedFrameException
          || t instanceof ProtocolVersionMismatchException) {
        return true;
      }
    }
    return false;
  }

  private static boolean isConnectionLost(Throwable failure) {
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof EOFException || t instanceof SocketException) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns whether the broker's limit for connections or channels was reached. The broker still
   * counts connections that were lost a moment ago, so another attempt can succeed.
   */
  static boolean isLimitReached(@Nullable CloseReason closing) {
    return closing != null
        && closing.code() == AMQP.NOT_ALLOWED
        && closing.text().contains("limit");
  }

  /** Returns whether a login was denied or has no password, or no further connection is allowed. */
  public static boolean isConnectionDenied(BrokerException failure) {
    return failure.kind() == Kind.REFUSED || isLimitReached(closeReason(failure));
  }

  /**
   * Returns whether a classic queue cannot be used because its node has stopped. The broker then
   * sends the same code as for a queue that does not exist.
   */
  public static boolean isQueueUnavailable(Throwable failure) {
    CloseReason closing = closeReason(failure);
    if (closing == null) {
      return failure instanceof BrokerException known && known.kind() == Kind.UNAVAILABLE;
    }
    return closing.code() == AMQP.NOT_FOUND && UNAVAILABLE.matcher(closing.text()).find();
  }

  public static boolean hasCode(Throwable failure, int replyCode) {
    CloseReason closing = closeReason(failure);
    return closing != null && closing.code() == replyCode;
  }

  /** Returns whether the broker has closed the whole connection in answer to a command. */
  public static boolean isConnectionError(Throwable failure) {
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof ShutdownSignalException signal && signal.isHardError()) {
        CloseReason closing = closeReason(signal);
        return closing != null
            && closing.code() != AMQP.CONNECTION_FORCED
            && !isLimitReached(closing);
      }
    }
    return false;
  }

  /** Returns whether the whole connection has ended, and not only a channel. */
  static boolean hasEndedConnection(IOException failure) {
    return failure.getCause() instanceof ShutdownSignalException signal && signal.isHardError();
  }

  /** The broker's error does not identify a message that is too large, but contains its size. */
  public static boolean isTooLarge(String error, int payloadBytes) {
    return error.contains("message size " + payloadBytes + " is larger");
  }

  /** Returns the flag or argument in which a declaration differs from what exists, or null. */
  public static @Nullable String inequivalentArgument(Throwable failure) {
    CloseReason closing = closeReason(failure);
    Matcher matcher = INEQUIVALENT.matcher(closing == null ? "" : closing.text());
    return matcher.lookingAt() ? matcher.group(1) : null;
  }

  /** Returns the exception for a failed command, such as a declaration, with the remedy. */
  public static BrokerException commandFailure(String what, Throwable failure) {
    return new BrokerException(
        openFailureKind(failure),
        "cannot " + what + ": " + detail(failure) + remedy(failure),
        failure);
  }

  private static String remedy(Throwable failure) {
    CloseReason closing = closeReason(failure);
    if (closing == null || failure instanceof BrokerException || isQueueUnavailable(failure)) {
      return "";
    }
    if (inequivalentArgument(failure) != null) {
      return ". Declare it with the settings that it has, or use it without a declaration";
    }
    if (closing.code() == AMQP.ACCESS_REFUSED && closing.text().contains("refused for user")) {
      return ". Grant the permission: configure to declare or delete; write on the queue and read"
          + " on the exchange to bind or unbind";
    }
    return switch (closing.code()) {
      case AMQP.NOT_FOUND -> ". Declare it first, or correct the name";
      case AMQP.RESOURCE_LOCKED ->
          ". An exclusive queue belongs to one connection: use another name";
      default -> "";
    };
  }

  /** Returns the {@link Kind} of the exception for a failed attempt to connect. */
  static Kind connectFailureKind(Throwable failure) {
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof AuthenticationFailureException) {
        return Kind.REFUSED;
      }
      if (t instanceof SSLException && isConnectionLost(t)) {
        // A load balancer without a broker behind it accepts a connection and closes it at once.
        return Kind.UNREACHABLE;
      }
      if (t instanceof SSLException
          || t instanceof MalformedFrameException
          || t instanceof ProtocolVersionMismatchException) {
        return Kind.INVALID;
      }
    }
    CloseReason closing = closeReason(failure);
    if (isLimitReached(closing)) {
      return Kind.UNREACHABLE;
    }
    if (closing != null && closing.code() == AMQP.NOT_ALLOWED) {
      return closing.text().contains("not found") ? Kind.NOT_FOUND : Kind.REFUSED;
    }
    // RabbitMQ names a wrong password as the reason. So a PossibleAuthenticationFailureException
    // without a reason means only that the connection was lost during the login.
    return closing != null && closing.code() == AMQP.ACCESS_REFUSED
        ? Kind.REFUSED
        : Kind.UNREACHABLE;
  }

  /** Returns the {@link Kind} of the exception for a channel that could not be opened. */
  public static Kind openFailureKind(Throwable failure) {
    if (failure instanceof BrokerException known) {
      return known.kind();
    }
    CloseReason closing = closeReason(failure);
    if (closing == null || isLimitReached(closing)) {
      return Kind.UNREACHABLE;
    }
    return switch (closing.code()) {
      case AMQP.NOT_FOUND -> isQueueUnavailable(failure) ? Kind.UNAVAILABLE : Kind.NOT_FOUND;
      case AMQP.ACCESS_REFUSED -> Kind.REFUSED;
      case AMQP.RESOURCE_LOCKED, AMQP.PRECONDITION_FAILED -> Kind.CONFLICT;
      case AMQP.NOT_ALLOWED, AMQP.NOT_IMPLEMENTED, AMQP.COMMAND_INVALID, AMQP.SYNTAX_ERROR ->
          Kind.INVALID;
      default -> Kind.UNREACHABLE;
    };
  }
}
