package io.floatvalve.jdbc.internal.table;

import org.jspecify.annotations.Nullable;

/** A row of the outbox, as the relay has read it. */
public final class Row {
  private final long id;
  private final long lane;
  private final long created;
  private final long calledNanos;
  private final int attempts;
  private byte @Nullable [] message;

  Row(long id, long lane, long created, long calledNanos, int attempts, byte @Nullable [] message) {
    this.id = id;
    this.lane = lane;
    this.created = created;
    this.calledNanos = calledNanos;
    this.attempts = attempts;
    this.message = message;
  }

  public long id() {
    return id;
  }

  /** Returns the number that the rows with the same destination and key share. */
  public long lane() {
    return lane;
  }

  long created() {
    return created;
  }

  /** Returns the {@link System#nanoTime} that corresponds to the insert. */
  public long calledNanos() {
    return calledNanos;
  }

  /** Returns how often the row has failed. */
  public int attempts() {
    return attempts;
  }

  public boolean hasFailed() {
    return attempts > 0;
  }

  /** Returns the bytes once, so that only the publisher keeps them. Null for a large message. */
  public byte @Nullable [] takeMessage() {
    byte[] bytes = message;
    message = null;
    return bytes;
  }
}
