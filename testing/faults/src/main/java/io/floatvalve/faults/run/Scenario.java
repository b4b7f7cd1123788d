package io.floatvalve.faults.run;

import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.ledger.Ledger;
import java.util.ArrayList;
import java.util.List;

/**
 * A kind of episode, with the broker on which it takes place.
 *
 * <p>An application that needs a process of its own is started with the kit's {@code ChildJvm}.
 */
public abstract class Scenario implements AutoCloseable {
  private final List<Broker> brokers = new ArrayList<>();

  /** Returns the broker, and closes it with this scenario. */
  protected final <B extends Broker> B own(B broker) {
    brokers.add(broker);
    return broker;
  }

  /**
   * Runs an application, and records what becomes of its messages. Every wait must have an end. An
   * exception counts as a violation.
   *
   * @param name a name for queues, a virtual host or a namespace, which no other episode has
   */
  public abstract void runEpisode(String name, Draw draw, Ledger ledger) throws Exception;

  /** Returns the groups of episodes that run one after the other. */
  public List<List<Integer>> rounds(List<Integer> episodes, int parallel) {
    return List.of(episodes);
  }

  public void beginRound(List<Integer> episodes) {}

  @Override
  public void close() {
    brokers.forEach(Broker::close);
  }
}
