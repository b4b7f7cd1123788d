package io.floatvalve;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What became of a published message. It is either {@link Confirmed}, or one of the four kinds of
 * {@link Unconfirmed}, which tell whether publishing it again may succeed or create a duplicate.
 */
public sealed interface PublishOutcome {
  /**
   * The kinds of outcomes, for use in a {@code switch}. Java 17 cannot {@code switch} over the
   * sealed types themselves.
   */
  enum Kind {
    /** The outcome is {@link Confirmed}. */
    CONFIRMED,
    /** The outcome is {@link Returned}. */
    RETURNED,
    /** The outcome is {@link Nacked}. */
    NACKED,
    /** The outcome is {@link Unknown}. */
    UNKNOWN,
    /** The outcome is {@link NotSent}. */
    NOT_SENT
  }

  /** Returns the kind of this outcome. */
  Kind kind();

  /**
   * Returns this outcome if the message was confirmed. With {@code
   * thenApply(PublishOutcome::orThrow)}, the later steps of a future run only after a confirm.
   *
   * @throws PublishException if the message was not confirmed
   */
  default Confirmed orThrow() {
    if (this instanceof Unconfirmed failed) {
      throw new PublishException(List.of(failed));
    }
    return (Confirmed) this;
  }

  /**
   * The broker has stored the message. {@code messageId} is Pulsar's {@code MessageId}; on
   * RabbitMQ, it is null.
   */
  record Confirmed(@Nullable Object messageId) implements PublishOutcome {
    /** Returns {@link Kind#CONFIRMED}. */
    @Override
    public Kind kind() {
      return Kind.CONFIRMED;
    }

    /** Creates an outcome without a message id. */
    public Confirmed() {
      this(null);
    }
  }

  /**
   * The broker did not confirm the message. To publish it again, pass {@link #message} to {@link
   * Publisher#publish(Message)}.
   */
  sealed interface Unconfirmed extends PublishOutcome {
    /** Returns the message that was not confirmed. */
    Message message();

    /** Returns why the message was not confirmed. */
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

  /**
   * No queue is bound for the message (RabbitMQ: {@code basic.return}), or its Pulsar topic does
   * not exist.
   */
  record Returned(Message message, String detail) implements Unconfirmed {
    /** Returns {@link Kind#RETURNED}. */
    @Override
    public Kind kind() {
      return Kind.RETURNED;
    }

    /** Returns {@link Reason#NO_ROUTE}. */
    @Override
    public Reason reason() {
      return Reason.NO_ROUTE;
    }

    /** Returns false, because the queue or topic must be created or bound first. */
    @Override
    public boolean isRetryable() {
      return false;
    }

    /** Returns false, because no queue has received the message. */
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
    /** Returns {@link Kind#NACKED}. */
    @Override
    public Kind kind() {
      return Kind.NACKED;
    }

    /** Returns {@link Reason#REFUSED}. */
    @Override
    public Reason reason() {
      return Reason.REFUSED;
    }

    /** Returns true, because the cause, such as a full queue, may pass. */
    @Override
    public boolean isRetryable() {
      return true;
    }

    /** Returns true, because the message may have been routed to several queues. */
    @Override
    public boolean mayBeStored() {
      return true;
    }
  }

  /**
   * The message was sent, but neither a confirm nor a nack arrived. The broker may have stored it.
   */
  record Unknown(Message message, Reason reason, String detail) implements Unconfirmed {
    /** Returns {@link Kind#UNKNOWN}. */
    @Override
    public Kind kind() {
      return Kind.UNKNOWN;
    }

    /** Returns true, although a retry may create a duplicate. */
    @Override
    public boolean isRetryable() {
      return true;
    }

    /** Returns true, because only the confirm may have been lost. */
    @Override
    public boolean mayBeStored() {
      return true;
    }
  }

  /** The message was not sent to the broker. */
  record NotSent(Message message, Reason reason, String detail) implements Unconfirmed {
    /** Returns {@link Kind#NOT_SENT}. */
    @Override
    public Kind kind() {
      return Kind.NOT_SENT;
    }

    /** Returns true unless the message is invalid or too large. */
    @Override
    public boolean isRetryable() {
      return reason != Reason.INVALID && reason != Reason.TOO_LARGE;
    }

    /** Returns false, because the broker has never received the message. */
    @Override
    public boolean mayBeStored() {
      return false;
    }
  }

  /** Why a message was not confirmed. */
  enum Reason {
    /** No queue is bound for the routing key, or the Pulsar topic does not exist. */
    NO_ROUTE,
    /**
     * The broker rejected the message, for example because the queue has reached its length limit.
     */
    REFUSED,
    /**
     * The publisher's {@code timeout} expired before the broker confirmed the message, or {@code
     * failFast} rejected the message because the broker is silent.
     */
    TIMEOUT,
    /** The connection was lost before a confirm or nack arrived. */
    CONNECTION_LOST,
    /**
     * The broker closed the channel (RabbitMQ) or producer (Pulsar) before it sent a confirm or
     * nack.
     */
    CHANNEL_CLOSED,
    /**
     * The publisher had no connection to the broker when its {@code timeout} expired, or when
     * {@code failFast} rejected the message.
     */
    NO_CONNECTION,
    /**
     * The broker was blocking the connection when the publisher's {@code timeout} expired, or when
     * {@code failFast} rejected the message. RabbitMQ does this during a memory or disk alarm.
     */
    CONNECTION_BLOCKED,
    /** The publisher's send queue in memory was full. */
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
     * The calling thread was interrupted while it waited for space in the send queue, or for the
     * confirm.
     */
    INTERRUPTED,
    /** The publisher was closed before the broker confirmed the message. */
    CLOSED
  }
}
