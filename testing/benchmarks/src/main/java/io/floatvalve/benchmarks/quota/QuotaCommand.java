package io.floatvalve.benchmarks.quota;

import io.floatvalve.benchmarks.quota.LoopProcesses.Plan;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarLimits.Rate;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Reader;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Compares publishing loops under quotas, and checks that no other broker is called throttled. */
@Command(
    name = "quota",
    description = "Measures publishing loops under a quota that they do not know.",
    footer = {
      "%nEach process calls publishAsync in a loop, with the defaults and without a rate limit."
          + " Messages have 100 bytes, or 50 KB under the limit in bytes. A plain reader counts the"
          + " duplicates afterwards. Pulsar's client has maxPendingMessages(1000) and"
          + " blockIfQueueFull(true).",
      "%n'Finding after' is the time until all processes report publishing-throttled. A share can"
          + " exceed 1, because the broker lets bursts pass."
    },
    mixinStandardHelpOptions = true)
public final class QuotaCommand implements Callable<Integer> {
  static final String FLOATVALVE = "Floatvalve";

  private static final int SMALL = 100;
  private static final int LARGE = 50_000;
  private static final long MEGABYTE = 1_000_000;
  private static final List<Quota> QUOTAS =
      List.of(
          new Quota("20 messages", Rate.ofMessages(20), SMALL, 20),
          new Quota("200 messages", Rate.ofMessages(200), SMALL, 200),
          new Quota("2,000 messages", Rate.ofMessages(2_000), SMALL, 2_000),
          new Quota("1 MB", Rate.ofBytes(MEGABYTE), LARGE, MEGABYTE / LARGE));

  private record Quota(String name, Rate rate, int size, long messagesPerSecond) {}

  private record Case(Quota quota, String scope, int processes) {}

  @Option(names = "--seconds", description = "How long each loop runs.")
  private int seconds = 60;

  @Option(names = "--no-peer", description = "Leaves out Pulsar's client.")
  private boolean noPeer;

  @Option(names = "--only-quotas", description = "Leaves out the brokers without a quota.")
  private boolean onlyQuotas;

  private boolean failed;

  @Override
  public Integer call() throws IOException {
    StringBuilder tables = new StringBuilder();
    try (PulsarNode pulsar =
        PulsarNode.start(List.of(), List.of("-Xmx1g", "-XX:MaxDirectMemorySize=1g"))) {
      tables.append(underQuotas(pulsar));
      if (!onlyQuotas) {
        tables.append('\n').append(withoutQuotas(pulsar));
      }
    }
    System.out.print(tables);
    return failed ? 1 : 0;
  }

  private String underQuotas(PulsarNode pulsar) throws IOException {
    List<Case> cases = new ArrayList<>();
    for (Quota quota : QUOTAS) {
      for (String scope : List.of("topic", "namespace")) {
        cases.addAll(List.of(new Case(quota, scope, 1), new Case(quota, scope, 4)));
      }
    }
    List<String> own = measure(FLOATVALVE, cases, pulsar);
    List<String> peer = noPeer ? List.of() : measure("peer", cases, pulsar);
    StringBuilder table =
        new StringBuilder(
            "| limit per second | of the | processes | share of the quota | `Unknown` | `NotSent` | duplicates"
                + " | finding after | other findings | Pulsar's client: share | timeouts |\n"
                + "| --- ".repeat(11)
                + "|\n");
    for (int i = 0; i < cases.size(); i++) {
      Case each = cases.get(i);
      table.append(
          "| %s | %s | %s | %s | %s |\n"
              .formatted(
                  each.quota.name,
                  each.scope,
                  each.processes,
                  own.get(i),
                  noPeer ? "|" : peer.get(i)));
    }
    return table.toString();
  }

  private List<String> measure(String library, List<Case> cases, PulsarNode pulsar)
      throws IOException {
    List<Plan> plans = new ArrayList<>();
    for (Case each : cases) {
      plans.add(prepare(each, "public/" + library + plans.size(), pulsar));
    }
    List<Counts> all = LoopProcesses.run(library, seconds, plans);
    List<String> cells = new ArrayList<>();
    for (int i = 0; i < cases.size(); i++) {
      Counts counts = all.get(i);
      double allowed = (double) seconds * cases.get(i).quota.messagesPerSecond;
      String both =
          String.format(
              Locale.ROOT, "%.2f | %,d", counts.confirmedInTime() / allowed, counts.unknown());
      cells.add(
          library.equals(FLOATVALVE)
              ? String.format(
                  Locale.ROOT,
                  "%s | %,d | %,d | %s",
                  both,
                  counts.notSent(),
                  duplicates(plans.get(i), counts),
                  findings(counts))
              : both);
    }
    return cells;
  }

