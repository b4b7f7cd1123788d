package io.floatvalve.faults.partial;

import static java.util.Objects.requireNonNull;

import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.broker.RabbitPartition;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.Phaser;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Three RabbitMQ nodes. The episodes of a round share one failure of a node, to save time. */
public final class RabbitPartialScenario extends Scenario {
  enum Failure {
    KILLED,
    DRAINED,
    PARTITIONED;

    /** This is the first choice of an episode. */
    static Failure draw(Draw draw) {
      return draw.oneOf("node", List.of(KILLED, KILLED, DRAINED, PARTITIONED, PARTITIONED));
    }
  }

  private final long seed;
  private final RabbitNode failing;
  private final List<RabbitNode> others;
  private volatile @Nullable Round round;

  /** The seed chooses the node that fails. The first one leads the metadata store at the start. */
  public RabbitPartialScenario(long seed) {
    this.seed = seed;
    // By default, the nodes need a minute to notice a partition.
    others = new ArrayList<>(own(RabbitBroker.start(3, "net_ticktime = 16")).nodes());
    failing = others.remove(Math.floorMod(seed, 3));
    System.out.println("Broker: three nodes of RabbitMQ " + failing.version());
  }

  @Override
  public List<List<Integer>> rounds(List<Integer> episodes, int parallel) {
    List<List<Integer>> rounds = new ArrayList<>();
    for (List<Integer> alike :
        episodes.stream()
            .collect(Collectors.groupingBy(this::failureOf, TreeMap::new, Collectors.toList()))
            .values()) {
      for (int i = 0; i < alike.size(); i += parallel) {
        rounds.add(alike.subList(i, Math.min(alike.size(), i + parallel)));
      }
    }
    return rounds;
  }

  private Failure failureOf(int episode) {
    return Failure.draw(new Draw(seed, episode));
  }

  @Override
  public void beginRound(List<Integer> episodes) {
    round = new Round(failureOf(episodes.get(0)), episodes.size());
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    Round shared = requireNonNull(round);
    try (var setup = new RabbitPartialSetup(name, failing, others, shared::advance, draw, ledger)) {
      new PartialEpisode<>(setup, draw, ledger).run();
    } finally {
      shared.arriveAndDeregister();
    }
  }

  /** The node fails when all episodes are ready, and is repaired when all have seen enough. */
  private final class Round extends Phaser {
    private final Failure failure;
    private volatile @Nullable RabbitPartition partition;
    private volatile @Nullable Exception problem;

    Round(Failure failure, int episodes) {
      super(episodes);
      this.failure = failure;
    }

    void advance() {
      arriveAndAwaitAdvance();
      if (problem != null) {
        throw new IllegalStateException("the node was not " + failure + " and repaired", problem);
      }
    }

    @Override
    protected boolean onAdvance(int phase, int episodes) {
      try {
        if (phase == 0 && episodes > 0) {
          fail();
        } else if (phase == 1) {
          repair();
        }
      } catch (IOException | InterruptedException | RuntimeException e) {
        problem = problem == null ? e : problem;
      }
      return episodes == 0;
    }

    private void fail() throws IOException {
      switch (failure) {
        case KILLED -> {
          failing.syncDeclarations();
          failing.kill();
        }
        case DRAINED -> failing.callErlang("rabbit_maintenance", "drain");
        case PARTITIONED -> partition = new RabbitPartition(failing, others);
      }
    }

    private void repair() throws InterruptedException {
      switch (failure) {
        case KILLED -> failing.restart();
        case DRAINED -> failing.callErlang("rabbit_maintenance", "revive");
        case PARTITIONED -> requireNonNull(partition).end();
      }
    }
  }
}
