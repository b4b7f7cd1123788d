package io.floatvalve.benchmarks.quota;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.testkit.ChildJvm;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Runs {@link Loop}s side by side, in as many processes as the plan with the most of them has. */
final class LoopProcesses {
  /** The plans start one after the other, so that they compete less for the processor. */
  private static final int STAGGER_MILLIS = 1_000;

  /** A destination, to which each of some processes publishes with a loop. */
  record Plan(String url, String destination, int size, int processes) {}

  private LoopProcesses() {}

  /** Returns the counts in the order of the plans. */
  static List<Counts> run(String library, int seconds, List<Plan> plans) throws IOException {
    List<Process> processes = new ArrayList<>();
    try {
      for (int i = 0; !of(i, plans).isEmpty(); i++) {
        processes.add(start(library, seconds, i, plans));
      }
      for (Process each : processes) {
        String unused = readLine(each);
      }
      for (Process each : processes) {
        each.getOutputStream().write('\n');
        each.getOutputStream().flush();
      }
      Map<Plan, Counts> counts = new HashMap<>();
      for (int i = 0; i < processes.size(); i++) {
        for (Plan plan : of(i, plans)) {
          counts.merge(plan, Counts.ofLine(readLine(processes.get(i))), Counts::plus);
        }
      }
      return plans.stream().map(counts::get).toList();
    } finally {
      processes.forEach(Process::destroyForcibly);
    }
  }

  private static List<Plan> of(int process, List<Plan> plans) {
    return plans.stream().filter(each -> process < each.processes).toList();
  }

  private static Process start(String library, int seconds, int process, List<Plan> plans)
      throws IOException {
    ChildJvm jvm =
        ChildJvm.of(Loop.class, library, String.valueOf(seconds))
            .options("-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
            .options("-Dorg.slf4j.simpleLogger.defaultLogLevel=off");
    for (Plan each : of(process, plans)) {
      int delay = plans.indexOf(each) * STAGGER_MILLIS;
      jvm.arguments(List.of(each.url, each.destination, "" + each.size, "" + delay));
    }
    return jvm.start();
  }

  private static String readLine(Process process) throws IOException {
    String line = process.inputReader(UTF_8).readLine();
    if (line == null) {
      throw new IOException("A publishing process has ended early");
    }
    return line;
  }
}
