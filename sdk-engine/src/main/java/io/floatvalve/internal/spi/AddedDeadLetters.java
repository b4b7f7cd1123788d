package io.floatvalve.internal.spi;

/**
 * The dead letters of a switched listener whose application has named none. They are copies of the
 * messages that would otherwise be lost, and {@link ReceiveLink#republish} stores them.
 */
public interface AddedDeadLetters {
  /** Which failed messages need a copy. Each constant includes those before it. */
  enum Scope {
    /** The queue is temporary or a stream. */
    NONE,
    /** Those that Spring acknowledges by itself. The broker keeps the rejected ones. */
    ACKNOWLEDGED,
    /** Those that Spring rejects by itself, without the application having asked for it. */
    REJECTED,
    /** All, because a delivery limit also deletes requeued ones. They get retries in memory. */
    ALL;

    public boolean includes(Scope other) {
      return compareTo(other) >= 0;
    }
  }

  static String nameFor(String source) {
    return source + ".dead";
  }

  Address destination();

  /** Waits until the policy and the permissions are known, for some seconds after opening. */
  void awaitScope();

  /** Goes by what is known of the queue now. Does not wait. */
  Scope scope();

  /** Like {@link #scope}, but the message can show that its queue has a dead-letter exchange. */
  Scope scopeOf(Received message);
}
