package io.floatvalve.faults.load;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/**
 * An episode like {@link LoadEpisode}, except that another process publishes and handles the
 * messages. The faults kill this process, pause it, or use up its threads, file descriptors or
 * heap.
 */
final class ProcessEpisode {
  /**
   * Starts a command with few file descriptors, and with address space for about 300 threads. The
   * usual limit for threads, {@code ulimit -u}, does not apply to root.
   */
  private static final String LIMITS = "ulimit -n 500 && ulimit -v 25000000 && exec \"$@\"";

  private static final List<String> JVM_OPTIONS =
      List.of(
          "-Xmx256m",
          "-Xss64m",
          "-XX:+UseSerialGC",
          "-XX:TieredStopAtLevel=1", // lets the JVM start faster
          "-XX:+ExitOnOutOfMemoryError",
          "-Xlog:os+thread=off"); // hides a warning for each thread that cannot start

  private static final String LOG_LEVEL = "org.slf4j.simpleLogger.defaultLogLevel";

  private static final int MAX_MILLIS_TO_FINISH = 300_000;
  private static final int MAX_MILLIS_BETWEEN_FAULTS = 5_000;
  private static final int SHORT_PAUSE_MILLIS = 5_000;

  /** During a pause of this length, the broker closes the connections. */
  private static final int LONG_PAUSE_MILLIS = 70_000;

  private final LoadSetup setup;
  private final EpisodeSettings settings;
  private final long seed;
  private final Load load;
  private final Ledger ledger;
  private final Random random;
  private final long start = System.currentTimeMillis();
  private final Path file;
  private final List<FaultHistory.Occurrence> occurrences = new ArrayList<>();

  @SuppressWarnings("NullAway.Init") // run() sets the field before any other method uses it.
  private Process client;

  private long recordedBytes; // the size of the file after the latest fault

  /**
   * Creates an episode with the same parameters as {@link LoadEpisode}. The settings must be those
   * that {@link EpisodeSettings#random} returns for the seed, because the other process derives its
   * settings from the seed.
   */
  ProcessEpisode(LoadSetup setup, EpisodeSettings settings, long seed, Load load, Ledger ledger)
      throws IOException {
    this.setup = setup;
    this.settings = settings;
    this.seed = seed;
    this.load = load;
    this.ledger = ledger;
    this.random = new Random(seed);
    this.file = Files.createTempFile("records", ".txt");
  }

  void run() throws Exception {
    setup.createQueues(settings);
    List<Fault> faults = Fault.select(faults(), load.faults());
    client = startClient();
    try {
      if (awaitClient(faults) != 0) {
        ledger.violation("the process has printed a violation, or did not finish in time");
      }
      judge();
    } finally {
      client.destroyForcibly();
      Files.delete(file);
    }
  }

  private Process startClient() throws IOException {
    return ChildJvm.of(ClientProcess.class, setup.address(), file.toString(), "" + start)
        .arguments(List.of("" + seed, "" + load.messages(), "" + load.time().toMillis()))
        .options(JVM_OPTIONS.toArray(String[]::new))
        .options("-D" + LOG_LEVEL + "=" + System.getProperty(LOG_LEVEL, "error"))
        .builder("/bin/sh", "-c", LIMITS, "sh")
        .redirectOutput(ProcessBuilder.Redirect.INHERIT)
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start();
  }

  private List<Fault> faults() {
    return List.of(
        new Fault("process killed", true, this::killClient),
        new Fault("process paused", true, this::pauseClient),
        new Fault("no threads left", true, () -> exhaustResource(Resource.THREADS)),
        new Fault(
            "no file descriptors left", true, () -> exhaustResource(Resource.FILE_DESCRIPTORS)),
        new Fault("no heap left", true, () -> exhaustResource(Resource.HEAP)),
        new Fault("connection reset", true, () -> setup.cut(FaultProxy.Cut.RESET)));
  }

  private void killClient() throws Exception {
    client.destroyForcibly().waitFor();
    client = startClient();
  }

  private void pauseClient() throws Exception {
    sendSignal("STOP");
    Thread.sleep(
        random.nextInt(4) == 0 ? LONG_PAUSE_MILLIS : 1 + random.nextInt(SHORT_PAUSE_MILLIS));
    sendSignal("CONT");
  }

  private void sendSignal(String name) throws Exception {
    new ProcessBuilder("/bin/sh", "-c", "kill -" + name + " " + client.pid()).start().waitFor();
  }

  /**
   * Lets the process use up a resource for some seconds. Meanwhile, resets its connections, so that
   * it must reconnect without the resource.
   */
  private void exhaustResource(Resource resource) throws Exception {
    client.getOutputStream().write((resource.name() + "\n").getBytes(US_ASCII));
    client.getOutputStream().flush();
    Thread.sleep(Resource.EXHAUSTED_MILLIS / 2);
    setup.cut(FaultProxy.Cut.RESET);
    Thread.sleep(Resource.EXHAUSTED_MILLIS);
  }

  /**
   * Causes faults while the process publishes, and replaces a process that was killed. Returns the
   * exit code of the last process.
   */
  private int awaitClient(List<Fault> faults) throws Exception {
    Iterator<Fault> order = Fault.inRandomOrder(faults, random);
    while (now() < load.time().toMillis() + MAX_MILLIS_TO_FINISH) {
      if (client.waitFor(500L + random.nextInt(MAX_MILLIS_BETWEEN_FAULTS), TimeUnit.MILLISECONDS)) {
        int code = client.exitValue();
        if (code == 0 || code == ClientProcess.VIOLATION) {
          return code;
        }
        load.out().println("  the process has ended with exit code " + code);
        client = startClient();
      } else if (now() < load.time().toMillis() && hasHandled()) {
        Fault fault = order.next();
        int from = now();
        fault.action().run();
        var occurrence = new FaultHistory.Occurrence(fault, from, now());
        occurrences.add(occurrence);
        recordedBytes = Files.size(file);
        load.out().println("  " + occurrence);
      }
    }
    return ClientProcess.VIOLATION;
  }

  /**
   * Returns whether a message was handled since the latest fault. Otherwise, the process may still
   * be loading classes, for which it needs file descriptors.
   */
  private boolean hasHandled() throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      in.skipNBytes(recordedBytes);
      return new String(in.readAllBytes(), US_ASCII).contains(" ENDED ");
    }
  }

  private int now() {
    return 1 + (int) (System.currentTimeMillis() - start);
  }

  private void judge() throws Exception {
    Timeline timeline = SavedTimeline.open(file, start, load.messages(), settings, ledger);
    occurrences.forEach(timeline::recordFault);
    ledger.count(Ledger.FAULTS, occurrences.size());
    setup.readQueues(timeline);
    new MessageRules(timeline, settings, new MessagePlan(seed, load.messages(), settings)).check();
  }
}
