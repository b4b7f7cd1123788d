package io.floatvalve.simulation;

import io.floatvalve.simulation.agent.Agent;

/** Runs the random set-ups from a first to a last seed. The script {@code search} starts it. */
public final class Search {
  private static final int MAX_FAILURES = 20; // the threads of a failed set-up never end

  private Search() {}

  public static void main(String[] arguments) {
    if (Agent.problem() != null) {
      System.err.println("Simulated time does not work, because " + Agent.problem());
      System.exit(2);
    }
    long first = Long.parseLong(arguments[0]);
    long last = Long.parseLong(arguments[1]);
    long fingerprint = 0;
    String kind = arguments.length > 2 ? arguments[2] : "";
    int failures = 0;
    int judged = 0;
    long seed = first;
    for (; seed <= last && failures < MAX_FAILURES; seed++) {
      RandomSetUp setUp =
          switch (kind) {
            case "--window" -> new RandomTraffic(seed);
            case "--night" -> RandomNight.ofSeed(seed);
            case "--healthy" -> RandomService.ofSeed(seed);
            case "--pairs" -> new RandomPairs(seed);
            default -> RandomSetUp.of(seed);
          };
      try {
        fingerprint = 31 * fingerprint + setUp.run();
      } catch (AssertionError e) {
        failures++;
        System.out.println("Seed " + seed + ": " + e.getMessage());
        if (first == last) {
          e.getCause().printStackTrace(System.out);
        }
      }
      judged += setUp.judged ? 1 : 0;
    }
    System.out.printf(
        "%d of %d set-ups have failed. No promise applies to %d others. Fingerprint: %x%n",
        failures, judged, seed - first - judged, fingerprint);
    System.exit(failures == 0 ? 0 : 1);
  }
}
