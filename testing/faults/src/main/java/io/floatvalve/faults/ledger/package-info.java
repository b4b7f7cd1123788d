/** The accounting of messages, which judges the episodes of all scenarios. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.ledger;
