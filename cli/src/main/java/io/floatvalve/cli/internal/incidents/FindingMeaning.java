package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.series.LoggedFinding;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The findings that can explain why messages waited, named after their codes. A cause precedes its
 * consequences. Other codes are only listed.
 */
public enum FindingMeaning {
  NOT_CONNECTED(
      Effect.STOPS,
      "there was no connection to the broker, or to the queue or topic",
      "Look in the application's log for why the connection was lost, and at the network and the broker."),
  CONNECTION_BLOCKED(
      Effect.STOPS,
      "the broker blocked the connection",
      "Look for a memory or disk alarm of the broker."),
  PARTITION_UNAVAILABLE(
      Effect.STOPS,
      "a partition or topic was unavailable",
      "Look in the application's log for its name, and at the broker that owns it."),
  PUBLISHING_THROTTLED(
      Effect.DELAYS,
      "the broker limited the rate of publishing",
      "Set a rateLimit below the broker's limit, or ask for a higher limit."),
  BROKER_SILENT(
      Effect.STOPS,
      "the broker stopped confirming messages",
      "Look at the log and the load of the broker, and at the network."),
  IN_FLIGHT_LIMIT_LOW(
      Effect.SHOWS_LIMIT, "maxInFlight limited the rate of publishing", "Raise maxInFlight."),
  HANDLERS_NOT_STARTED(
      Effect.STOPS,
      "the consumer's executor did not start handlers",
      "Check whether all threads of the executor were busy, or whether it was shut down."),
  DELIVERY_LIMIT_NEAR(
      Effect.STOPS,
      "the consumer paused itself after repeated consumer timeouts",
      "Make the handler faster or raise the broker's consumer timeout. Then call resume(), or restart."),
  BACKING_OFF(
      Effect.DELAYS,
      Incident.Kind.FAILURES.cause + " because of an outage",
      Incident.Kind.FAILURES.advice),
  FAILED_MESSAGES_STUCK(
      Effect.DELAYS,
      "failed messages could not be moved to the retry queue or the dead letters",
      "Look in the application's log for the broker's reason: the queue or topic may be missing, full, or not permitted."),
  WAITING_FOR_RETRY(
      Effect.DELAYS,
      "messages waited for the retry of a failed message",
      "Look for the handler's exceptions in the application's log. Shorten retryDelays, or dead-letter a message that keeps failing."),
  UNACKNOWLEDGED_LIMIT(
      Effect.SHOWS_LIMIT,
      "too many messages were unacknowledged",
      "Acknowledge messages sooner, or raise the limit."),
  DELIVERY_THROTTLED(
      Effect.SHOWS_LIMIT,
      "the broker limited the rate of deliveries",
      "Ask for a higher limit. If there is none, the broker may be overloaded. More concurrency does not help."),
  HANDLERS_IDLE(
      Effect.SHOWS_BACKLOG,
      "handlers were free, but messages waited behind a few keys or a limit",
      "Look for a key that has most of the messages, or whose message keeps failing: use finer keys, or dead-letter that message. Without orderedBy, raise prefetch or memoryLimit. More concurrency does not help."),
  HANDLERS_BUSY(
      Effect.SHOWS_BACKLOG,
      "all handlers were busy, and more messages waited",
      "Look for a burst of messages. Raise concurrency if the handlers mostly wait for I/O, or add instances."),
  HANDLER_SLOW(
      Effect.DELAYS,
      "a call of the handler hung, or took much longer than usual",
      "Look at what the handler waits for, such as a database or a lock. A handlerTimeout ends calls that hang."),
  OUTBOX_DATABASE(
      Effect.DELAYS,
      "the outbox could not use its database",
      "Look in the application's log for the error, and at the database and its connection pool. The outbox keeps its rows, and sends them afterwards."),
  OUTBOX_FAILING(
      Effect.DELAYS,
      "rows of the outbox could not be published, and held back their keys",
      "Look for the reason in the application's log, or in the column error of floatvalve_outbox: a queue or binding may be missing, or a queue full. The outbox keeps trying, so do not publish the messages again."),
  OUTBOX_BEHIND(
      Effect.DELAYS,
      "the outbox had a backlog",
      "Look for a large import, a key that has most of the messages, a rateLimit, or a slow database. One key moves one message for each round trip. If nothing was confirmed, check that the destination exists."),
  OUTBOX_NOT_RELAYED(
      Effect.DELAYS,
      "rows of the outbox were for another broker, and no instance relayed them",
      "Run an instance for that broker, or delete these rows. health() names the broker.");

  enum Effect {
    /** Messages cannot pass, so they leave no latencies until it ends. */
    STOPS,
    /** It can make messages wait. */
    DELAYS,
    /** A limit is reached, which also happens while catching up after other trouble. */
    SHOWS_LIMIT,
    /** Like {@link #SHOWS_LIMIT}, and it proves that messages wait for a consumer. */
    SHOWS_BACKLOG
  }

  private static final Map<String, FindingMeaning> BY_CODE =
      Stream.of(values())
          .collect(
              Collectors.toMap(
                  each -> each.name().toLowerCase(Locale.ROOT).replace('_', '-'), each -> each));

  final Effect effect;
  final String cause;
  final String advice;

  FindingMeaning(Effect effect, String cause, String advice) {
    this.effect = effect;
    this.cause = cause;
    this.advice = advice;
  }

  public static Optional<FindingMeaning> of(LoggedFinding finding) {
    return Optional.ofNullable(BY_CODE.get(finding.code()));
  }

  static boolean has(LoggedFinding finding, Effect effect) {
    return of(finding).filter(meaning -> meaning.effect == effect).isPresent();
  }
}
