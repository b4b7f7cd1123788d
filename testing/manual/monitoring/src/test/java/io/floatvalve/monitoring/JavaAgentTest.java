package io.floatvalve.monitoring;

import static io.floatvalve.monitoring.TracedService.CALL;
import static io.floatvalve.monitoring.TracedService.MESSAGES;
import static io.floatvalve.monitoring.TracedService.RETRIES;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link TracedService} under OpenTelemetry's Java agent, which the build has downloaded. */
@Tag("slow")
final class JavaAgentTest {
  /** With these options, the agent sends nothing, and asks no cloud where it runs. */
  private static final String[] OFFLINE_AGENT = {
    "-javaagent:target/opentelemetry-javaagent.jar",
    "-Dotel.traces.exporter=none",
    "-Dotel.metrics.exporter=none",
    "-Dotel.logs.exporter=none",
    "-Dotel.java.enabled.resource.providers="
        + "io.opentelemetry.sdk.autoconfigure.EnvironmentResourceProvider",
    "-Dotel.resource.providers.aws.enabled=false",
    "-Dotel.resource.providers.azure.enabled=false",
    "-Dotel.resource.providers.cloudfoundry.enabled=false",
    "-Dotel.resource.providers.gcp.enabled=false"
  };

  private static final String[] OPTIONS_OF_THE_MANUAL = {
    "-Dotel.instrumentation.rabbitmq.enabled=false", "-Dotel.instrumentation.pulsar.enabled=false"
  };

  private final Path output;

  JavaAgentTest(@TempDir Path folder) {
    output = folder.resolve("output");
  }

  @Test
  @NeedsRabbit
  void agentAlone_runsNothingInAnotherTrace_onRabbitMq(RabbitNode node) throws Exception {
    assertNoneInAnotherTrace(calls(node.uri(), false));
  }

  @Test
  @NeedsPulsar
  void agentAlone_runsNothingInAnotherTrace_onPulsar(PulsarNode node) throws Exception {
    assertNoneInAnotherTrace(calls(node.serviceUrl(), false));
  }

  @Test
  @NeedsRabbit
  void setUpOfTheManual_keepsEachTrace_onRabbitMq(RabbitNode node) throws Exception {
    assertEachKeepsItsTrace(calls(node.uri(), true, OPTIONS_OF_THE_MANUAL));
  }

  @Test
  @NeedsPulsar
  void setUpOfTheManual_keepsEachTrace_onPulsar(PulsarNode node) throws Exception {
    assertEachKeepsItsTrace(calls(node.serviceUrl(), true, OPTIONS_OF_THE_MANUAL));
  }

  private static void assertNoneInAnotherTrace(Map<String, Long> calls) {
    assertThat(calls.keySet())
        .as("%s", calls)
        .isNotEmpty()
        .noneMatch(call -> call.contains("another"));
  }

  private static void assertEachKeepsItsTrace(Map<String, Long> calls) {
    assertNoneInAnotherTrace(calls);
    assertThat(calls)
        .containsEntry("handler in own trace", 2L * MESSAGES)
        .containsEntry("retry in own trace", 2L * RETRIES);
  }

  /** Returns how often the service has printed each kind of call. */
  private Map<String, Long> calls(String broker, boolean interceptor, String... options)
      throws Exception {
    ProcessBuilder command =
        ChildJvm.of(TracedService.class, broker, String.valueOf(interceptor))
            .options("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
            .options(OFFLINE_AGENT)
            .options(options)
            .builder();
    // A variable could name a configuration file, which would replace the options.
    command.environment().keySet().removeIf(name -> name.startsWith("OTEL_"));
    Process service = command.redirectErrorStream(true).redirectOutput(output.toFile()).start();
    try {
      assertThat(service.waitFor(3, TimeUnit.MINUTES)).as(Files.readString(output)).isTrue();
      assertThat(service.exitValue()).as(Files.readString(output)).isZero();
    } finally {
      ChildProcesses.kill(service);
    }
    return Files.readAllLines(output).stream()
        .filter(line -> line.startsWith(CALL))
        .collect(groupingBy(line -> line.substring(CALL.length()), counting()));
  }
}
