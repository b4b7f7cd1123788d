package io.floatvalve.micrometer;

import org.jspecify.annotations.Nullable;

/** The help texts of the metrics. */
final class Descriptions {
  private Descriptions() {}

  static @Nullable String of(String metric) {
    return switch (metric.replaceFirst("^floatvalve[.](publisher|consumer)[.]", "")) {
      case "messages" ->
          "Messages that have an outcome, or attempts to handle a message that have ended";
      case "unconfirmed" -> "Messages that the broker did not confirm, by reason";
      case "resends" -> "Messages that were sent again";
      case "reconnects" -> "Lost channels that were replaced";
      case "disconnected" -> "Publishers or consumers with this name that have no connection";
      case "blocked" -> "Publishers with this name whose connection the broker has blocked";
      case "queued" -> "Messages that wait to be sent";
      case "queued.bytes" -> "Size of the messages that wait to be sent";
      case "in.flight" -> "Messages that were sent and are not confirmed yet";
      case "in.flight.bytes" -> "Size of the messages that were sent and are not confirmed yet";
      case "in.flight.limit" -> "Messages that may be unconfirmed at once";
      case "oldest.unconfirmed.seconds" -> "Age of the oldest message that waits for its confirm";
      case "received" -> "Messages that were received";
      case "redelivered" -> "Received messages that may have been delivered before";
      case "unreadable" -> "Messages or batches that the client library could not read";
      case "round.trip.seconds" -> "Round trip to the broker, which the prefetch allows for";
      case "prefetch" -> "Messages that may wait in memory for a handler";
      case "waiting" -> "Messages that wait in memory for a handler";
      case "waiting.bytes" -> "Size of the messages that wait in the client library";
      case "retries.waiting" -> "Failed messages that wait in memory for their next attempt";
      case "handlers.busy" -> "Calls of the handler that are running";
      case "handlers.limit" -> "Handlers that may run at once";
      case "unacknowledged" -> "Received messages that are not acknowledged yet";
      case "unacknowledged.bytes" -> "Size of the received messages that are not acknowledged yet";
      case "oldest.unacknowledged.seconds" -> "Age of the oldest unacknowledged message";
      case "busiest.second.messages" -> "Messages in the busiest second of the last minute";
      case "busiest.second.bytes" -> "Payload bytes in the busiest second of the last minute";
      case "rate.limit.used.ratio" ->
          "Share of the rate limit that the busiest second, or its last longer period, has used";
      case "rate.limited.seconds" ->
          "Time for which the application's rate limits delayed messages";
      case "latency.seconds" -> "Recent latency percentiles of this process";
      case "latency.buckets" -> "Latencies of at most 'le' seconds";
      case "latency.count" -> "Latencies that were recorded";
      case "latency.sum.seconds" -> "Sum of the recorded latencies";
      case "backlog" -> "Messages at the broker that are not acknowledged yet";
      case "dead.letters" -> "Messages in the dead-letter queue or topic";
      case "floatvalve.outbox.rows" -> "Rows that wait in the outbox, counted up to a limit";
      case "floatvalve.outbox.failing" -> "Rows of the outbox whose last attempt has failed";
      case "floatvalve.outbox.oldest.seconds" -> "Age of the oldest row in the outbox";
      case "floatvalve.inbox.duplicates" -> "Messages that the inbox has skipped";
      case "floatvalve.health.status" -> "Messaging objects whose health has this status";
      case "floatvalve.health.finding" -> "Current findings of the health check";
      default -> null;
    };
  }
}
