package io.floatvalve.benchmarks;

import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Starts Pulsar brokers that are fit for measurements. */
final class PulsarBrokers {
  private static final Path MEMORY = Path.of("/dev/shm");
  private static final long NEEDED_BYTES = 4L << 30;
  private static final List<String> OPTIONS =
      List.of(
          "-Xms1g",
          "-Xmx1g",
          "-XX:MaxDirectMemorySize=1g",
          "-XX:TieredStopAtLevel=4",
          // The bookie frees the space of a deleted topic within seconds.
          "-Dbookie.gcWaitTime=1000",
          "-Dbookie.flushInterval=1000",
          "-Dbookie.logSizeLimit=" + (64 << 20),
          "-Dbookie.journalMaxBackups=1");

  private PulsarBrokers() {}

  static PulsarNode start() {
    return PulsarNode.start(List.of(), OPTIONS);
  }

  /** At 300 MB per second, the pauses of a disk would decide which client seems faster. */
  static PulsarNode startInMemory() throws IOException {
    if (!Files.isWritable(MEMORY) || Files.getFileStore(MEMORY).getUsableSpace() < NEEDED_BYTES) {
      System.out.println(
          MEMORY + " has no 4 GiB free. Pulsar uses the disk, so results vary more.");
      return start();
    }
    Path folder = Files.createTempDirectory(MEMORY, "floatvalve-");
    folder.toFile().deleteOnExit(); // the node deletes its own files
    return PulsarNode.start(List.of(), OPTIONS, folder);
  }
}
