package io.floatvalve.benchmarks.ways;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.benchmarks.Progress;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import tools.jackson.databind.json.JsonMapper;

/** The JVM of one contestant. It reads a {@link Task} from each line, and prints its result. */
final class ContestantMain {
  private static final CompilationMXBean COMPILERS = ManagementFactory.getCompilationMXBean();

  private ContestantMain() {}

  /** Takes the index of the contestant in {@link Ways#CONTESTANTS}. */
  public static void main(String[] args) {
    PrintStream results = System.out;
    System.setOut(System.err);
    Contestant contestant = Ways.CONTESTANTS.get(Integer.parseInt(args[0]));
    JsonMapper json = new JsonMapper();
    try (var tasks = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
      for (String line = tasks.readLine(); line != null; line = tasks.readLine()) {
        Result result = run(contestant, json.readValue(line, Task.class));
        awaitIdleCompilers();
        results.println(json.writeValueAsString(result));
      }
    } catch (Exception e) {
      e.printStackTrace(System.err);
      System.exit(1);
    }
    System.exit(0);
  }

  /** Uses another thread, because a plain client waits for ever if a message is missing. */
  private static Result run(Contestant contestant, Task task) throws Exception {
    try (Trial trial = new Trial(task)) {
      long start = System.nanoTime();
      long compiledMillis = COMPILERS.getTotalCompilationTime();
      FutureTask<Progress> running = new FutureTask<>(() -> contestant.run().on(trial));
      new Thread(running, "benchmark").start();
      List<Integer> counts = countUntilDone(running, trial, start);
      Progress progress = running.get();
      double compilingNanos = (COMPILERS.getTotalCompilationTime() - compiledMillis) * 1e6;
      return new Result(
          progress.measured(),
          progress.seconds(),
          progress.rateWithTheStart(),
          compilingNanos / (System.nanoTime() - start),
          progress.cpuNanosByThread(),
          counts);
    }
  }

  private static List<Integer> countUntilDone(FutureTask<?> running, Trial trial, long start)
      throws Exception {
    List<Integer> counts = new ArrayList<>();
    while (true) {
      counts.add(trial.done());
      long nextNanos = TimeUnit.MILLISECONDS.toNanos((long) counts.size() * Result.STEP_MILLIS);
      try {
        running.get(start + nextNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        return counts;
      } catch (TimeoutException e) {
        if (nextNanos > Trial.LIMIT.plusSeconds(10).toNanos()) {
          throw e;
        }
      }
    }
  }

  /** Otherwise, they would take the processor from the next contestant. */
  private static void awaitIdleCompilers() throws InterruptedException {
    for (long before = -1; before != COMPILERS.getTotalCompilationTime(); ) {
      before = COMPILERS.getTotalCompilationTime();
      Thread.sleep(100);
    }
  }
}