  private static Plan prepare(Case plan, String namespace, PulsarNode pulsar) {
    String topic = "persistent://" + namespace + "/orders";
    pulsar.rest().createNamespace(namespace);
    pulsar.rest().createTopic(topic);
    pulsar.rest().createSubscription(topic, "keeps-all");
    (plan.scope.equals("topic")
            ? pulsar.rest().topicLimits(topic)
            : pulsar.rest().namespaceLimits(namespace))
        .setPublishRate(plan.quota.rate);
    return new Plan(pulsar.serviceUrl(), topic, plan.quota.size, plan.processes);
  }

  /** Reads the topic with Pulsar's client. The run fails if confirmed messages are missing. */
  private long duplicates(Plan plan, Counts counts) throws IOException {
    Set<Long> numbers = new HashSet<>();
    long stored = 0;
    try (PulsarClient client = PulsarClient.builder().serviceUrl(plan.url()).build();
        Reader<byte[]> reader =
            client
                .newReader()
                .topic(plan.destination())
                .startMessageId(MessageId.earliest)
                .create()) {
      for (; reader.hasMessageAvailable(); stored++) {
        numbers.add(ByteBuffer.wrap(reader.readNext().getData()).getLong());
      }
    }
    if (numbers.size() < counts.confirmed()) {
      System.err.println("FAILED: confirmed messages are missing in " + plan.destination());
      failed = true;
    }
    return stored - numbers.size();
  }

  private static String findings(Counts counts) {
    List<String> others =
        counts.findings().stream().filter(code -> !code.equals(Loop.THROTTLED)).toList();
    String throttled =
        counts.findingMillis() != Counts.NEVER
            ? String.format(Locale.ROOT, "%.0f s", counts.findingMillis() / 1e3)
            : counts.findings().contains(Loop.THROTTLED) ? "not in all" : "never";
    return throttled + " | " + (others.isEmpty() ? "none" : String.join(", ", others));
  }

  /** Each of these takes the whole processor, or is limited by its link, so they run in turn. */
  private String withoutQuotas(PulsarNode pulsar) throws IOException {
    StringBuilder table =
        new StringBuilder(
            "| without a quota | processes | messages per second | `Unknown` | `NotSent`"
                + " | called throttled after | other findings |\n"
                + "| --- ".repeat(7)
                + "|\n");
    try (RabbitNode rabbit = RabbitNode.start();
        FaultProxy link = FaultProxy.to(rabbit.host(), rabbit.port());
        RabbitMessaging messaging = RabbitMessaging.create(rabbit.uri())) {
      pulsar.rest().createTopic("free");
      messaging.declare(RabbitQueue.classic("full").argument("x-max-length", 10_000));
      link.rate(FaultProxy.Direction.TO_BROKER, MEGABYTE);
      String slowUri = rabbit.uri().replace(":" + rabbit.port(), ":" + link.port());
      for (int processes : List.of(1, 4)) {
        table.append(row("Pulsar", new Plan(pulsar.serviceUrl(), "free", SMALL, processes)));
        table.append(
            row("RabbitMQ, in flow control", new Plan(rabbit.uri(), "full", SMALL, processes)));
      }
      table.append(
          row("RabbitMQ, 1 MB on a link of 1 MB/s", new Plan(slowUri, "full", 1_000_000, 1)));
    }
    return table.toString();
  }

  private String row(String name, Plan plan) throws IOException {
    Counts counts = LoopProcesses.run(FLOATVALVE, seconds, List.of(plan)).get(0);
    return String.format(
        Locale.ROOT,
        "| %s | %d | %,.0f | %,d | %,d | %s |\n",
        name,
        plan.processes(),
        counts.confirmedInTime() / (double) seconds,
        counts.unknown(),
        counts.notSent(),
        findings(counts));
  }
}
