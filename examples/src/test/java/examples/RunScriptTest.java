package examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildProcesses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks what {@code examples/run} says on a machine that lacks something. */
final class RunScriptTest {
  @TempDir Path folder;

  @Test
  void withoutRabbitMq_suggestsDockerAndTheExamplesOnPulsar() throws IOException {
    assertThat(failureWithoutRabbitMq(System.getProperty("java.home")))
        .containsSubsequence(
            "RabbitMQ is missing",
            "docker run",
            "examples/run Hello amqp://localhost\n",
            "examples/run ConsumeOnPulsar\n",
            "examples/run SlowConsumerOnPulsar\n");
  }

  /** Without a JDK, macOS still has the programs java and javac. */
  @Test
  void withAJavacThatFails_asksForAJdk() throws IOException {
    Path bin = Files.createDirectory(folder.resolve("bin"));
    Path javac = Files.writeString(bin.resolve("javac"), "#!/bin/sh\nexit 1\n");
    Files.setPosixFilePermissions(javac, PosixFilePermissions.fromString("rwx------"));
    Files.createSymbolicLink(bin.resolve("java"), javac);

    assertThat(failureWithoutRabbitMq(folder.toString())).contains("A JDK 17 or newer is needed");
  }

  private String failureWithoutRabbitMq(String javaHome) throws IOException {
    Path output = folder.resolve("output");
    ProcessBuilder script = new ProcessBuilder("./run", "Hello");
    script.environment().keySet().removeIf(name -> name.startsWith("FLOATVALVE_"));
    script.environment().put("FLOATVALVE_RABBIT_BIN", folder.toString());
    script.environment().put("JAVA_HOME", javaHome);
    Process process = script.redirectErrorStream(true).redirectOutput(output.toFile()).start();
    ChildProcesses.awaitEnd(process);

    assertThat(process.exitValue()).isEqualTo(1);
    return Files.readString(output);
  }
}
