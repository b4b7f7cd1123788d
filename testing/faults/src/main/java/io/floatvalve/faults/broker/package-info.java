/** Private brokers, and the plain clients that read what they have stored. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.broker;
