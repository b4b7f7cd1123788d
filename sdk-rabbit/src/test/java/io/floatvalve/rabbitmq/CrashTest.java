package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.rabbitmq.ConsumerFixture.text;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.GetResponse;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A message that crashes its process becomes a dead letter, and no other message does. */
@NeedsRabbit
class CrashTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.sharedProcess());
  private final String queue = newName("crash");
  private final String dead = queue + ".dead";
  private final List<Process> services = new ArrayList<>();
  private final AtomicInteger calls = new AtomicInteger();
  private final Path output;
  private int crashes;

  CrashTest(@TempDir Path folder) throws Exception {
    output = Files.createFile(folder.resolve("handled"));
    fixture.messaging.declare(dead);
  }

  @AfterEach
  void stop() {
    services.forEach(Process::destroyForcibly);
    fixture.close();
  }

  @Test
  void messageThatExhaustsTheHeap_isTheOnlyDeadLetter() throws Exception {
    assertThat(crashesUntilDone("heap")).isLessThanOrEqualTo(10);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"halt", "slow", "non-blocking slow", "pull", "on-retry", "fixed slow"})
  void unorderedConsumer_deadLettersOnlyTheDeadlyMessage(String options) throws Exception {
    assertThat(crashesUntilDone(options)).isLessThanOrEqualTo(10);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"batch", "fleet slow", "fleet fixed slow", "fleet fixed batch"})
  void batchesAndThreeInstances_deadLetterOnlyTheDeadlyMessage(String options) throws Exception {
    assertThat(crashesUntilDone(options)).isLessThan(20);
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"halt", "limit heap slow", "limit batch", "limit fixed large"})
  void orderedConsumer_losesNothing_andKeepsTheOrder(String options) throws Exception {
    assertThat(crashesUntilDone("ordered " + options)).isLessThan(20);
    handled().stream()
        .distinct()
        .collect(groupingBy(each -> each % CrashingService.KEYS))
        .forEach((key, numbers) -> assertThat(numbers).isSorted());
  }

  @Tag("long")
  @Timeout(600)
  @ParameterizedTest
  @ValueSource(strings = {"halt", "batch"})
  void crashAfterElevenSeconds_isFoundBeforeTheDeliveryLimit(String options) throws Exception {
    assertThat(crashesUntilDone("ordered limit late " + options)).isLessThan(20);
  }

  /** Handlers that hang get SIGTERM. Those that fail at once get SIGKILL. */
  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"failing", "hanging", "ordered failing", "ordered hanging"})
  void twelveRestartsInAnOutage_makeNoDeadLetter(String options) throws Exception {
    fixture.messaging.declare(queue);
    fixture.publish(queue, 0, 400);
    boolean hanging = options.contains("hanging");
    for (int i = 0; i < 12; i++) {
      int before = handled().size();
      Process service = start(-1, "outage " + options);
      eventually().until(() -> handled().size() > before + (hanging ? 0 : CrashingService.KEYS));
      if (hanging) {
        service.destroy();
      } else {
        service.destroyForcibly();
      }
      service.waitFor();
    }
    Files.writeString(output, "");
    start(-1, options);

    eventually().until(() -> distinctHandled() + fixture.ready(dead) >= 400);
    assertThat(fixture.ready(dead)).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void closingOrLosingTheConnection_duringACall_leavesNoCounter(boolean cut) throws Exception {
    publishSuspects(1);
    try (FaultProxy proxy = fixture.node.openProxy()) {
      AmqpTap tap = AmqpTap.on(proxy);
      try (RabbitMessaging instance = through(fixture.node, proxy).build()) {
        CompletableFuture<Boolean> job = startJob(instance);
        eventually().until(() -> calls.get() == 1);
        String counter =
            tap.methods("queue.declare").stream()
                .map(each -> String.valueOf(each.arguments().get("queue")))
                .filter(name -> name.startsWith(queue + ".crashes."))
                .findFirst()
                .orElseThrow();
        assertThat(exists(counter)).isTrue();

        if (cut) {
          proxy.cut(FaultProxy.Cut.RESET);
        } else {
          instance.close(Duration.ofSeconds(2));
        }

        eventually().until(() -> !exists(counter));
        job.complete(true);
      }
    }
  }

  @Test
  void runningCallsForEqualMessages_doNotCountAsCrashes() throws Exception {
    publishSuspects(6);
    List<CompletableFuture<Boolean>> jobs = new ArrayList<>();
    while (jobs.size() < 6) {
      jobs.add(startJob(fixture.messaging));
      eventually().until(() -> calls.get() == jobs.size());
    }
    jobs.forEach(each -> each.complete(true));

    assertThat(fixture.ready(dead)).isZero();
  }

  @Test
  void withoutPermissionForCounters_messagesAreHandledAsUsual() throws Exception {
    publishSuspects(3);
    String users = "rabbit_auth_backend_internal";
    String own = "^" + queue + "(.retry|.dead)?$";
    fixture.node.callErlang(users, "add_user", queue, "secret", "test");
    fixture.node.callErlang(users, "set_permissions", queue, "/", own, ".*", own, "test");
    try (RabbitMessaging instance =
        RabbitMessaging.builder()
            .uri(fixture.node.uri())
            .credentials(queue, () -> "secret")
            .build()) {
      startJob(instance).complete(true);

      eventually().until(() -> calls.get() == 3);
    }
    assertThat(fixture.ready(queue) + fixture.ready(dead)).isZero();
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  @DisruptsBroker
  void close_doesNotWaitForTheEndOfAnAlarm(RabbitNode node) throws Exception {
    try (ConsumerFixture alarmed = new ConsumerFixture(node)) {
      alarmed.messaging.declare(queue);
      alarmed.publish(queue, 0, 3);
      for (int round = 0; round < 3; round++) {
        eventually().until(() -> alarmed.ready(queue) == 3);
        PlainQuorumConsumer.readAll(alarmed, queue);
      }
      node.setMemoryAlarm(true);
      try {
        startJob(alarmed.messaging).complete(true);
        eventually().until(() -> calls.get() == 3);

        Thread closing = new Thread(() -> alarmed.messaging.close(Duration.ofHours(1)));
        closing.start();

        eventually().until(() -> !closing.isAlive());
        assertThat(alarmed.ready(queue)).isZero();
      } finally {
        node.setMemoryAlarm(false);
      }
    }
  }

  /** Without an end of the careful start, the first call would keep the others from starting. */
  @Tag("long")
  @Test
  void longJobsAfterRedeliveries_soonRunSideBySide() throws Exception {
    publishSuspects(4);
    CompletableFuture<Boolean> job = new CompletableFuture<>();
    fixture
        .messaging
        .consumer(queue)
        .deadLetter(dead)
        .startNonBlocking(
            delivery -> {
              calls.incrementAndGet();
              return job;
            });

    eventually().atMost(Duration.ofSeconds(25)).until(() -> calls.get() == 4);
    job.complete(true);
  }

  /** Starts a consumer whose calls last until the returned future is completed. */
  private CompletableFuture<Boolean> startJob(RabbitMessaging instance) {
    CompletableFuture<Boolean> job = new CompletableFuture<>();
    instance
        .consumer(queue)
        .deadLetter(dead)
        .maxAttempts(1)
        .prefetch(1)
        .startNonBlocking(
            delivery -> {
              calls.incrementAndGet();
              return job;
            });
    return job;
  }

  /** Publishes equal messages, and has them delivered three times. */
  private void publishSuspects(int count) throws Exception {
    fixture.messaging.declare(queue);
    for (int i = 0; i < count; i++) {
      fixture.publish(queue, 0, 1);
    }
    for (int round = 0; round < 3; round++) {
      fixture.broker.withChannel(
          channel -> {
            AtomicInteger received = new AtomicInteger();
            channel.basicConsume(queue, (tag, message) -> received.incrementAndGet(), tag -> {});
            return eventually().until(received::get, number -> number == count);
          });
    }
  }

  private boolean exists(String name) throws Exception {
    try {
      return fixture.ready(name) >= 0;
    } catch (IOException e) {
      assertThat(e).rootCause().hasMessageContaining("NOT_FOUND");
      return false;
    }
  }

  /** Restarts crashed services until the good messages are handled, and checks the dead letter. */
  private int crashesUntilDone(String options) throws Exception {
    int count = options.contains("large") ? 5_000 : 400;
    int deadly = count * 3 / 4 + 7;
    if (options.contains("limit")) {
      fixture.declare(queue, "quorum", Map.of());
    } else {
      fixture.messaging.declare(queue);
    }
    fixture.publish(queue, 0, count);
    eventually()
        .atMost(Duration.ofMinutes(8))
        .until(
            () -> {
              replaceCrashedServices(deadly, options);
              long deadLetters = distinctHandled() >= count - 1 ? fixture.ready(dead) : 0;
              return deadLetters > 0 || crashes >= 20;
            });
    System.out.println(options + ": " + crashes + " crashes");

    List<GetResponse> letters = fixture.receiveAll(dead);
    assertThat(letters).map(each -> text(each.getBody())).containsExactly("" + deadly);
    assertThat(letters.get(0).getProps().getHeaders().get("x-floatvalve-reason"))
        .hasToString("the process crashed 4 times in a row while it handled this message");
    assertThat(distinctHandled()).isEqualTo(count - 1);
    return crashes;
  }

  private void replaceCrashedServices(int deadly, String options) throws IOException {
    for (Process each : List.copyOf(services)) {
      if (!each.isAlive()) {
        assertThat(each.exitValue()).isEqualTo(CrashingService.CRASHED);
        services.remove(each);
        crashes++;
      }
    }
    while (services.size() < (options.contains("fleet") ? 3 : 1)) {
      start(deadly, options);
    }
  }

  private Process start(int deadly, String options) throws IOException {
    Process service =
        ChildJvm.of(CrashingService.class, fixture.node.uri(), queue, "" + deadly, options)
            .options("-ea", "-Xmx64m", "-XX:+ExitOnOutOfMemoryError")
            .options("-XX:+DisplayVMOutputToStderr", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
            .options("-Dorg.slf4j.simpleLogger.defaultLogLevel=error")
            .builder()
            .redirectOutput(Redirect.appendTo(output.toFile()))
            .redirectError(Redirect.INHERIT)
            .start();
    services.add(service);
    return service;
  }

  private long distinctHandled() throws IOException {
    return handled().stream().distinct().count();
  }

  private List<Integer> handled() throws IOException {
    return Files.readAllLines(output).stream().map(Integer::valueOf).toList();
  }
}
