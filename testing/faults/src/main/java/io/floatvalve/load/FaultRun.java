package io.floatvalve.load;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Runs one {@link Episode} after another until enough messages were published and enough faults
 * happened. The seed of the run and the number of the episode decide the settings of the episode.
 */
final class FaultRun {
  /** Some episodes have no fault by design. So many in a row mean that episodes are too short. */
  static final int MAX_EPISODES_WITHOUT_FAULT = 12;

  private final TestBroker broker;
  private final boolean inProcess;
  private final long seed;
  private final int messagesOfEpisode;
  private final Duration time;
  private final PrintStream out;
  private int episode;
  private long messages;
  private int faults;
  private int violations;
  private long firstUsedBytes;

  /**
   * Creates a run.
   *
   * @param inProcess whether to run each episode as a {@link ProcessEpisode}
   * @param messagesOfEpisode the maximum number of messages that an episode publishes, without
   *     those of the {@link HostileClient}
   * @param time how long an episode publishes
   */
  FaultRun(
      TestBroker broker,
      boolean inProcess,
      long seed,
      int messagesOfEpisode,
      Duration time,
      PrintStream out) {
    this.broker = broker;
    this.inProcess = inProcess;
    this.seed = seed;
    this.messagesOfEpisode = messagesOfEpisode;
    this.time = time;
    this.out = out;
  }

  /**
   * Runs episodes until at least this many messages were published and this many faults happened. A
   * run never passes without a fault.
   *
   * @param log a file to which each finished episode adds a line, or null. If the file exists, the
   *     run continues after the last episode in it.
   * @param only the names of the faults to cause, or an empty list for all faults
   * @return true if no rule was violated
   */
  boolean run(long minMessages, int minFaults, @Nullable Path log, List<String> only)
      throws Exception {
    if (log != null && Files.exists(log)) {
      Files.readAllLines(log).forEach(this::addLoggedResult);
      out.println("Continuing after " + this);
    }
    int withoutFault = 0;
    while (messages < minMessages || faults < Math.max(1, minFaults)) {
      if (withoutFault == MAX_EPISODES_WITHOUT_FAULT) {
        out.println(withoutFault + " episodes in a row ended before a fault. Raise --seconds.");
        return false;
      }
      Episode.Result result = runEpisode(episode, only);
      withoutFault = result.faults() == 0 ? withoutFault + 1 : 0;
      addResult(result.messages(), result.faults(), result.violations());
      if (log != null) {
        appendToLog(log, result);
      }
      out.println(this);
    }
    out.println(
        violations == 0 ? "The run has found no violation." : "The run has found violations.");
    return violations == 0;
  }

  /** Runs the episode with this number. Does not add its result to the totals of this run. */
  Episode.Result runEpisode(int number, List<String> only) throws Exception {
    long episodeSeed = new Random(seed + number * 1_000_003L).nextLong();
    EpisodeSettings settings = EpisodeSettings.random(new Random(episodeSeed));
    out.printf(Locale.ROOT, "episode %d of seed %d: %s%n", number, seed, settings);
    Leaks leaks = new Leaks(broker, firstUsedBytes);
    Episode.Result result =
        inProcess
            ? new ProcessEpisode(broker, settings, episodeSeed, messagesOfEpisode, time, out)
                .run(only)
            : new Episode(broker, settings, episodeSeed, messagesOfEpisode, time, out).run(only);
    if (result.faults() == 0) {
      out.println("  This episode had no fault.");
    }
    List<String> left = leaks.find();
    left.forEach(each -> out.println("VIOLATION: after close(), " + each));
    if (firstUsedBytes == 0) {
      firstUsedBytes = Leaks.usedBytes();
    }
    return new Episode.Result(
        result.messages(), result.faults(), result.violations() + left.size());
  }

  private void addResult(int moreMessages, int moreFaults, int moreViolations) {
    episode++;
    messages += moreMessages;
    faults += moreFaults;
    violations += moreViolations;
  }

  /** Adds the result of an episode that an earlier run has written to the log. */
  private void addLoggedResult(String logLine) {
    String[] fields = logLine.split(" ", -1);
    addResult(
        Integer.parseInt(fields[1]), Integer.parseInt(fields[2]), Integer.parseInt(fields[3]));
  }

  private void appendToLog(Path log, Episode.Result result) throws IOException {
    String line =
        "%d %d %d %d%n"
            .formatted(episode - 1, result.messages(), result.faults(), result.violations());
    Files.writeString(log, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%d episodes, %,d messages, %,d faults, %,d violations",
        episode,
        messages,
        faults,
        violations);
  }
}
