package io.floatvalve.faults.deployments;

import io.floatvalve.faults.deployments.Deployment.Change;
import io.floatvalve.faults.deployments.Deployment.Traffic;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.Waiting;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Takes the steps of a deployment with one client, and lets the service catch up. */
final class Rollout {
  private static final int BURST = 150;
  private static final int DELIVERY_LIMIT = 20;

  private final Deployment deployment;
  private final Source source;
  private final Ledger ledger;
  private final ExecutorService threads;
  private final Work work;
  private final Instances instances;
  private final Random random;
  private final CountDownLatch deployed = new CountDownLatch(1);
  private int published;

  Rollout(
      Deployment deployment,
      Source source,
      Instance.Starter client,
      Ledger ledger,
      ExecutorService threads) {
    this.deployment = deployment;
    this.source = source;
    this.ledger = ledger;
    this.threads = threads;
    work = new Work(deployment, source, ledger);
    instances =
        new Instances(
            number -> client.start(deployment, source, work, number), work.pauses, threads);
    random = new Random(deployment.seed());
  }

  Result run() throws Exception {
    boolean starved;
    try {
      deploy();
      work.enter(Work.Phase.DEPLOYED);
      starved = leavesAnInstanceIdle();
      work.enter(Work.Phase.CATCHING_UP);
      Waiting.until(
          () -> ledger.isSettled() || work.pauses.areAllIdleFor(Result.MAX_WAIT),
          Duration.ofMinutes(3));
    } finally {
      deployed.countDown();
      instances.stopAll();
    }
    List<Integer> stuck = findUnhandled();
    List<Integer> dropped =
        source.dropped().stream().filter(Set.copyOf(ledger.missing())::contains).toList();
    return new Result(dropped, work.overtaken(), stuck, starved, work.pauses.longest());
  }

  private void deploy() throws Exception {
    publish(deployment.backlog());
    instances.start(deployment.change() == Change.SCALE_OUT ? 1 : deployment.instances());
    if (deployment.traffic() != Traffic.BACKLOG) {
      publish(BURST);
    }
    Future<?> traffic = threads.submit(this::publishSteadily);
    letRun(500, 2_000);
    change();
    letRun(500, 2_000);
    deployed.countDown();
    traffic.get(3, TimeUnit.MINUTES);
  }

  private void change() throws Exception {
    switch (deployment.change()) {
      case ROLLING -> {
        for (int i = 0; i < deployment.instances(); i++) {
          instances.start(1);
          letRun(0, 1_500);
          instances.stopOldest(1);
          letRun(0, 1_000);
        }
      }
      case ALL_AT_ONCE -> instances.restartAll();
      case SCALE_OUT -> instances.start(deployment.instances() - 1);
      case SCALE_IN -> instances.stopOldest(1 + random.nextInt(deployment.instances() - 1));
      case RESTART_LOOP -> restartInALoop();
      case RESTARTS_AND_CUTS -> restartAndCut();
    }
  }

  private void restartInALoop() throws Exception {
    for (int restarts = 1; restarts <= source.restarts(); restarts++) {
      instances.restartAll();
      letRun(200, 1_200);
      // Each instance that stops requeues a message at most once, so that explains no drop yet.
      if (restarts == DELIVERY_LIMIT / deployment.instances() && source.hasDropped()) {
        ledger.violation(
            "messages reached the delivery limit after only " + restarts + " restarts");
      }
    }
  }

  private void restartAndCut() throws Exception {
    for (int i = 0; i < 10; i++) {
      int before = ledger.total("handled");
      Waiting.until(() -> ledger.total("handled") > before || ledger.isSettled(), Result.MAX_WAIT);
      letRun(0, 2_500);
      if (random.nextBoolean()) {
        instances.restartAll();
      } else {
        source.cutConnections();
      }
    }
  }

  private void letRun(int minMillis, int maxMillis) throws InterruptedException {
    Thread.sleep(random.nextInt(minMillis, maxMillis));
  }

  private int publishSteadily() throws Exception {
    while (deployment.traffic() == Traffic.STEADY && !deployed.await(100, TimeUnit.MILLISECONDS)) {
      publish(5);
    }
    return published;
  }

  private void publish(int count) throws Exception {
    int end = published + count;
    source.publish(published, end);
    for (; published < end; published++) {
      work.confirmed(published);
    }
  }

  /** Nothing is published any more, so what waits after this time has waited all along. */
  private boolean leavesAnInstanceIdle() throws Exception {
    return !Waiting.until(ledger::isSettled, Result.MAX_WAIT.plusSeconds(2))
        && source.hasMessageForAnyInstance()
        && work.pauses.isOneIdleFor(Result.MAX_WAIT);
  }

  private List<Integer> findUnhandled() throws Exception {
    List<Integer> found = new ArrayList<>();
    if (!ledger.isSettled()) {
      source.drain(
          (payload, headers) -> {
            int number = Messages.number(payload);
            if (ledger.unaccounted(number, number + 1).get(number)) {
              found.add(number);
              ledger.found("the broker", payload, headers);
            }
          });
    }
    return found;
  }
}
