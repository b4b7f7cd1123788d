package io.floatvalve.benchmarks.flow;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.Brokers;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command that selects cases and measures them. */
@Command(
    name = "flow",
    description = {
      "Compares the default consumer with fixed prefetch values on uneven work.",
      "Fails if a message was never handled, or was handled out of order."
    },
    mixinStandardHelpOptions = true)
public final class FlowCommand implements Callable<Integer> {
  private static final int MAX_PARALLEL = 16;

  /** With the default tick of a second, the time of the last retry would decide a run. */
  private static final List<String> PULSAR_CONFIGURATION =
      List.of("delayedDeliveryTickTimeMillis=50", "managedLedgerCacheSizeMB=400");

  @Parameters(
      paramLabel = "CASE",
      description = "Named cases, or any handler/work/source/situation. Default: the whole matrix.")
  private List<String> names = new ArrayList<>();

  @Option(
      names = "--filter",
      split = ",",
      description = "Runs only the cases whose name contains one of these texts.")
  private List<String> filters = new ArrayList<>();

  @Option(names = "--seed", description = "The random seed for the matrix and the messages.")
  private long seed = 1;

  @Option(
      names = "--parallel",
      paramLabel = "N",
      arity = "0..1",
      fallbackValue = "4",
      description =
          "Runs N cases (${FALLBACK-VALUE} if omitted) and their variants at the same time."
              + " They disturb each other, so run a case alone before you rely on its figure.")
  private int parallel;

  @Option(
      names = "--noise",
      description = "Compares prefetch 1000 with itself, to show how much results vary.")
  private boolean noise;

  @Option(
      names = "--list",
      description = "Prints the cases, and why some combinations are left out.")
  private boolean list;

  @CommandLine.Spec
  private CommandLine.Model.CommandSpec spec = CommandLine.Model.CommandSpec.create();

  @Override
  public Integer call() throws Exception {
    if (parallel < 0 || parallel > MAX_PARALLEL) {
      throw refusal("--parallel must be between 0 and " + MAX_PARALLEL);
    }
    for (String inherited : List.of("--messages", "--rounds")) {
      if (spec.commandLine().getParseResult().hasMatchedOption(inherited)) {
        throw refusal(inherited + " does not apply to flow. To repeat a case, name it again.");
      }
    }
    List<FlowCase> cases = selectCases();
    if (list) {
      cases.forEach(each -> System.out.println(each.name()));
      Combination.all().stream()
          .flatMap(each -> each.whyImpossible().stream())
          .distinct()
          .forEach(each -> System.out.println("Left out: " + each));
      return 0;
    }
    return measure(cases, noise ? List.of(1_000, 1_000) : List.of(1_000, 250, 32, 0)) ? 0 : 1;
  }

  private List<FlowCase> selectCases() {
    List<FlowCase> named = NamedCases.all(seed);
    Stream<FlowCase> cases =
        names.isEmpty()
            ? Stream.concat(
                named.stream(), Combination.pairwise(seed).stream().map(each -> each.toCase(seed)))
            : names.stream()
                .map(
                    name ->
                        named.stream()
                            .filter(each -> each.name().equals(name))
                            .findAny()
                            .orElseGet(() -> combination(name)));
    List<FlowCase> selected =
        cases
            .filter(each -> filters.isEmpty() || filters.stream().anyMatch(each.name()::contains))
            .toList();
    if (selected.isEmpty()) {
      throw refusal("No case contains one of " + filters + ". See --list.");
    }
    return selected;
  }

  private FlowCase combination(String name) {
    Combination found =
        Combination.all().stream()
            .filter(each -> each.name().equals(name))
            .findAny()
            .orElseThrow(() -> refusal("There is no case '" + name + "'. See --list."));
    Optional<String> reason = found.whyImpossible();
    if (reason.isPresent()) {
      throw refusal("Cannot measure " + reason.get());
    }
    return found.toCase(seed);
  }

  private CommandLine.ParameterException refusal(String message) {
    return new CommandLine.ParameterException(spec.commandLine(), message);
  }

  private boolean measure(List<FlowCase> cases, List<Integer> prefetches) throws IOException {
    FlowTable table = new FlowTable(prefetches);
    int casesAtOnce = Math.max(1, parallel);
    ExecutorService pool = Executors.newFixedThreadPool(casesAtOnce);
    try (Brokers brokers = new Brokers(casesAtOnce * prefetches.size(), PULSAR_CONFIGURATION)) {
      cases.stream()
          .map(
              each ->
                  each.source().broker() == Broker.Kind.PULSAR ? Source.PULSAR_1 : Source.QUORUM)
          .distinct()
          .forEach(source -> warmUp(brokers, source));
      table.printHeader();
      List<FlowCase> inTurn = new ArrayList<>();
      List<CompletableFuture<Void>> started = new ArrayList<>();
      // The named cases have the most messages, so they must not all run together.
      List<FlowCase> mixed = new ArrayList<>(cases);
      Collections.shuffle(mixed, new Random(seed));
      for (FlowCase each : parallel == 0 ? cases : mixed) {
        if (parallel == 0 || each.needsTheMachine()) {
          inTurn.add(each);
        } else {
          started.add(
              CompletableFuture.runAsync(
                  () -> table.add(new CaseComparison(brokers, each).run(prefetches, true)), pool));
        }
      }
      started.forEach(CompletableFuture::join);
      inTurn.forEach(each -> table.add(new CaseComparison(brokers, each).run(prefetches, false)));
      return table.printSummary();
    } finally {
      pool.shutdownNow();
    }
  }

  /** Starts a broker, and loads the classes of the broker and its clients. */
  private static void warmUp(Brokers brokers, Source source) {
    Workload workload =
        Workload.of(3_000, i -> i == 0 ? Job.of(i, 2).failingOnce() : Job.of(i, 2))
            .withRetryMillis(100);
    FlowCase warmUp =
        new FlowCase("warm-up", Handler.PLAIN, source, Situation.FIRST_START, workload);
    Row row = new CaseComparison(brokers, warmUp).run(List.of(250, 0), true);
    if (!row.isCorrect()) {
      throw new IllegalStateException("The warm-up has failed: " + row.results());
    }
  }
}
