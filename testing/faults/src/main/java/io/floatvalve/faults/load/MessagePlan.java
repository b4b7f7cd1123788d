package io.floatvalve.faults.load;

import io.floatvalve.faults.load.EpisodeSettings.LastFailure;
import io.floatvalve.faults.load.EpisodeSettings.Order;
import io.floatvalve.faults.load.Timeline.End;
import java.util.Arrays;
import java.util.List;

/**
 * Decides the content of each message and the behaviour of its handler. The decisions depend only
 * on the seed and the number of the message, so that a run can be repeated.
 */
final class MessagePlan {
  /**
   * What a handler does with a message. The numbers say how many of 5,000 messages have this
   * action. They are 0 for failures, which the plan chooses separately.
   */
  enum Action {
    HANG(End.HANDLED, 1),
    SLEEP(End.HANDLED, 10),
    LEAVE_INTERRUPTED(End.HANDLED, 10),
    ACK(End.HANDLED, 10),
    ACK_TWICE(End.HANDLED, 10),
    ACK_AND_THROW(End.HANDLED, 10),
    DISCARD(End.DISCARDED, 10),
    DEAD_LETTER(End.DEAD_LETTERED, 10),
    FORGET(End.FORGOTTEN, 2),
    RETURN(End.HANDLED, 4_927),
    THROW(End.FAILED, 0),
    THROW_ERROR(End.FAILED, 0),
    THROW_UNPRINTABLE(End.FAILED, 0),
    THROW_INTERRUPTED(End.FAILED, 0),
    RETRY(End.FAILED, 0),
    RETRY_AFTER(End.FAILED, 0);

    final End end;
    private final int weight;

    Action(End end, int weight) {
      this.end = end;
      this.weight = weight;
    }
  }

  /** The number of ordering keys. */
  static final int KEYS = 32;

  private static final int TOTAL_WEIGHT = 5_000;

  private static final int KEYS_PER_PUBLISHER = 8;

  /** The percentage of failing messages that fail in every attempt. */
  private static final int PERCENT_ALWAYS_FAILING = 20;

  private static final List<Action> FAILURES =
      Arrays.stream(Action.values()).filter(each -> each.end == End.FAILED).toList();

  private final long seed;
  private final int normalMessages;
  private final EpisodeSettings settings;

  /**
   * Creates a plan.
   *
   * @param normalMessages the number of normal messages. Messages with higher numbers are published
   *     by the {@link HostileClient}.
   */
  MessagePlan(long seed, int normalMessages, EpisodeSettings settings) {
    this.seed = seed;
    this.normalMessages = normalMessages;
    this.settings = settings;
  }

  boolean isHostile(int message) {
    return message >= normalMessages;
  }

  /** Returns the ordering key of a message, or -1 if it may be handled in any order. */
  int key(int message) {
    if (isHostile(message) || settings.order() == Order.NONE) {
      return -1;
    }
    int publisher = message % settings.publishers();
    int key = message / settings.publishers() % KEYS_PER_PUBLISHER;
    return publisher * KEYS_PER_PUBLISHER + (settings.order() == Order.TOTAL ? 0 : key);
  }

  /**
   * Returns the key that is published with the message. Each message of the {@link HostileClient}
   * has its own key, so that none of them waits for another.
   */
  String keyName(int message) {
    return isHostile(message) ? "hostile-" + message : "key-" + key(message);
  }

  /** Returns whether the message has an id, by which a consumer recognises a repeated delivery. */
  boolean hasId(int message) {
    return !isHostile(message) && random(message, 5, 2) == 0;
  }

  /**
   * Returns how the handler behaves in the next attempt.
   *
   * @param failed the number of earlier attempts that have failed
   */
  Action action(int message, int failed) {
    if (failed < failures(message)) {
      return FAILURES.get(random(message, 10 + failed, FAILURES.size()));
    }
    int choice = random(message, 3, TOTAL_WEIGHT);
    for (Action each : Action.values()) {
      choice -= each.weight;
      if (choice < 0) {
        return each == Action.DEAD_LETTER && isHostile(message) ? Action.RETURN : each;
      }
    }
    return Action.RETURN;
  }

  /** Returns how many attempts to handle the message fail: none for most messages. */
  private int failures(int message) {
    if (random(message, 0, 1_000) >= failingPerThousand()) {
      return 0;
    }
    if (isHostile(message)) {
      // The message can be too large for the dead-letter queue, so its last attempt must succeed.
      return random(message, 2, settings.maxAttempts());
    }
    boolean always =
        settings.lastFailure() != LastFailure.RETRY
            && random(message, 1, 100) < PERCENT_ALWAYS_FAILING;
    return always ? Integer.MAX_VALUE : 1 + random(message, 2, settings.maxAttempts());
  }

  /**
   * Returns how many of 1,000 messages fail. With ordering, fewer messages fail, because later
   * messages wait for the retries of a failed one.
   */
  private int failingPerThousand() {
    return switch (settings.order()) {
      case NONE -> 50;
      case BY_KEY -> 5;
      case TOTAL -> 1;
    };
  }

  /**
   * Returns a random number from 0 to {@code bound - 1}. The same arguments always give the same
   * number. Each decision about a message has its own {@code purpose}.
   */
  private int random(int message, int purpose, int bound) {
    long mixed = seed + 0x9E3779B97F4A7C15L * (message * 64L + purpose + 1);
    mixed = (mixed ^ (mixed >>> 30)) * 0xBF58476D1CE4E5B9L;
    mixed = (mixed ^ (mixed >>> 27)) * 0x94D049BB133111EBL;
    return (int) Long.remainderUnsigned(mixed ^ (mixed >>> 31), bound);
  }
}
