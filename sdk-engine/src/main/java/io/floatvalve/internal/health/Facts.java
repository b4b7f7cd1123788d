package io.floatvalve.internal.health;

import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.rules.PublisherRules;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * Formats the measurements of a publisher or consumer, such as its rate, waiting messages and
 * connection, as the lines that {@code explain} prints below the problems.
 */
final class Facts {
  private Facts() {}

  static List<Fact> of(ConsumerSnapshot s) {
    ConsumerStatus status = s.status();
    ConsumerSnapshot.Recent recent = s.recent();
    ConsumerSnapshot.Limits limits = s.limits();
    long settled = s.recently(ConsumerStatus::settled);
    long succeeded = s.recently(each -> each.outcomes().acknowledged());
    List<Fact> facts = new ArrayList<>();
    facts.add(
        new Fact(
            "processed",
            TextFormat.rate(TextFormat.perSecond(settled, recent.length()))
                + " per second, "
                + (succeeded < settled
                    ? TextFormat.percent(succeeded / (double) settled) + " successfully, "
                    : "")
                + (status.settled() == 0
                    ? "none since the start"
                    : "the last " + TextFormat.time(s.since().settled()) + " ago")));
    if (recent.handling().count() > 0) {
      facts.add(new Fact("handling time", TextFormat.time(recent.handling().p50()) + " (median)"));
    }
    facts.add(
        limits.pulls()
            ? new Fact("received", status.inHandlers() + " of " + limits.maxHandlers() + " allowed")
            : new Fact(
                "handlers",
                status.handlers().calls() + " of " + limits.concurrency() + " are busy"));
    facts.add(
        new Fact(
            "waiting",
            TextFormat.count(status.allWaiting(), "message")
                + " in memory"
                + (status.allWaitingInEngine() > 0
                    ? (s.peaks() == null
                            ? ", for a key or a retry: "
                            : ", for a key, a retry or the rate limit: ")
                        + status.allWaitingInEngine()
                    : "")
                + (status.unsettled().collected() > 0
                    ? "; in the next batch: " + status.unsettled().collected()
                    : "")
                + (status.unsettled().early() > 0
                    ? "; not due yet: " + status.unsettled().early()
                    : "")));
    facts.add(
        new Fact(
            "unacknowledged",
            TextFormat.count(s.unsettled(), "message")
                + (status.buffer().partlyAcked() > 0
                    ? ", partly acknowledged batches: " + status.buffer().partlyAcked()
                    : "")));
    if (status.waitingRetries() > 0) {
      facts.add(new Fact("retries", status.waitingRetries() + " in memory"));
    }
    if (s.recently(ConsumerStatus::allRetries) + s.recently(ConsumerStatus::rejected) > 0) {
      facts.add(
          new Fact(
              "failed",
              s.recently(ConsumerStatus::allRetries)
                  + " retried, "
                  + s.recently(ConsumerStatus::rejected)
                  + " dead-lettered or discarded in the last "
                  + TextFormat.time(recent.length())));
    }
    facts.add(new Fact("prefetch", TextFormat.count(status.buffer().prefetch(), "message")));
    if (!status.channel().roundTrip().isZero()) {
      facts.add(new Fact("round trip", TextFormat.time(status.channel().roundTrip())));
    }
    addConnection(
        facts,
        s.status().state() == ConsumerStatus.State.RECOVERING,
        s.since().opened(),
        status.channel().reopened(),
        status.channel().lastLoss());
    addPause(facts, s.longestPause());
    BrokerStatistics view = s.view();
    if (view == null) {
      facts.add(
          new Fact(
              "at the broker",
              "unknown. To see its backlog, set managementUri (RabbitMQ) or adminUrl (Pulsar)"));
    } else if (view.isEmpty()) {
      facts.add(new Fact("at the broker", "unknown (" + view.source() + ")"));
    } else {
      addBrokerStatistics(facts, view);
    }
    return facts;
  }

