package io.floatvalve.benchmarks.ways;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.json.JsonMapper;

/**
 * The process of one contestant. In a shared JVM, the compilers would optimise a client's code for
 * whoever has used it first. It has the options and the class path of the runner.
 */
final class ContestantJvm implements AutoCloseable {
  private static final JsonMapper JSON = new JsonMapper();

  private final Process process;
  private final Writer tasks;
  private final BufferedReader results;

  ContestantJvm(Contestant contestant, List<String> options) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    command.addAll(options);
    command.addAll(
        List.of("-cp", System.getProperty("java.class.path"), ContestantMain.class.getName()));
    command.add(Integer.toString(Ways.CONTESTANTS.indexOf(contestant)));
    process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    tasks = process.outputWriter(UTF_8);
    results = process.inputReader(UTF_8);
  }

  Result run(Task task) throws IOException {
    tasks.write(JSON.writeValueAsString(task) + "\n");
    tasks.flush();
    for (String line = results.readLine(); line != null; line = results.readLine()) {
      if (line.startsWith("{")) { // The JVM itself prints here too, as for a flight recording.
        return JSON.readValue(line, Result.class);
      }
    }
    throw new IOException("The contestant has failed. Its error is above.");
  }

  @Override
  public void close() throws IOException {
    tasks.close();
    process.onExit().join();
  }
}
