package io.floatvalve.benchmarks.compare;

import java.util.List;
import java.util.stream.IntStream;

/** The names of the queues or topics of one run. */
record QueueNames(String prefix) {
  List<String> sources(Row row) {
    return IntStream.range(0, row.queues).mapToObj(i -> prefix + "." + i).toList();
  }

  /** Returns the one that idle consumers and publishers use. */
  String empty() {
    return prefix + ".empty";
  }

  String forwarded() {
    return prefix + ".forwarded";
  }

  String secondJob() {
    return prefix + ".second";
  }

  String deadLetters() {
    return prefix + ".dead";
  }
}
