package io.floatvalve.benchmarks.outbox;

/** A result, which a contestant's JVM prints for {@link Table}. */
record Figure(String label, Best best, double value) {
  private static final String PREFIX = "figure\t";

  /** Says which peer is the best, if Floatvalve is compared with it. */
  enum Best {
    HIGHEST,
    LOWEST,
    NONE
  }

  static void print(String label, double value) {
    print(label, Best.NONE, value);
  }

  static void print(String label, Best best, double value) {
    System.out.println(PREFIX + label + "\t" + best + "\t" + value);
  }

  static boolean isFigure(String line) {
    return line.startsWith(PREFIX);
  }

  static Figure parse(String line) {
    String[] fields = line.split("\t", -1);
    return new Figure(fields[1], Best.valueOf(fields[2]), Double.parseDouble(fields[3]));
  }
}
