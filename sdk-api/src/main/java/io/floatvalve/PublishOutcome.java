package io.floatvalve;

import org.jspecify.annotations.Nullable;

/** The outcome of a published message. */
public sealed interface PublishOutcome {
  /**
   * The kinds of outcomes, for use in a {@code switch}. Java 17 cannot {@code switch} over the
   * sealed types themselves.
   */
  enum Kind {
    CONFIRMED,
    RETURNED,
    NACKED,
    UNKNOWN,
    NOT_SENT
  }

  Kind kind();

  /**
   * The broker has stored the message. {@code messageId} is Pulsar's {@code MessageId}; on
   * RabbitMQ, it is null.
   */
  record Confirmed(@Nullable Object messageId) implements PublishOutcome {
    @Override
    public Kind kind() {
      return Kind.CONFIRMED;
    }

    public Confirmed() {
      this(null);
    }
  }

  /**
   * The broker did not confirm the message. To publish it again, pass {@link #message} to {@link
   * Publisher#publish(Message)}.
   */
  sealed interface Unconfirmed extends PublishOutcome {
    Message message();

    Reason reason();

    /** Returns the error text of the broker or the client. */
    String detail();

    /** Returns whether publishing the same message again may succeed. */
    boolean isRetryable();

    /**
     * Returns whether the broker may have stored the message. Then a retry may create a duplicate.
     */
    boolean mayBeStored();
  }

  /** The broker could not route the message to any queue (RabbitMQ: {@code basic.return}). */
  record Returned(Message message, String detail) implements Unconfirmed {
    @Override
    public Kind kind() {
      return Kind.RETURNED;
    }

    @Override
    public Reason reason() {
      return Reason.NO_ROUTE;
    }

    @Override
    public boolean isRetryable() {
      return false;
    }

    @Override
    public boolean mayBeStored() {
      return false;
    }
  }

  /**
   * The broker rejected the message (RabbitMQ: {@code basic.nack}). If it was routed to several
   * queues, some of them may have stored it.
   */
  record Nacked(Message message, String detail) implements Unconfirmed {
    @Override
    public Kind kind() {
      return Kind.NACKED;
    }

    @Override
    public Reason reason() {
      return Reason.REFUSED;
    }

    @Override
    public boolean isRetryable() {
      return true;
    }

    @Override
    public boolean mayBeStored() {
      return true;
    }
  }

  /** The message was sent, but the broker did not answer. */
  record Unknown(Message message, Reason reason, String detail) implements Unconfirmed {
    @Override
    public Kind kind() {
      return Kind.UNKNOWN;
    }

    @Override
    public boolean isRetryable() {
      return true;
    }

    @Override
    public boolean mayBeStored() {
      return true;
    }
  }

  /** The message was not sent to the broker. */
  record NotSent(Message message, Reason reason, String detail) implements Unconfirmed {
    @Override
    public Kind kind() {
      return Kind.NOT_SENT;
    }

    @Override
    public boolean isRetryable() {
      return reason != Reason.INVALID && reason != Reason.TOO_LARGE;
    }

    @Override
    public boolean mayBeStored() {
      return false;
    }
  }

  /** Why a message was not confirmed. */
  enum Reason {
    /** No queue is bound for the routing key. */
    NO_ROUTE,
    /**
     * The broker rejected the message, for example because the queue has reached its length limit.
     */
    REFUSED,
    /** The publisher's {@code timeout} expired before the broker confirmed the message. */
    TIMEOUT,
    /** The connection was lost before the broker answered. */
    CONNECTION_LOST,
    /** The broker closed the channel (RabbitMQ) or producer (Pulsar) before it answered. */
    CHANNEL_CLOSED,
    /** The publisher had no connection to the broker when its {@code timeout} expired. */
    NO_CONNECTION,
    /**
     * The broker was blocking the connection when the publisher's {@code timeout} expired. RabbitMQ
     * does this during a memory or disk alarm.
     */
    CONNECTION_BLOCKED,
    /** The publisher's send queue in this process was full. */
    QUEUE_FULL,
    /** A {@link RateLimit} delayed messages until the publisher's {@code timeout} expired. */
    RATE_LIMITED,
    /**
     * The message is larger than the broker accepts, or than a {@link RateLimit} allows within the
     * publisher's {@code timeout}.
     */
    TOO_LARGE,
    /** A property of the message is invalid. */
    INVALID,
    /**
     * The calling thread was interrupted while it waited for room in the send queue, or for the
     * confirm.
     */
    INTERRUPTED,
    /** The publisher was closed before the broker confirmed the message. */
    CLOSED
  }
}
