package io.floatvalve.internal.spi;

/** Which kind of message a free handler takes: a due retry, or a new message. */
public enum Turn {
  /** A retry, or a new message if no retry is due. */
  RETRY,
  /** A new message, or a retry if no new message waits. */
  NEW,
  /** A new message, or none. */
  ONLY_NEW
}
