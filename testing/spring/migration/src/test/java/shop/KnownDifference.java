package shop;

import java.util.function.Predicate;

/**
 * Something that {@link CaseOutcome} reports in each of these cases, and that is known.
 *
 * @param reason the words of the manual for a rule, or the description of a fault
 * @param report a regular expression for the whole line of the report
 */
record KnownDifference(String reason, Predicate<ListenerCase> cases, String report) {
  boolean explains(ListenerCase row, String line) {
    return cases.test(row) && line.matches(report);
  }
}
