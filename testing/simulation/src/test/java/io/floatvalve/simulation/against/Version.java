package io.floatvalve.simulation.against;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A JVM that runs drawn services on one version of Floatvalve. */
final class Version implements AutoCloseable {
  private final String name;
  private final Process process;
  private final Writer requests;
  private final BufferedReader results;

  /**
   * Starts the process, in the folder of this module.
   *
   * @param jars what precedes this class path, such as the jars of a release
   * @param side 0 or 1, which chooses its processor
   */
  Version(String name, String jars, int side) throws IOException {
    this.name = name;
    List<String> command = new ArrayList<>(onOneProcessor(side));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-ea", "-Xmx2g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"));
    command.addAll(List.of("@jvm-options", "-cp", jars + System.getProperty("java.class.path")));
    command.add(ServiceRunner.class.getName());
    process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    requests = process.outputWriter(UTF_8);
    results = process.inputReader(UTF_8);
  }

  /** Only one thread runs at a time, and waking the next is much faster on the same processor. */
  private static List<String> onOneProcessor(int side) throws IOException {
    Path taskset = Path.of("/usr/bin/taskset");
    Path status = Path.of("/proc/self/status");
    boolean hasBoth =
        Files.isExecutable(taskset)
            && Files.exists(status)
            && Files.readString(status).contains("Cpus_allowed_list:\t0-");
    return hasBoth ? List.of(taskset.toString(), "-c", Integer.toString(side)) : List.of();
  }

  void start(long seed, int schedule) throws IOException {
    requests.write(seed + " " + schedule + "\n");
    requests.flush();
  }

  /** Waits for the oldest run that was started. */
  Run result() throws IOException {
    String line = results.readLine();
    if (line == null) {
      throw new IOException("The services cannot run on " + name + ". The reason is above.");
    }
    return Run.ofLine(line);
  }

  @Override
  public void close() {
    process.destroy();
  }
}
