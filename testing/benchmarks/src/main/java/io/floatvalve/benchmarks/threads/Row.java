package io.floatvalve.benchmarks.threads;

/** What is measured. The rows of one {@link Use} share their processes. */
enum Row {
  SIXTY_FOUR("64 threads call `publish` 150 times each", Use.PUBLISH, 64, 150),
  ONE("one thread calls `publish` 500 times", Use.PUBLISH, 1, 500),
  FEW("2,000 virtual threads call `publish`", Use.PUBLISH, 2_000, 1),
  MANY("20,000 virtual threads call `publish`", Use.PUBLISH, 20_000, 1),
  FEW_REQUESTS("2,000 virtual threads call `request`", Use.REQUEST, 2_000, 1),
  MANY_REQUESTS("20,000 virtual threads call `request`", Use.REQUEST, 20_000, 1),
  HANDLER("a handler calls `System.exit`", Use.EXIT_IN_HANDLER, 1, 1),
  CALLBACK("a callback calls `System.exit`", Use.EXIT_IN_CALLBACK, 1, 1);

  enum Use {
    PUBLISH,
    REQUEST,
    EXIT_IN_HANDLER,
    EXIT_IN_CALLBACK
  }

  final String title;
  final Use use;
  final int threads;
  final int callsOfEach;

  Row(String title, Use use, int threads, int callsOfEach) {
    this.title = title;
    this.use = use;
    this.threads = threads;
    this.callsOfEach = callsOfEach;
  }

  boolean isVirtual() {
    return threads > 1_000;
  }

  boolean exits() {
    return use == Use.EXIT_IN_HANDLER || use == Use.EXIT_IN_CALLBACK;
  }
}
