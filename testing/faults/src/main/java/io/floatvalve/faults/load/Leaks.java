package io.floatvalve.faults.load;

import io.floatvalve.faults.run.Waiting;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** Finds threads, connections and heap memory that a {@link LoadEpisode} has not released. */
final class Leaks {
  private static final Duration TIMEOUT = Duration.ofSeconds(15);
  private static final long MAX_ADDED_BYTES = 32L << 20;

  /**
   * Name prefixes of threads that are no leak. They belong to the JDK, or to the broker and the
   * proxy of the test.
   */
  private static final List<String> OTHER_THREADS =
      List.of("process reaper", "CompletableFuture", "HttpClient", "fault-proxy", "pulsar-node");

  private final LoadSetup setup;
  private final Set<Thread> threadsBefore = Thread.getAllStackTraces().keySet();
  private final long bytesBefore;

  /**
   * Remembers which threads run before an episode.
   *
   * @param bytesBefore the heap in use after the first episode, or 0 for the first episode itself
   */
  Leaks(LoadSetup setup, long bytesBefore) {
    this.setup = setup;
    this.bytesBefore = bytesBefore;
  }

  /**
   * Waits some seconds for threads and connections that are about to end. Then returns a
   * description of each leak.
   */
  List<String> find() throws InterruptedException {
    Waiting.until(() -> setup.connections() == 0 && newThreads().isEmpty(), TIMEOUT);
    List<String> found = new ArrayList<>();
    if (setup.connections() > 0) {
      found.add(setup.connections() + " connections are still open");
    }
    if (!newThreads().isEmpty()) {
      found.add("these threads still run: " + newThreads());
    }
    long bytes = usedBytes();
    if (bytesBefore > 0 && bytes > bytesBefore + MAX_ADDED_BYTES) {
      found.add(
          String.format(
              Locale.ROOT,
              "%,d bytes of heap are in use, but only %,d after the first episode",
              bytes,
              bytesBefore));
    }
    return found;
  }

  /** Returns the names of the threads that Floatvalve and the client libraries have started. */
  private List<String> newThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(each -> !threadsBefore.contains(each))
        .map(Thread::getName)
        .filter(name -> OTHER_THREADS.stream().noneMatch(name::startsWith))
        .toList();
  }

  /** Returns the heap that is used after a garbage collection. */
  static long usedBytes() {
    System.gc();
    Runtime runtime = Runtime.getRuntime();
    return runtime.totalMemory() - runtime.freeMemory();
  }
}
