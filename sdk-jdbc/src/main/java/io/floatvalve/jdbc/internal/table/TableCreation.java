package io.floatvalve.jdbc.internal.table;

import java.util.function.Predicate;

/**
 * Says what happens if a table is missing when the database first answers.
 *
 * @param appliesTo gets the URL of the database, and returns whether to create the tables
 * @param advice how else the application can have them created, for the error
 */
public record TableCreation(Predicate<String> appliesTo, String advice) {
  public static final TableCreation NEVER =
      new TableCreation(url -> false, "call Outbox.createTables(dataSource)");
}
