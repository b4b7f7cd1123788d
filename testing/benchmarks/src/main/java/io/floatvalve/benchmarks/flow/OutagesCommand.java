package io.floatvalve.benchmarks.flow;

import io.floatvalve.benchmarks.ResultsSection;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.flow.OutageRun.Outcome;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Runs each {@link OutageCase} on both brokers, and with spring-rabbit. */
@Command(
    name = "outages",
    description = "Measures backOffOn with a service that is down, overloaded or unreliable.",
    mixinStandardHelpOptions = true)
final class OutagesCommand implements Callable<Integer> {
  /**
   * The cases overlap, but start one after the other so that they compete less for the processor.
   */
  private static final int STAGGER_MILLIS = 7_000;

  private static final Path PAGE = Path.of("docs/internals/flow-benchmark.md");

  @Parameters(paramLabel = "CASE", description = "The cases to measure. Default: all.")
  private List<String> names = new ArrayList<>();

  @Option(names = "--no-spring", description = "Leaves out spring-rabbit.")
  private boolean noSpring;

  @Option(names = "--write", description = "Writes the results into docs.")
  private boolean write;

  @CommandLine.Spec
  private CommandLine.Model.CommandSpec spec = CommandLine.Model.CommandSpec.create();

  @Override
  public Integer call() throws Exception {
    if (write && (noSpring || !names.isEmpty())) {
      throw refusal("--write needs the whole run. Leave out the cases and --no-spring.");
    }
    List<Outcome> outcomes =
        run(names.isEmpty() ? OutageCase.ALL : names.stream().map(this::caseNamed).toList());
    String table =
        OutageRun.HEADER
            + outcomes.stream()
                .map(each -> each.row() + "\n")
                .sorted()
                .collect(Collectors.joining());
    System.out.print(table);
    List<Outcome> failed = outcomes.stream().filter(each -> !each.acceptable()).toList();
    failed.forEach(each -> System.err.println("FAILED: " + each.row()));
    if (write && failed.isEmpty()) {
      new ResultsSection("flow outages").replace(PAGE, table);
    }
    return failed.isEmpty() ? 0 : 1;
  }

  private OutageCase caseNamed(String name) {
    List<String> known = OutageCase.ALL.stream().map(OutageCase::name).toList();
    if (!known.contains(name)) {
      throw refusal("There is no case '" + name + "'. Choose from " + known + ".");
    }
    return OutageCase.ALL.get(known.indexOf(name));
  }

  private CommandLine.ParameterException refusal(String message) {
    return new CommandLine.ParameterException(spec.commandLine(), message);
  }

  private List<Outcome> run(List<OutageCase> plans) throws Exception {
    try (RabbitNode rabbit = RabbitNode.start();
        RabbitNode impatient = RabbitNode.start();
        PulsarNode pulsar = PulsarNode.start()) {
      impatient.setConsumerTimeout(1_500, 100);
      List<List<Callable<Outcome>>> cases = new ArrayList<>();
      for (OutageCase each : plans) {
        RabbitNode node = each.fault() == OutageCase.Fault.DOWN_LONG ? impatient : rabbit;
        cases.add(prepare(each, "outage-" + cases.size(), node.uri(), pulsar));
      }
      return measure(cases);
    }
  }

  private List<Callable<Outcome>> prepare(
      OutageCase plan, String name, String uri, PulsarNode pulsar) throws Exception {
    pulsar.rest().createTopic(name);
    pulsar.rest().createSubscription(name, Broker.SUBSCRIPTION);
    var onPulsar = new OutageRun(plan, name, () -> PulsarMessaging.create(pulsar.serviceUrl()));
    var onRabbit = new OutageRun(plan, name, () -> RabbitMessaging.create(uri));
    List<Callable<Outcome>> runs = new ArrayList<>();
    runs.add(() -> onRabbit.withFloatvalve("RabbitMQ"));
    runs.add(() -> onPulsar.withFloatvalve("Pulsar"));
    if (!noSpring) {
      var spring = new OutageRun(plan, name + "-spring", () -> RabbitMessaging.create(uri));
      runs.add(() -> spring.withSpring(uri));
    }
    return runs;
  }

  private static List<Outcome> measure(List<List<Callable<Outcome>>> cases) throws Exception {
    ExecutorService pool = Executors.newCachedThreadPool();
    try {
      List<Future<Outcome>> started = new ArrayList<>();
      for (List<Callable<Outcome>> runs : cases) {
        runs.forEach(each -> started.add(pool.submit(each)));
        Thread.sleep(STAGGER_MILLIS);
      }
      List<Outcome> outcomes = new ArrayList<>();
      for (Future<Outcome> each : started) {
        outcomes.add(each.get());
      }
      return outcomes;
    } finally {
      pool.shutdownNow();
    }
  }
}
