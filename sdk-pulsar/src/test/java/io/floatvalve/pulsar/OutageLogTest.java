package io.floatvalve.pulsar;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.pulsar.client.api.PulsarClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Counts what an idle service with 20 publishers and 10 consumers logs and asks while the broker is
 * gone for 40 seconds, beside the same service on Pulsar's client. Prints the figures.
 */
@Tag("long")
@NeedsPulsar(ownProcess = true)
final class OutageLogTest {
  private static final Duration OUTAGE = Duration.ofSeconds(40);
  private static final String PLAIN = "Pulsar's client";
  private static final String FLOATVALVE = "Floatvalve";
  private static final String LONGER_BACKOFF = "Floatvalve with a back-off of 5 s";

  @TempDir private Path folder;

  /** By default, each consumed partition reconnects once a second, so that it recovers quickly. */
  @ParameterizedTest
  @CsvSource({FLOATVALVE + ", 6, 4", LONGER_BACKOFF + ", 3, 3"})
  void behindTheProxy_logAndLookupsStayNearThoseOfThePlainClient(
      String library, int logFactor, int lookupFactor) throws Exception {
    PulsarTap plainTap = new PulsarTap();
    PulsarTap ourTap = new PulsarTap();
    try (PulsarNode node = PulsarNode.start();
        PulsarNode proxy = node.startPulsarProxy();
        FaultProxy plain = FaultProxy.to(proxy.host(), proxy.port()).tap(plainTap);
        FaultProxy ours = FaultProxy.to(proxy.host(), proxy.port()).tap(ourTap)) {
      Outage outage = measure(library, node, plain.port(), ours.port());

      long plainLookups = outage.lookups(plainTap);
      long ourLookups = outage.lookups(ourTap);
      System.out.printf("Lookups: %s %d, %s %d%n", library, ourLookups, PLAIN, plainLookups);
      assertThat(outage.ourBytes()).isBetween(1L, logFactor * outage.plainBytes());
      assertThat(ourLookups).isBetween(1L, lookupFactor * plainLookups);
    }
  }

  @Test
  void withoutAProxy_logStaysNearThatOfThePlainClient() throws Exception {
    try (PulsarNode node = PulsarNode.start()) {
      Outage outage = measure(FLOATVALVE, node, node.port(), node.port());

      assertThat(outage.ourBytes()).isBetween(1L, 3 * outage.plainBytes());
    }
  }

  private record Outage(long startNanos, long plainBytes, long ourBytes) {
    long lookups(PulsarTap tap) {
      return tap.frames(PulsarFrame.Other.class).stream()
          .filter(each -> each.name().matches("LOOKUP|PARTITIONED_METADATA"))
          .mapToLong(each -> each.seen().nanos() - startNanos)
          .filter(nanos -> nanos >= 0 && nanos < OUTAGE.toNanos())
          .count();
    }
  }

  private Outage measure(String library, PulsarNode node, int plainPort, int ourPort)
      throws Exception {
    LargeService service = LargeService.create(node, 20, 8);
    try (Instance plain = start(PLAIN, plainPort, service);
        Instance ours = start(library, ourPort, service)) {
      assertThat(List.of(plain.nextLine(), ours.nextLine())).containsOnly("open");
      long plainBefore = plain.logBytes();
      long ourBefore = ours.logBytes();
      long start = System.nanoTime();

      node.kill();
      Thread.sleep(OUTAGE.toMillis());

      var outage = new Outage(start, plain.logBytes() - plainBefore, ours.logBytes() - ourBefore);
      System.out.printf(
          "Bytes of log: %s %d, %s %d%n", library, outage.ourBytes(), PLAIN, outage.plainBytes());
      node.restart();
      plain.publish();
      ours.publish();
      String recovery = ours.nextLine();
      System.out.printf("Restart: %s %s, %s %s%n", library, recovery, PLAIN, plain.nextLine());
      assertThat(recovery).startsWith("20 confirmed");
      return outage;
    }
  }

  private Instance start(String library, int port, LargeService service) throws IOException {
    Path log = folder.resolve(library + ".log");
    var command =
        ChildJvm.of(OutageLogTest.class, library, "pulsar://127.0.0.1:" + port)
            .options("-XX:TieredStopAtLevel=1")
            .arguments(service.topics())
            .builder();
    return new Instance(command.redirectError(log.toFile()).start(), log);
  }

  /** The service in a process of its own, which logs at the level INFO. */
  private record Instance(Process process, Path log) implements AutoCloseable {
    String nextLine() throws IOException {
      return String.valueOf(process.inputReader(UTF_8).readLine());
    }

    long logBytes() throws IOException {
      return Files.size(log);
    }

    void publish() throws IOException {
      process.getOutputStream().close();
    }

    @Override
    public void close() {
      ChildProcesses.kill(process);
    }
  }

  /** Runs an instance. The arguments are the library, the service URL and the topics. */
  public static void main(String[] arguments) throws Exception {
    // The threads of Pulsar's client would keep a failed process alive.
    Thread.currentThread()
        .setUncaughtExceptionHandler(
            (thread, failure) -> {
              System.out.println(failure);
              Runtime.getRuntime().halt(1);
            });
    var service = new LargeService(List.of(arguments).subList(2, arguments.length));
    if (arguments[0].equals(PLAIN)) {
      var client = PulsarClient.builder().serviceUrl(arguments[1]).build();
      publishAtTheEndOfInput(
          service.open(client, () -> {}),
          each -> each.sendAsync(new byte[1]).handle((id, failure) -> failure == null));
    } else {
      var builder = PulsarMessaging.builder().serviceUrl(arguments[1]);
      if (arguments[0].equals(LONGER_BACKOFF)) {
        builder.client(client -> client.maxBackoffInterval(5, TimeUnit.SECONDS));
      }
      publishAtTheEndOfInput(
          service.open(builder.build(), () -> {}),
          each -> each.publishAsync(new byte[1]).thenApply(Confirmed.class::isInstance));
    }
    Runtime.getRuntime().halt(0);
  }

  private static <P> void publishAtTheEndOfInput(
      List<P> publishers, Function<P, CompletableFuture<Boolean>> publish) throws IOException {
    System.out.println("open");
    System.in.readAllBytes();
    long start = System.nanoTime();
    var outcomes = publishers.stream().map(publish).toList();
    long confirmed = outcomes.stream().filter(CompletableFuture::join).count();
    System.out.printf(
        "%d confirmed in %d ms%n", confirmed, (System.nanoTime() - start) / 1_000_000);
  }
}