  private static void addBrokerStatistics(List<Fact> facts, BrokerStatistics view) {
    facts.add(
        new Fact(
            "at the broker",
            words(view.backlog())
                + (view.backlog().orElse(0) == 1 ? " message" : " messages")
                + ", unacknowledged: "
                + words(view.unacked())
                + " ("
                + view.source()
                + ", "
                + TextFormat.time(view.age())
                + " ago)"));
    // A broker that collects no statistics reports neither messages nor consumers.
    if (view.backlog().isPresent() || !view.consumers().isEmpty()) {
      facts.add(new Fact("consumers", Integer.toString(view.consumers().size())));
    }
    Member own = view.own();
    if (own != null && own.unusedPrefetch().isPresent()) {
      facts.add(
          new Fact("may be sent", own.unusedPrefetch().getAsLong() + " more to this consumer"));
    }
    if (own != null && own.blockedOnUnacked()) {
      facts.add(new Fact("delivery", "stopped, too many messages are unacknowledged"));
    }
    if (view.drainingKeys().orElse(0) > 0) {
      facts.add(new Fact("draining", view.drainingKeys().getAsLong() + " key ranges"));
    }
    if (view.dispatchThrottled().orElse(0) > 0) {
      facts.add(
          new Fact("rate limit", "deliveries delayed: " + view.dispatchThrottled().getAsLong()));
    }
    addStorage(facts, view);
  }

  static List<Fact> of(PublisherSnapshot s) {
    PublisherStatus status = s.status();
    PublisherSnapshot.Recent recent = s.recent();
    List<Fact> facts = new ArrayList<>();
    facts.add(new Fact("confirmed", TextFormat.rate(PublisherRules.perSecond(s)) + " per second"));
    if (recent.confirm().count() > 0) {
      facts.add(
          new Fact(
              "confirm time",
              TextFormat.time(recent.confirm().p50())
                  + " (median), "
                  + TextFormat.time(recent.confirm().p99())
                  + " (p99)"));
    }
    facts.add(
        new Fact(
            "unconfirmed",
            TextFormat.count(status.inFlight().messages(), "message")
                + (status.inFlight().messages() > 0
                    ? ", the oldest for " + TextFormat.time(status.inFlight().oldest())
                    : "")));
    facts.add(
        new Fact(
            "send queue",
            TextFormat.count(status.queued().messages(), "message")
                + (status.queued().blockedCallers() > 0
                    ? ", blocked callers: " + status.queued().blockedCallers()
                    : "")));
    addConnection(
        facts,
        s.status().state() == PublisherStatus.State.RECOVERING,
        s.since().opened(),
        status.connection().reopened(),
        status.connection().lastLoss());
    if (!status.blocking().reason().isEmpty()) {
      facts.add(new Fact("blocked", status.blocking().reason()));
    }
    addPause(facts, s.longestPause());
    BrokerStatistics view = s.view();
    if (view != null && view.isEmpty()) {
      facts.add(new Fact("at the broker", "unknown (" + view.source() + ")"));
    } else if (view != null) {
      facts.add(
          new Fact(
              "at the broker",
              view.backlog().isPresent()
                  ? TextFormat.count(view.backlog().getAsLong(), "message")
                  : "unknown"));
      addStorage(facts, view);
    }
    return facts;
  }

  private static void addConnection(
      List<Fact> facts, boolean lost, Duration opened, long reopened, String lastLoss) {
    facts.add(
        new Fact(
            "connection",
            (lost ? "none" : "open for " + TextFormat.time(opened))
                + (reopened > 0 ? ", reconnected " + TextFormat.count(reopened, "time") : "")));
    if (!lastLoss.isEmpty()) {
      facts.add(new Fact("last disconnect", lastLoss));
    }
  }

  private static void addPause(List<Fact> facts, Duration longest) {
    if (!longest.isZero()) {
      facts.add(new Fact("process paused", "for " + TextFormat.time(longest)));
    }
  }

  private static void addStorage(List<Fact> facts, BrokerStatistics view) {
    if (view.storedBytes().isPresent()) {
      facts.add(new Fact("stored", TextFormat.bytes(view.storedBytes().getAsLong())));
    }
    if (!view.alarm().isEmpty()) {
      facts.add(new Fact("alarm", view.alarm()));
    }
  }

  private static String words(OptionalLong value) {
    return value.isPresent() ? Long.toString(value.getAsLong()) : "unknown";
  }
}
