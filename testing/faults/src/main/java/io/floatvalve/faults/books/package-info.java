/** A service that keeps its books with the outbox and the inbox, while everything fails. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.books;
