package io.floatvalve.compatibility;

import static io.floatvalve.compatibility.Orders.Storage.CLASSIC_QUEUE;
import static io.floatvalve.compatibility.Orders.Storage.DEFAULT_QUEUE;
import static io.floatvalve.compatibility.Orders.Storage.LIMITED_QUEUE;
import static io.floatvalve.compatibility.Orders.Storage.SINGLE_ACTIVE_QUEUE;
import static io.floatvalve.compatibility.Orders.Storage.TOPIC;

import io.floatvalve.compatibility.Orders.Storage;
import java.util.List;

/** What a release leaves on the broker for a recording. {@link StoryWriter} has the steps. */
enum Story {
  /** A retry, two dead letters, a new message and, from format 3, a replayed dead letter. */
  ORDERS(2, DEFAULT_QUEUE, CLASSIC_QUEUE, TOPIC),

  /** If the retry queue could expire, format 3 moved its retries to the source when it closed. */
  RETRY_IN_SOURCE(3, DEFAULT_QUEUE, CLASSIC_QUEUE),

  /** A new message in a queue that was declared with options. */
  DECLARATION(6, SINGLE_ACTIVE_QUEUE),

  /** A retry that waits after an outage failure, and has used no attempt. */
  OUTAGE(4, DEFAULT_QUEUE, CLASSIC_QUEUE, TOPIC),

  /** The retry of a message that keeps failing while others succeed. */
  KEEPS_FAILING(9, DEFAULT_QUEUE, TOPIC),

  /** Messages that an instance has handed over in an outage, without a call. */
  HANDED_OVER(10, DEFAULT_QUEUE),

  /** Like {@link #OUTAGE}, with the time at which {@code maxOutage} has begun. */
  MAX_OUTAGE(11, DEFAULT_QUEUE, TOPIC),

  /** A retry of {@link #MAX_OUTAGE} fails again in format 10, which copies unknown properties. */
  RETRIED_IN_ROLLBACK(10, TOPIC),

  /** Like {@link #RETRIED_IN_ROLLBACK}, but it first becomes a dead letter, and is replayed. */
  REPLAYED_IN_ROLLBACK(10, TOPIC),

  /** A retry, a dead letter and new messages, each with another subclass of {@link OrderEvent}. */
  SEALED_JSON(12, DEFAULT_QUEUE, TOPIC),

  /** Two messages with {@code deliverAfter}, of which one has a key. */
  DELAYED(12, TOPIC),

  /** The starter has kept a message that a switched listener cannot convert, and one that fails. */
  ADDED_DEAD_LETTERS(12, LIMITED_QUEUE),

  /** It has kept a message that cannot be converted, from a queue without a delivery limit. */
  COPIED_DEAD_LETTER(13, CLASSIC_QUEUE);

  private final int firstFormat;

  @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable
  private final List<Storage> storages;

  Story(int firstFormat, Storage... storages) {
    this.firstFormat = firstFormat;
    this.storages = List.of(storages);
  }

  /** Returns where a format records this story. The list is empty if it does not have the story. */
  List<Storage> storagesIn(int format) {
    boolean onlyInFirst = this == RETRY_IN_SOURCE || isRollback();
    return format == firstFormat || (format > firstFormat && !onlyInFirst) ? storages : List.of();
  }

  /** Returns whether the story begins with the recording of {@link #MAX_OUTAGE} in format 11. */
  boolean isRollback() {
    return this == RETRIED_IN_ROLLBACK || this == REPLAYED_IN_ROLLBACK;
  }
}
