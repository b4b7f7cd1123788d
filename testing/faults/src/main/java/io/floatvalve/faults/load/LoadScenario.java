package io.floatvalve.faults.load;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import java.util.Random;

/**
 * Causes faults under load, with random settings. Its episodes cannot run side by side.
 *
 * <p>Each message must have an outcome, and one that is {@code NotSent} or {@code Returned} must
 * not arrive. A message may be repeated or delayed only if a fault explains it ({@link
 * MessageRules}). An ordered consumer must keep its order through all faults, except for messages
 * that were unconfirmed, or that {@code resendUnconfirmed} may have sent twice. {@link
 * ProgressWatch} and {@link Leaks} check {@code health()} and {@code close()}.
 */
public final class LoadScenario extends Scenario {
  private final LoadSetup setup;
  private final Load load;
  private final boolean inProcess;
  private long firstUsedBytes;

  /** With {@code inProcess}, each episode is a {@link ProcessEpisode}. */
  public LoadScenario(LoadSetup setup, Load load, boolean inProcess) {
    this.setup = setup;
    this.load = load;
    this.inProcess = inProcess;
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    long seed = new Random(draw.seed + (draw.episode - 1) * 1_000_003L).nextLong();
    EpisodeSettings settings = EpisodeSettings.random(new Random(seed));
    load.out().println("Starting episode " + draw.episode + ": " + settings);
    Leaks leaks = new Leaks(setup, firstUsedBytes);
    if (inProcess) {
      new ProcessEpisode(setup, settings, seed, load, ledger).run();
    } else {
      new LoadEpisode(setup, settings, seed, load, ledger).run();
    }
    leaks.find().forEach(each -> ledger.violation("after close(), " + each));
    if (firstUsedBytes == 0) {
      firstUsedBytes = Leaks.usedBytes();
    }
  }

  @Override
  public void close() {
    setup.close();
  }
}
