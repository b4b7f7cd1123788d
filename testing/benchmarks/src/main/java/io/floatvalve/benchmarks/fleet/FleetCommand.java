package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command that selects cases of a fleet and measures them. */
@Command(
    name = "fleet",
    description = "Measures four instances on one queue, while one is slow, paused or gone.",
    mixinStandardHelpOptions = true)
public final class FleetCommand implements Callable<Integer> {
  private static final int MAX_PARALLEL = 20;

  /** How many trials may run out beside the busy ones. */
  private static final int QUIET_TRIALS = 4;

  @Parameters(paramLabel = "CASE", description = "The cases to measure. Default: all.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--broker",
      split = ",",
      defaultValue = "rabbit,pulsar",
      description = "The brokers: ${COMPLETION-CANDIDATES}.")
  private List<Broker.Kind> kinds = new ArrayList<>();

  @Option(
      names = "--settings",
      split = ",",
      defaultValue = "default,again,4,32,250,1000,peer",
      description = "The columns: ${COMPLETION-CANDIDATES}.")
  private List<Setting> settings = new ArrayList<>();

  @Option(
      names = "--parallel",
      paramLabel = "N",
      description = "Runs N cases at once (default: 1). Raise it only with few settings.")
  private int parallel = 1;

  @Option(names = "--write", description = "Writes the results into docs.")
  private boolean write;

  @Option(names = "--list", description = "Prints the cases.")
  private boolean list;

  @CommandLine.Spec
  private CommandLine.Model.CommandSpec spec = CommandLine.Model.CommandSpec.create();

  private final List<Row> rows = new CopyOnWriteArrayList<>();
  private volatile boolean failed;

  @Override
  public Integer call() throws IOException {
    if (list) {
      System.out.print(FleetTables.descriptions());
      return 0;
    }
    settings = List.copyOf(EnumSet.copyOf(settings));
    checkOptions();
    measure(names.isEmpty() ? FleetCases.ALL : names.stream().map(this::caseNamed).toList());
    if (!rows.isEmpty()) {
      System.out.print(new FleetTables(rows, settings).summary());
    }
    if (write && !failed) {
      FleetPages.write(Path.of(""), rows);
    }
    return failed ? 1 : 0;
  }

  private void checkOptions() {
    if (parallel < 1 || parallel > MAX_PARALLEL) {
      throw refusal("--parallel must be between 1 and " + MAX_PARALLEL);
    }
    if (write && spec.commandLine().getParseResult().matchedArgs().size() > 1) {
      throw refusal("--write needs the whole run. Leave out the cases and the other options.");
    }
    for (String inherited : List.of("--messages", "--rounds", "--bulk-millis")) {
      if (spec.commandLine().getParseResult().hasMatchedOption(inherited)) {
        throw refusal(inherited + " does not apply to fleet. To repeat a case, name it again.");
      }
    }
  }

  private FleetCase caseNamed(String name) {
    return FleetCases.named(name)
        .orElseThrow(() -> refusal("There is no case '" + name + "'. See --list."));
  }

  private CommandLine.ParameterException refusal(String message) {
    return new CommandLine.ParameterException(spec.commandLine(), message);
  }

  private void measure(List<FleetCase> cases) throws IOException {
    int detours = cases.stream().mapToInt(each -> each.proxies(settings.size())).sum();
    Set<Broker.Kind> chosen = EnumSet.copyOf(kinds);
    try (Brokers brokers = new Brokers(detours, List.of("managedLedgerCacheSizeMB=200"))) {
      Threads.forEach(chosen, kind -> warmUp(brokers.get(kind)));
      Semaphore turn = new Semaphore(parallel, true);
      Queue<Trial> trials = new ConcurrentLinkedQueue<>();
      for (FleetCase each : cases) {
        for (Broker.Kind kind : chosen) {
          trials.add(new Trial(each, brokers.get(kind), turn));
        }
      }
      Threads.forEach(Collections.nCopies(parallel + QUIET_TRIALS, trials), this::runAll);
    }
  }

  private void warmUp(Broker broker) throws Exception {
    if (new Trial(FleetCases.WARM_UP, broker, new Semaphore(1)).run(settings).lostMessages()) {
      throw new IllegalStateException("The warm-up has lost messages on " + broker.kind().title);
    }
  }

  /** Continues after a failure, so that the other results of a long run are not lost. */
  private void runAll(Queue<Trial> trials) {
    for (Trial trial = trials.poll(); trial != null; trial = trials.poll()) {
      try {
        Row row = trial.run(settings);
        rows.add(row);
        System.out.println(FleetTables.details(row, settings));
        if (row.lostMessages()) {
          fail(trial.name() + " has lost messages");
        }
      } catch (Exception e) {
        fail(trial.name() + " could not be measured");
        e.printStackTrace(System.err);
      }
    }
  }

  private void fail(String reason) {
    failed = true;
    System.err.println("FAILED: " + reason);
  }
}
