package io.floatvalve.cli;

import java.util.Comparator;
import java.util.List;

/** A tag, split into a publisher or consumer and a stage. Tags of other tools have no stage. */
record SeriesName(String source, String stage) implements Comparable<SeriesName> {
  /** Each sum precedes its parts. */
  private static final List<String> STAGES =
      List.of("end_to_end", "publish", "send_queue", "confirm", "transit", "prefetch", "handler");

  static SeriesName of(String tag) {
    int dot = tag.lastIndexOf('.');
    return dot > 0 && STAGES.contains(tag.substring(dot + 1))
        ? new SeriesName(tag.substring(0, dot), tag.substring(dot + 1))
        : new SeriesName(tag, "");
  }

  /** Returns the position of the stage in tables. A stage has the same colour in all charts. */
  int rank() {
    return Math.max(0, STAGES.indexOf(stage));
  }

  String shortLabel() {
    return stage.isEmpty() ? source : stage.replace('_', ' ');
  }

  String label() {
    return stage.isEmpty() ? source : source + ": " + shortLabel();
  }

  @Override
  public int compareTo(SeriesName other) {
    return Comparator.comparing(SeriesName::source)
        .thenComparingInt(SeriesName::rank)
        .thenComparing(SeriesName::stage)
        .compare(this, other);
  }
}
