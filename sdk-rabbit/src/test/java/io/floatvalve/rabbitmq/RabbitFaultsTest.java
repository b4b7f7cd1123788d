package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Publishes continuously while a queue is deleted, the broker runs out of memory, or the publishing
 * process is suspended.
 */
@NeedsRabbit(ownProcess = true)
@Timeout(180)
class RabbitFaultsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final RabbitNode node;
  private final PlainClient broker;
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final RabbitMessaging messaging;
  private long seenBlocked;
  private String queue;
  private final List<Load> loads = new ArrayList<>();

  RabbitFaultsTest(RabbitNode node) {
    this.node = node;
    broker = new PlainClient(node);
    messaging = watch(RabbitMessaging.builder().uri(node.uri()).onEvent(events::add).build());
  }

  @BeforeEach
  void createQueue() throws Exception {
    queue = ConsumerFixture.newName("faults");
    broker.withChannel(channel -> channel.queueDeclare(queue, true, false, false, null));
  }

  @AfterEach
  void stopLoadAndDisconnect() throws Exception {
    for (Load load : loads) {
      load.stop();
    }
    messaging.close();
  }

  private Load load(Publisher<byte[]> publisher) {
    Load load = new Load(publisher);
    loads.add(load);
    return load;
  }

  /** A thread that publishes until it is stopped, and records the outcomes. */
  private static final class Load {
    final Map<String, CompletableFuture<PublishOutcome>> futures = new HashMap<>();
    final Queue<PublishOutcome> outcomes = new ConcurrentLinkedQueue<>();
    private final Thread thread;
    private volatile boolean stopped;

    Load(Publisher<byte[]> publisher) {
      thread =
          new Thread(
              () -> {
                for (int i = 0; !stopped; i++) {
                  String text = "m-" + i;
                  var future =
                      publisher.publishAsync(Message.of(text.getBytes(StandardCharsets.UTF_8)));
                  futures.put(text, future);
                  var unused = future.thenAccept(outcomes::add);
                  LockSupport.parkNanos(500_000);
                }
              });
      thread.start();
    }

    long count(Kind kind) {
      return outcomes.stream().filter(outcome -> outcome.kind() == kind).count();
    }

    void awaitMoreOutcomes(Kind kind, int count) {
      long before = count(kind);
      eventually().until(() -> count(kind) >= before + count);
    }

    void stop() throws InterruptedException {
      stopped = true;
      thread.join(TIMEOUT.toMillis());
      assertThat(thread.isAlive()).as("whether publish() still blocks its caller").isFalse();
    }

    void assertOutcomesMatch(List<String> storedInOrder) {
      Set<String> stored = new HashSet<>(storedInOrder);
      assertThat(storedInOrder).hasSameSizeAs(stored);
      for (var each : futures.entrySet()) {
        Kind kind = each.getValue().join().kind();
        boolean isStored = stored.contains(each.getKey());
        assertThat(kind == Kind.CONFIRMED ? isStored : kind == Kind.UNKNOWN || !isStored)
            .as("message %s is %s and %s", each.getKey(), kind, isStored ? "stored" : "not stored")
            .isTrue();
      }
    }
  }

  @Test
  void thousandsOfUnroutableMessagesAmongOthers_areEachReturned() throws Exception {
    Publisher<String> publisher =
        messaging.exchangePublisher("amq.direct", queue, Codec.text()).open();
    broker.withChannel(channel -> channel.queueBind(queue, "amq.direct", queue));
    List<CompletableFuture<PublishOutcome>> outcomes = new ArrayList<>();
    for (int i = 0; i < 3_000; i++) {
      String key = i % 3 == 0 ? queue : queue + "-unbound";
      outcomes.add(publisher.publishAsync("m-" + i, message -> message.routingKey(key)));
    }

    for (int i = 0; i < outcomes.size(); i++) {
      assertThat(outcomes.get(i).join().kind())
          .as("message %d", i)
          .isEqualTo(i % 3 == 0 ? Kind.CONFIRMED : Kind.RETURNED);
    }
    assertThat(broker.stored(queue)).hasSize(1_000);
  }

  @Test
  void messagesToADeletedQueue_areReturned() throws Exception {
    Publisher<byte[]> publisher = messaging.publisher(queue).timeout(Duration.ofSeconds(5)).open();
    Load load = load(publisher);
    load.awaitMoreOutcomes(Kind.CONFIRMED, 300);

    broker.withChannel(channel -> channel.queueDelete(queue));
    load.awaitMoreOutcomes(Kind.RETURNED, 300);
    broker.withChannel(channel -> channel.queueDeclare(queue, true, false, false, null));
    load.awaitMoreOutcomes(Kind.CONFIRMED, 300);
    load.stop();

    assertThat(publisher.flush(TIMEOUT)).isTrue();
    assertThat(load.outcomes)
        .filteredOn(outcome -> outcome instanceof Returned)
        .allMatch(outcome -> ((Returned) outcome).detail().startsWith("312"));
    assertThat(load.count(Kind.NOT_SENT)).isZero();
    assertThat(count(messaging, "publisher.reconnects")).as("lost channels").isZero();
    List<String> stored = broker.stored(queue);
    assertThat(stored).doesNotHaveDuplicates();
    int last = load.futures.size() - 1;
    assertThat(stored).contains("m-" + last); // earlier messages were deleted with the queue
  }

  @Test
  @DisruptsBroker
  void failFast_rejectsMessagesOnlyDuringAMemoryAlarm() throws Exception {
    Publisher<byte[]> publisher =
        messaging.publisher(queue).timeout(Duration.ofSeconds(1)).failFast(true).open();
    Load load = load(publisher);

    node.setMemoryAlarm(true);
    try {
      eventually()
          .until(() -> load.outcomes.stream().anyMatch(RabbitFaultsTest::failedFastInAnAlarm));
    } finally {
      node.setMemoryAlarm(false);
    }
    load.awaitMoreOutcomes(Kind.CONFIRMED, 300);
    load.stop();

    assertThat(publisher.flush(TIMEOUT)).isTrue();
    load.assertOutcomesMatch(broker.stored(queue));
  }

  private static boolean failedFastInAnAlarm(PublishOutcome outcome) {
    return outcome instanceof PublishOutcome.NotSent rejected
        && rejected.reason() == PublishOutcome.Reason.CONNECTION_BLOCKED
        && rejected.detail().contains("failFast");
  }

  @Test
  @DisruptsBroker
  void publishing_continuesAfterAMemoryAlarm() throws Exception {
    Publisher<byte[]> publisher = messaging.publisher(queue).timeout(Duration.ofSeconds(3)).open();
    Load load = load(publisher);
    load.awaitMoreOutcomes(Kind.CONFIRMED, 300);

    node.setMemoryAlarm(true);
    try {
      eventually().until(() -> blockedAt() != 0);
      eventually().until(() -> System.nanoTime() - blockedAt() > TimeUnit.SECONDS.toNanos(10));
    } finally {
      node.setMemoryAlarm(false);
    }
    eventually()
        .until(() -> events.stream().anyMatch(e -> e.type() == Event.Type.CONNECTION_UNBLOCKED));
    load.awaitMoreOutcomes(Kind.CONFIRMED, 300);
    load.stop();

    assertThat(publisher.flush(TIMEOUT)).isTrue();
    assertThat(load.outcomes)
        .anyMatch(
            outcome ->
                outcome instanceof PublishOutcome.NotSent refused
                    && refused.reason() == PublishOutcome.Reason.CONNECTION_BLOCKED);
    assertThat(count(messaging, "publisher.reconnects")).as("lost connections").isZero();
    load.assertOutcomesMatch(broker.stored(queue));
  }

  /**
   * Returns the {@link System#nanoTime} at which a blocked connection was first reported, or 0 if
   * none was reported.
   */
  private long blockedAt() {
    if (seenBlocked == 0
        && events.stream().anyMatch(e -> e.type() == Event.Type.CONNECTION_BLOCKED)) {
      seenBlocked = System.nanoTime();
    }
    return seenBlocked;
  }

  @Test
  @DisruptsBroker
  void close_waitsForAllConfirms() throws Exception {
    int count = 1_000; // as many as the send queue takes
    Publisher<byte[]> publisher = messaging.publisher(queue).timeout(TIMEOUT).open();
    List<String> texts = new ArrayList<>();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    Thread closing = new Thread(publisher::close);
    node.pause();
    try {
      for (int i = 0; i < count; i++) {
        texts.add("m-" + i);
        futures.add(
            publisher.publishAsync(Message.of(texts.get(i).getBytes(StandardCharsets.UTF_8))));
      }
      eventually().until(() -> count(messaging, "publisher.in.flight") > 0);
      closing.start();
      eventually().until(() -> closing.getState() == Thread.State.TIMED_WAITING);
      assertThat(futures).noneMatch(CompletableFuture::isDone);
    } finally {
      node.resume();
    }
    closing.join();

    assertThat(futures).allMatch(CompletableFuture::isDone);
    assertThat(futures).allMatch(outcome -> outcome.join().kind() == Kind.CONFIRMED);
    assertThat(broker.stored(queue)).isEqualTo(texts);
  }

  @Test
  void suspendedProcess_reportsCorrectOutcomesAfterwards() throws Exception {
    Process client = ChildJvm.of(PublishingClient.class, node.uri(), queue).start();
    try (BufferedReader output = client.inputReader(StandardCharsets.UTF_8);
        OutputStream in = client.getOutputStream()) {
      List<String> lines = new ArrayList<>();
      readUntil(output, lines, "confirmed 1000");

      ChildProcesses.suspend(client.pid());
      long suspended = System.nanoTime();
      eventually().until(() -> System.nanoTime() - suspended > TimeUnit.SECONDS.toNanos(5));
      ChildProcesses.signal("CONT", client.pid());

      readUntil(output, lines, "confirmed 3000");
      in.write('\n');
      in.flush();
      for (String line = output.readLine(); line != null; line = output.readLine()) {
        lines.add(line);
      }
      assertThat(client.waitFor(30, TimeUnit.SECONDS)).isTrue();
      assertThat(lines).contains("flushed true");
      assertOutcomesMatchTheQueue(lines);
    } finally {
      client.destroyForcibly();
    }
  }

  private void assertOutcomesMatchTheQueue(List<String> lines) throws Exception {
    List<String> storedInOrder = broker.stored(queue);
    Set<String> stored = new HashSet<>(storedInOrder);
    List<String> reported = new ArrayList<>();
    for (String line : lines) {
      String[] parts = line.split(" ", 3);
      if (parts.length != 3) {
        continue;
      }
      reported.add(parts[2]);
      assertThat(Long.parseLong(parts[1])).as(line).isLessThan(5_000 + 6_000 + 20_000);
      switch (Kind.valueOf(parts[0])) {
        case CONFIRMED -> assertThat(stored).contains(parts[2]);
        case NOT_SENT -> assertThat(stored).doesNotContain(parts[2]);
        case UNKNOWN -> {}
        default -> throw new AssertionError(line);
      }
    }
    assertThat(reported).doesNotHaveDuplicates().containsAll(stored);
    assertThat(storedInOrder).hasSameSizeAs(stored);
  }

  private static void readUntil(BufferedReader output, List<String> lines, String last)
      throws IOException {
    String line = output.readLine();
    while (line != null && !line.equals(last)) {
      lines.add(line);
      line = output.readLine();
    }
    assertThat(line)
        .as(
            "last lines of the output: %s",
            lines.subList(Math.max(0, lines.size() - 5), lines.size()))
        .isNotNull();
  }
}
