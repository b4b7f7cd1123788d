package shop;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplicationAotProcessor;

/** Does what the goal {@code process-aot} of Boot's Maven plugin does, and runs the result. */
@NeedsRabbit
final class AheadOfTimeTest {
  private static final String CLASS_PATH = System.getProperty("java.class.path");

  @TempDir Path folder;

  @Test
  void generatedService_runsBothKindsOfListener() throws Exception {
    RabbitNode broker = RabbitNode.shared();
    Path generated = processAheadOfTime();

    try (var client = new PlainClient(broker)) {
      String own = client.newQueue("classic");
      String switched = client.newQueue("classic");
      String output =
          run(
              ChildJvm.of(
                      AheadOfTimeService.class,
                      "--spring.rabbitmq.host=" + broker.host(),
                      "--spring.rabbitmq.port=" + broker.port(),
                      "--own=" + own,
                      "--switched=" + switched,
                      "--floatvalve.defaults.consumer.concurrency=1")
                  .options("-Dspring.aot.enabled=true")
                  .classPath(generated + File.pathSeparator + CLASS_PATH));

      assertThat(output)
          .contains("generated: true", "Invoice[customerName=Adda]", "status=UP")
          .contains("'" + own + "'", "'" + switched + "'")
          .doesNotContain("does not apply to a @FloatvalveListener");
    }
  }

  /** Returns the folder with the generated classes and resources. */
  private Path processAheadOfTime() throws Exception {
    Path sources = folder.resolve("sources");
    Path output = folder.resolve("output");
    run(
        ChildJvm.of(
            SpringApplicationAotProcessor.class,
            AheadOfTimeService.class.getName(),
            sources.toString(),
            output.toString(),
            output.toString(),
            "shop",
            "service",
            "--spring.rabbitmq.host=127.0.0.1"));
    compile(sources, output);
    return output;
  }

  private static void compile(Path sources, Path output) throws IOException {
    String classPath = output + File.pathSeparator + CLASS_PATH;
    List<String> arguments =
        new ArrayList<>(List.of("-proc:none", "-cp", classPath, "-d", output.toString()));
    try (Stream<Path> files = Files.walk(sources)) {
      files.filter(Files::isRegularFile).forEach(each -> arguments.add(each.toString()));
    }
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, arguments.toArray(String[]::new)))
        .as("the exit code of the compiler")
        .isZero();
  }

  private String run(ChildJvm program) throws Exception {
    Path log = folder.resolve("log");
    Process process =
        program.options("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC").startWritingTo(log);
    try {
      int exitCode = process.waitFor();
      assertThat(exitCode).as("the exit code after %s", Files.readString(log)).isZero();
      return Files.readString(log);
    } finally {
      process.destroyForcibly();
    }
  }
}
