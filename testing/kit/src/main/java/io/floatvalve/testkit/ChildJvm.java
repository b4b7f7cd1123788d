package io.floatvalve.testkit;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Starts a program with the Java of this process, and by default with its class path. It adds no
 * option of its own, because benchmarks depend on theirs. {@link ChildProcesses} ends the program.
 */
public final class ChildJvm {
  private final String program;
  private final List<String> options = new ArrayList<>();
  private final List<String> arguments = new ArrayList<>();
  private String classPath = System.getProperty("java.class.path");

  /** Takes the name of a main class, or the path of a source file. */
  public ChildJvm(String program) {
    this.program = program;
  }

  public static ChildJvm of(Class<?> mainClass, String... arguments) {
    return new ChildJvm(mainClass.getName()).arguments(List.of(arguments));
  }

  /** Adds options of the JVM. */
  public ChildJvm options(String... more) {
    options.addAll(List.of(more));
    return this;
  }

  /** Adds arguments of the program. */
  public ChildJvm arguments(List<String> more) {
    arguments.addAll(more);
    return this;
  }

  public ChildJvm classPath(String classPath) {
    this.classPath = classPath;
    return this;
  }

  /** Prepares the process. A {@code launcher}, such as {@code taskset}, precedes the command. */
  public ProcessBuilder builder(String... launcher) {
    List<String> command = new ArrayList<>(List.of(launcher));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(options);
    command.addAll(List.of("-cp", classPath, program));
    command.addAll(arguments);
    return new ProcessBuilder(command);
  }

  /** Starts a program whose output the caller reads. Its errors go to those of this process. */
  public Process start() throws IOException {
    return builder().redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  /** Starts a program whose output and errors replace the content of a file. */
  public Process startWritingTo(Path file) throws IOException {
    return builder().redirectErrorStream(true).redirectOutput(file.toFile()).start();
  }
}
