package io.floatvalve.internal.publish.admit;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;

/**
 * Explains why a publisher's messages are delayed: there is no connection, the broker blocks it, a
 * rate limit applies, a partition is unavailable, or earlier messages are unconfirmed. The text
 * goes into the outcome of a message that times out before it is sent or finds the send queue full,
 * so that the application sees the cause and not only "timeout". Guarded by the publisher's lock.
 */
public final class DelayCause {
  private final PublisherContext context;
  private final PublisherSettings settings;
  private final PublisherLock lock;
  private final PublisherChannels channels;
  private final RateLimitWait rateLimitWait;

  public DelayCause(PublisherContext context, RateLimitWait rateLimitWait) {
    this.context = context;
    this.settings = context.settings();
    this.lock = context.lock();
    this.channels = context.channels();
    this.rateLimitWait = rateLimitWait;
  }

  Reason reason() {
    return switch (lock.state()) {
      case RECOVERING, CLOSING_RECOVERING -> Reason.NO_CONNECTION;
      case BLOCKED, CLOSING_BLOCKED -> Reason.CONNECTION_BLOCKED;
      case OPEN, CLOSING -> rateLimitWait.isRateLimited() ? Reason.RATE_LIMITED : Reason.TIMEOUT;
      case CLOSED -> Reason.CLOSED;
    };
  }

  /** Returns false if only a rate limit, a later attempt or some partitions delay messages. */
  public boolean isBroker() {
    PublisherChannel channel = channels.latest();
    return !lock.state().sends()
        || channel.inFlight().size() > 0
        || (hasMessageToSend() && !channel.outage().isActive());
  }

  /**
   * Returns whether a message is ready to be sent. Only the limit on unconfirmed messages may still
   * delay it.
   */
  public boolean hasMessageToSend() {
    return context.queue().first() != null && lock.state().sends() && !rateLimitWait.isWaiting();
  }

  /** Returns the reason for the delay, for error messages. */
  public String describe() {
    return switch (lock.state()) {
      case RECOVERING, CLOSING_RECOVERING -> "no connection: " + channels.lastLoss();
      case BLOCKED, CLOSING_BLOCKED -> "the broker blocks the connection: " + channels.blockedBy();
      case OPEN, CLOSING ->
          rateLimitWait.isRateLimited()
              ? "a rate limit delays messages"
              : describe(channels.latest());
      case CLOSED -> context.name() + " is closed";
    };
  }

  private static String describe(PublisherChannel channel) {
    return channel.outage().isActive()
        ? channel.outage().describe()
        : channel.inFlight().size() + " messages are unconfirmed";
  }

  /** Says why a message is not sent shortly before its timeout expires. */
  public String describeLateness() {
    return "the broker is too slow to confirm it within the timeout of "
        + TimeText.of(settings.timeout())
        + "; "
        + describe();
  }

  /** Returns the outcome of a message that the {@code FailFastRule} rejects. */
  NotSent outcomeOfFailFast(Message message) {
    String detail =
        "rejected by failFast, because the broker has answered nothing for at least "
            + TimeText.of(settings.timeout())
            + "; "
            + describe();
    return new NotSent(message, reason(), detail);
  }

  /** Returns the outcome of a message that was not sent before its timeout expired. */
  public NotSent outcomeAfterTimeout(Message message) {
    return new NotSent(
        message, reason(), "waited for " + TimeText.of(settings.timeout()) + "; " + describe());
  }
}
