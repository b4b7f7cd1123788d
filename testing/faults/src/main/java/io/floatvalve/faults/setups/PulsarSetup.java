package io.floatvalve.faults.setups;

import io.floatvalve.faults.run.Draw;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;

/** What is drawn for an episode on Pulsar. */
final class PulsarSetup {
  /** The permissions of the application. It may always publish to its topic. */
  enum Access {
    SUPERUSER,
    NAMESPACE,
    CONSUME_ONLY,
    TOPIC_ONLY
  }

  enum Creation {
    OFF,
    OFF_WITH_PREPARED_TOPICS,
    PARTITIONED
  }

  enum Delays {
    OFF,
    CAPPED
  }

  enum Api {
    HANDLER,
    BATCH,
    NON_BLOCKING,
    PULL
  }

  /** How a plain consumer of the same subscription treats a failed message. */
  enum Neighbour {
    NACKS,
    RETRIES
  }

  enum Fault {
    RESTART,
    UNLOAD,
    CUT,
    CURSOR_RESET
  }

  static final int SHORT_TTL_SECONDS = 3;
  static final String EVICTION = "consumer_backlog_eviction";

  final Access access;
  final boolean adminUrl;
  final int ttlSeconds;
  final @Nullable Delays delays;
  final @Nullable String quota;
  final @Nullable Creation creation;
  final boolean oneSubscriptionType;
  final int partitions;

  /** Null if the messages are bytes. */
  final @Nullable String compatibility;

  final boolean twoVersions;
  final boolean schemasFrozen;
  final boolean nulls;
  final int messages;
  final int batchSize;

  final SubscriptionType type;
  final Api api;
  final @Nullable Integer concurrency;
  final Duration retryDelay;
  final int maxAttempts;
  final boolean slowHandlers;
  final @Nullable Neighbour neighbour;
  final List<Fault> faults = new ArrayList<>();
  final boolean restartAddsOrder;

  PulsarSetup(Draw draw) {
    access =
        draw.oneOf(
            "access",
            List.of(
                Access.SUPERUSER,
                Access.NAMESPACE,
                Access.NAMESPACE,
                Access.NAMESPACE,
                Access.CONSUME_ONLY,
                Access.TOPIC_ONLY));
    adminUrl = draw.chance("adminUrl", access == Access.SUPERUSER ? 1 : 0.2);
    ttlSeconds = draw.oneOf("ttl", List.of(0, 0, 0, 0, 0, 600, SHORT_TTL_SECONDS));
    delays = draw.maybe("delayed delivery", 0.25, List.of(Delays.values()));
    quota =
        draw.maybe("quota", 0.2, List.of("producer_request_hold", "producer_exception", EVICTION));
    creation = draw.maybe("topic creation", 0.3, List.of(Creation.values()));
    oneSubscriptionType = draw.chance("one subscription type", 0.2);
    partitions = draw.oneOf("partitions", List.of(0, 0, 3));

    compatibility =
        draw.maybe("avro", 0.6, List.of("BACKWARD", "BACKWARD", "FULL", "ALWAYS_COMPATIBLE"));
    twoVersions = compatibility != null && draw.chance("two schema versions", 0.8);
    schemasFrozen = compatibility != null && draw.chance("no schema updates", 0.15);
    nulls = draw.chance("nulls", 0.3);
    messages = draw.oneOf("messages", List.of(40, 120, 240));
    batchSize = draw.oneOf("batch size", List.of(1, 5, 20));

    SubscriptionType ordered =
        draw.maybe(
            "order",
            0.35,
            List.of(
                SubscriptionType.Key_Shared,
                SubscriptionType.Failover,
                SubscriptionType.Exclusive));
    type = ordered == null ? SubscriptionType.Shared : ordered;
    boolean oneAtATime = ordered != null && ordered != SubscriptionType.Key_Shared;
    api =
        draw.oneOf(
            "api",
            List.of(Api.HANDLER, oneAtATime ? Api.HANDLER : Api.BATCH, Api.NON_BLOCKING, Api.PULL));
    concurrency =
        ordered == null && api != Api.PULL ? draw.maybe("concurrency", 0.6, List.of(1, 4)) : null;
    boolean longDelay =
        ordered == null
            && draw.chance("long retry delay", ttlSeconds == SHORT_TTL_SECONDS ? 0.8 : 0.1);
    retryDelay = Duration.ofMillis(longDelay ? 9_000 : 200);
    maxAttempts = longDelay ? 2 : 3;
    slowHandlers = draw.chance("slow handlers", 0.35);
    neighbour = drawNeighbour(draw, type, creation);
    for (Fault fault : Fault.values()) {
      if (draw.chance(fault.name().toLowerCase(Locale.ROOT).replace('_', ' '), 0.3)) {
        faults.add(fault);
      }
    }
    Collections.shuffle(faults, draw.random());
    boolean typeMayChange = ordered == null && neighbour == null && !oneSubscriptionType;
    restartAddsOrder =
        typeMayChange && faults.contains(Fault.RESTART) && draw.chance("restart adds order", 0.4);
  }

  /** Returns whether the order and the known policies let an instance return its surplus. */
  boolean allowsReturns() {
    return type == SubscriptionType.Shared && !(adminUrl && (ttlSeconds > 0 || evicts()));
  }

  /** The other roles may not read the policies of the namespace. */
  boolean showsPolicies() {
    return adminUrl && access == Access.SUPERUSER;
  }

  /** A subscription has one type, and an exclusive one has one consumer. */
  boolean allowsSeveralInstances() {
    return type != SubscriptionType.Exclusive && !restartAddsOrder;
  }

  boolean expires() {
    return ttlSeconds == SHORT_TTL_SECONDS;
  }

  boolean evicts() {
    return EVICTION.equals(quota);
  }

  boolean deletesMessages() {
    return expires() || evicts();
  }

  private static @Nullable Neighbour drawNeighbour(
      Draw draw, SubscriptionType type, @Nullable Creation creation) {
    if (type == SubscriptionType.Exclusive) {
      return null;
    }
    boolean mayRetry = type == SubscriptionType.Shared && creation != Creation.OFF;
    return draw.maybe(
        "plain consumer", 0.3, mayRetry ? List.of(Neighbour.values()) : List.of(Neighbour.NACKS));
  }
}
