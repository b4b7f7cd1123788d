package io.floatvalve.faults.deployments;

import io.floatvalve.faults.broker.BrokerType;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * Replaces, adds or removes the instances of a service. The plain client takes the same steps on a
 * second queue or topic, which shows what the broker itself loses, reorders or holds back.
 *
 * <p>A message may be missing only if the broker dropped it at the delivery limit. That must not
 * happen before 20 instances have stopped, or more often than with the plain client. But in a
 * restart loop, an ordered or single active consumer may lose 250 messages for each instance, and
 * one that is both 250 in all.
 *
 * <p>No message may be overtaken where the manual promises the order, except on Pulsar if the plain
 * client does no better. Nor may a message wait for 10 seconds beside idle instances, unless it
 * does so with the plain client too.
 */
public final class DeploymentsScenario extends Scenario {
  private static final String PLAIN = " (plain)";

  /** Creates queues or topics that are alike. */
  private interface Sources {
    Source create(String name) throws Exception;
  }

  private final boolean rabbit;
  private final BiFunction<Draw, Deployment, Sources> drawSources;

  public DeploymentsScenario(BrokerType type) throws IOException {
    rabbit = type == BrokerType.RABBIT;
    drawSources = rabbit ? startRabbit() : startPulsar();
  }

  private BiFunction<Draw, Deployment, Sources> startRabbit() {
    RabbitBroker broker = own(RabbitBroker.startManaged());
    return (draw, deployment) -> {
      Map<String, Object> arguments = RabbitSource.drawArguments(draw, deployment);
      return name -> new RabbitSource(broker, name, deployment, arguments);
    };
  }

  private BiFunction<Draw, Deployment, Sources> startPulsar() throws IOException {
    // The broker also calls its own admin API, so it needs threads beyond those for the episodes.
    PulsarBroker broker =
        own(
            PulsarBroker.start(
                List.of(PulsarNode.DEFAULT_DISPATCH, "numHttpServerThreads=64"), "-Xmx1g"));
    PulsarClient client = broker.newSharedClient();
    return (draw, deployment) -> {
      var layout =
          new PulsarSource.Layout(
              draw.chance("partitions", 0.3), draw.chance("producer's batches", 0.4));
      return name -> new PulsarSource(broker, client, name, deployment, layout);
    };
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    Deployment deployment = Deployment.draw(draw, rabbit);
    Sources sources = drawSources.apply(draw, deployment);
    Ledger plainLedger = new Ledger();
    ExecutorService threads = Executors.newCachedThreadPool();
    try (Source source = sources.create(name + "-floatvalve");
        Source plainSource = sources.create(name + "-plain")) {
      Future<Result> plainRun =
          threads.submit(
              new Rollout(deployment, plainSource, Instance::startPlain, plainLedger, threads)
                  ::run);
      Result result =
          new Rollout(deployment, source, FloatvalveInstance::new, ledger, threads).run();
      Result plain = plainRun.get();
      // On RabbitMQ, Floatvalve keeps the order even where the plain client does not.
      result.judge(rabbit ? plain.inOrder() : plain, source.documentedDrops(), ledger);
      result.count("", ledger);
      plain.count(PLAIN, ledger);
      ledger.count(Ledger.DUPLICATES + PLAIN, plainLedger.total(Ledger.DUPLICATES));
    } finally {
      threads.shutdownNow();
    }
  }
}
