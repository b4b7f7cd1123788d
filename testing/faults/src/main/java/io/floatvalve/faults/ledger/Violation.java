package io.floatvalve.faults.ledger;

/** Something that must not happen to a message. */
public enum Violation {
  LOST("lost"),
  CHANGED("changed"),
  STUCK("left in a queue, although handlers had nothing to do"),
  NO_OUTCOME("published without an outcome"),
  STORED("reported as not stored, but stored"),
  EARLY_DEAD_LETTER("moved to the dead letters before the last attempt"),
  HANDLED_TWICE("handled twice without a fault that explains it"),
  SKIPPED("not handled again after the cursor was reset to an earlier position"),
  CONCURRENT("in two handlers at the same time"),
  SHARED_KEY("handled at the same time as another message with the same key"),
  OVERTAKEN("handled after a later message with the same key"),
  MISCOUNTED("passed to a handler with a wrong attempt number"),
  SETTLED_TWICE("settled twice by a handler, and the SDK has accepted both calls"),
  INTERRUPTED("passed to a handler on an interrupted thread"),
  WAITED("handled more than 5 s after a later message");

  final String text;

  Violation(String text) {
    this.text = text;
  }
}
