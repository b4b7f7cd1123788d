package io.floatvalve.faults.partial;

/**
 * A queue or topic that a service publishes to and consumes.
 *
 * @param healthy whether the service can still use it during the failure
 */
record Part(String name, boolean healthy, Storage storage) {
  enum Storage {
    DURABLE,
    /** The failure deletes it with its messages, and the repair creates it again. */
    DELETED,
    /** It is bound to an exchange, and ends with the connection of the service. */
    TEMPORARY
  }
}
