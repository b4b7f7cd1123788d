package io.floatvalve.spring;

/**
 * Stands for a value whose validator has thrown, for example without its database. That is no fault
 * of the message, so the call of the listener fails, and not the decoding.
 */
record Unvalidated(RuntimeException failure) {}
