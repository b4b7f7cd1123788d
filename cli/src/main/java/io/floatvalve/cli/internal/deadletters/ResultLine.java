package io.floatvalve.cli.internal.deadletters;

import static io.floatvalve.cli.internal.deadletters.DeadLetterText.counted;

/** The sentence with which a subcommand says what it has done, and to how many dead letters. */
enum ResultLine {
  FOUND("Found", "."),
  REPLAYED("Replayed", "."),
  REPLAYED_NONE("Selected", ", and replayed none."),
  DELETED("Deleted", "."),
  DELETED_NONE("Selected", ", and deleted none.");

  private final String verb;
  private final String ending;

  ResultLine(String verb, String ending) {
    this.verb = verb;
    this.ending = ending;
  }

  String verb() {
    return verb;
  }

  String completed(long count) {
    return verb + " " + counted(count) + ending;
  }

  String stopped(long count) {
    return verb + " " + counted(count) + ", and stopped before the end.";
  }
}
