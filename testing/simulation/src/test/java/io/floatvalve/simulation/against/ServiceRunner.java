package io.floatvalve.simulation.against;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.simulation.agent.Agent;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Map;

/**
 * The process of a {@link Version}. For each line {@code SEED SCHEDULE} of its input, it runs that
 * service and prints the result.
 */
public final class ServiceRunner {
  private ServiceRunner() {}

  public static void main(String[] arguments) throws IOException {
    if (Agent.problem() != null) {
      System.err.println("Simulated time does not work, because " + Agent.problem());
      System.exit(2);
    }
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] numbers = line.split(" ", 2);
      System.out.println(run(Long.parseLong(numbers[0]), Long.parseLong(numbers[1])).toLine());
    }
    System.exit(0); // the threads of a failed run never end
  }

  private static Run run(long seed, long schedule) {
    DrawnService service = DrawnService.of(seed);
    try {
      return service.run(schedule);
    } catch (Throwable e) {
      if (e instanceof LinkageError && e.toString().matches("(?s).*[./]internal[./].*")) {
        throw new IllegalStateException("the simulated broker does not fit this version", e);
      }
      return new Run(Map.of(service.started ? Figure.FAILED_RUN : Figure.REJECTED, 1.0), "" + e);
    }
  }
}
