package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.support.DefaultLifecycleProcessor;

/** Stops, kills, disconnects and changes a listener, without and with the switch. */
@NeedsRabbit
final class SwitchedLifecycleTest extends SwitchFixture {
  @ParameterizedTest
  @CsvSource({"false,classic", "true,classic", "false,quorum", "true,quorum"})
  void stopUnderLoad_keepsTheOrder_andLosesNothing(boolean switched, String type) throws Exception {
    queue = client.newQueue(type);
    client.send(queue, numbers(600));
    var service =
        service(switched)
            .start(
                queue,
                body -> {
                  Thread.sleep(1);
                  calls.add(body);
                });
    awaitCalls(50);
    service.container().stop();
    eventually().until(() -> client.count(queue) + calls.size() >= 600);
    service.container().start();
    eventually().until(() -> Set.copyOf(calls).size() == 600);

    assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
    if (switched) { // Spring can requeue a message that arrives while it stops
      assertThat(calls.stream().distinct()).isEqualTo(numbers(600));
    }
  }

  @Test
  void shutdownUnderLoad_neitherRepeatsNorRejects() throws Exception {
    String other = client.newQueue("classic");
    client.send(queue, numbers(1_000).subList(0, 500));
    client.send(other, numbers(1_000).subList(500, 1_000));
    var service =
        service(true)
            .with(SIMPLE + "concurrency=3", SIMPLE + "default-requeue-rejected=false")
            .start(
                queue + "," + other,
                body -> {
                  Thread.sleep(5);
                  calls.add(body);
                });
    awaitCalls(30);
    service.close();
    eventually().until(() -> calls.size() + client.count(queue) + client.count(other) >= 1_000);

    calls.addAll(client.take(queue, 0));
    calls.addAll(client.take(other, 0));
    assertThat(calls).containsExactlyInAnyOrderElementsOf(numbers(1_000));
  }

  @Test
  void shutdown_interruptsAHangingCall_andDoesNotWaitForIt() throws Exception {
    var end = new CompletableFuture<Void>();
    client.send(queue, List.of("a"));
    var service =
        service(true)
            .with("floatvalve.close-timeout=1h")
            .customize(container -> container.setShutdownTimeout(100));
    service.context.registerBean(
        "lifecycleProcessor",
        DefaultLifecycleProcessor.class,
        bean -> bean.getPropertyValues().add("timeoutPerShutdownPhase", 3_600_000));
    service.start(
        queue,
        body -> {
          calls.add(body);
          end.join();
          calls.add("interrupted: " + Thread.interrupted());
        });
    awaitCalls(1);
    try {
      eventually().until(CompletableFuture.runAsync(service::close)::isDone);
    } finally {
      end.complete(null);
    }

    awaitCalls(2);
    assertThat(calls).containsExactly("a", "interrupted: true");
    assertThat(client.take(queue, 1)).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void killedProcess_leavesTheUnfinishedMessagesInOrder(boolean switched) throws Exception {
    client.send(queue, numbers(100));
    killDuring("40", switched, SIMPLE + "concurrency=1");
    eventually().until(() -> client.channel.consumerCount(queue) == 0);

    assertThat(client.take(queue, 60))
        .endsWith(numbers(100).subList(40, 100).toArray(String[]::new));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lostConnection_repeatsTheRunningCall_andLosesNothing(boolean switched) throws Exception {
    client.send(queue, numbers(100));
    try (var proxy = FaultProxy.to(broker.host(), broker.port());
        var service = new ListenerService(proxy.port(), switched)) {
      service.start(
          queue,
          body -> {
            if (body.equals("40") && !calls.contains(body)) {
              proxy.cut(FaultProxy.Cut.RESET);
            }
            calls.add(body);
          });

      eventually()
          .untilAsserted(
              () -> assertThat(calls).containsAll(numbers(100)).containsSubsequence("40", "40"));
      assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void queuesAndConcurrency_changeAtRuntime(boolean switched) throws Exception {
    String other = client.newQueue("classic");
    var together = new CountDownLatch(3);
    var service =
        service(switched)
            .with(SIMPLE + "prefetch=1")
            .customize(
                container -> {
                  container.setReceiveTimeout(20);
                  container.setShutdownTimeout(500);
                })
            .start(
                queue,
                body -> {
                  together.countDown();
                  together.await();
                  calls.add(body);
                });
    service.container().addQueueNames(other);
    service.container().removeQueueNames(queue);
    service.container().setConcurrentConsumers(3);
    eventually().until(() -> client.channel.consumerCount(queue) == 0);
    client.send(other, numbers(3));

    awaitCalls(3);
    assertThat(service.floatvalveConsumes(other)).isEqualTo(switched);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void queuesOfAListener_shareItsConcurrencyAndExecutor(boolean switched) throws Exception {
    String other = client.newQueue("classic");
    client.send(queue, numbers(30));
    client.send(other, numbers(30));
    var running = new AtomicInteger();
    service(switched)
        .customize(container -> container.setTaskExecutor(task -> new Thread(task, "own").start()))
        .start(
            queue + "," + other,
            body -> {
              calls.add(running.incrementAndGet() + " on " + Thread.currentThread().getName());
              Thread.sleep(5);
              running.decrementAndGet();
            });

    awaitCalls(60);
    assertThat(calls).containsOnly("1 on own");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void chosenPrefetch_appliesToEachConsumer(boolean switched) throws Exception {
    var end = new CountDownLatch(1);
    client.send(queue, numbers(100));
    service(switched)
        .with(SIMPLE + "prefetch=15", SIMPLE + "concurrency=2")
        .start(queue, body -> end.await());

    eventually().untilAsserted(() -> assertThat(client.count(queue)).isEqualTo(70));
    end.countDown();
  }

  @Test
  @Tag("long")
  void messageThatCrashesTheProcess_becomesADeadLetter() throws Exception {
    queue = client.newQueue("quorum");
    String dead = client.declare(queue + ".dead", Map.of());
    client.send(queue, List.of("crash", "last"));
    for (int starts = 1;
        killDuring("crash", true, property("dead-letter=" + dead)).equals("call crash");
        starts++) {
      assertThat(starts).isLessThan(12);
    }

    assertThat(client.take(dead, 1)).containsExactly("crash");
  }

  /** Runs a process until it gets this message or "last", and returns that call. */
  private String killDuring(String message, boolean switched, String setting) throws Exception {
    Process process =
        ChildJvm.of(ListenerService.class, "" + broker.port(), "" + switched, queue, message)
            .options("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-D" + setting)
            .builder()
            .redirectErrorStream(true)
            .start();
    try {
      return process
          .inputReader()
          .lines()
          .filter(line -> line.equals("call " + message) || line.equals("call last"))
          .findFirst()
          .orElseThrow();
    } finally {
      process.destroyForcibly().waitFor();
    }
  }
}
