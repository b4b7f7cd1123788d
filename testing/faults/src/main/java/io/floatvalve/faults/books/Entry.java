package io.floatvalve.faults.books;

/**
 * One row of a {@link Book}.
 *
 * @param id is random, because the number of an entry that was rolled back is used again
 * @param cause the ID of the entry in the previous book whose message has led to this one
 * @param early whether that entry was not committed when its message was handled
 */
record Entry(int account, int number, long id, long cause, boolean early) {}
