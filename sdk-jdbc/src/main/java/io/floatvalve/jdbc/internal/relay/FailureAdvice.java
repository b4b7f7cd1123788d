package io.floatvalve.jdbc.internal.relay;

/** Says what to do about each value of the column {@code error}. The values are stored. */
public final class FailureAdvice {
  // The other values are the names of PublishOutcome.Reason.
  static final String UNREADABLE = "UNREADABLE";
  static final String NEEDS_PUBLISHER = "NEEDS_PUBLISHER";
  static final String INTERCEPTOR = "INTERCEPTOR";

  private FailureAdvice() {}

  public static String of(String error) {
    return switch (error) {
      case "NO_ROUTE" ->
          "Create the queue, binding or topic. If an event may have no receiver, publish it with"
              + " broadcastPublisher, and delete these rows.";
      case "REFUSED" -> "The broker has rejected them. Check whether a queue is full.";
      case "CHANNEL_CLOSED" ->
          "The log has the broker's reason, such as a missing permission or its max_message_size.";
      case "TOO_LARGE", "INVALID" ->
          "The broker will never accept them as they are. Change its limit, or delete these rows.";
      case UNREADABLE ->
          "A later version has written them, or they are damaged. Upgrade, or delete these rows.";
      case NEEDS_PUBLISHER ->
          "Their publisher has used configureProducer, perhaps to encrypt them. Run an instance"
              + " that opens such a publisher for this destination.";
      case INTERCEPTOR -> "An interceptor has thrown in the relay. Repair it.";
      default -> "The log of the instance that relays them has the broker's reason.";
    };
  }
}
