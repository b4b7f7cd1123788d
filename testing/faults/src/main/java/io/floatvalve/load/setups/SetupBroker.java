package io.floatvalve.load.setups;

import java.util.List;

/** A running broker on which several episodes take place at once. */
interface SetupBroker extends AutoCloseable {
  /**
   * Draws a set-up, runs an application on it, and records what a plain client finds at the end.
   * Every wait must have an end. An exception counts as a violation.
   *
   * @param name the name for the virtual host or namespace, which no other episode has
   */
  void runEpisode(String name, Draw draw, Ledger ledger) throws Exception;

  /** Returns the groups of episodes that run one after the other. */
  default List<List<Integer>> rounds(List<Integer> episodes, int parallel) {
    return List.of(episodes);
  }

  default void beginRound(List<Integer> episodes) {}

  @Override
  void close();
}
