/** Scenarios that random set-ups reach too rarely, because they need a long backlog. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.backlog;
