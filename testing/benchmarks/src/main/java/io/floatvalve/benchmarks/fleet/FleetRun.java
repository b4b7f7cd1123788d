package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.Threads;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.benchmarks.library.Library;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Runs a case once with one setting, on a queue of its own. */
final class FleetRun implements Closeable {
  /** The number of all messages that are not measured. */
  private static final int WARM_UP = -1;

  private static final AtomicInteger QUEUES = new AtomicInteger();
  private static final int CHECK_MILLIS = 50;
  private static final int SILENCE_SECONDS = 30;

  final Setting setting;
  final String queueName = "fleet-" + QUEUES.incrementAndGet();

  private final FleetCase plan;
  private final Broker broker;
  private final Tally tally;
  private final RunClock clock = new RunClock();
  private final List<Member> members = new ArrayList<>();
  private final AtomicInteger warmUpsWaiting = new AtomicInteger();
  private Broker.@Nullable Queue queue;

  FleetRun(FleetCase plan, Setting setting, Broker broker) {
    this.plan = plan;
    this.setting = setting;
    this.broker = broker;
    this.tally = new Tally(plan);
  }

  /**
   * Creates the queue and the clients. Then publishes the backlog, or starts the idle consumers.
   */
  void prepare() throws Exception {
    queue = broker.createQueue(queueName, QueueSettings.DEFAULT);
    for (int i = 0; i < FleetCase.INSTANCES && !plan.needsProcesses(); i++) {
      int instance = i;
      members.add(new Member(plan, i, setting, broker, queueName, all -> handle(instance, all)));
    }
    if (plan.isBacklog()) {
      publish();
    } else {
      Threads.forEach(members, Member::startUnlessItJoins);
    }
  }

  /** The time of a backlog begins with the first call for a measured message. */
  Result measure() throws Exception {
    if (plan.isBacklog()) {
      Threads.forEach(members, Member::startUnlessItJoins);
      clock.awaitStart();
    } else {
      clock.start();
    }
    CompletableFuture<Void> steps =
        Threads.start(() -> Threads.forEach(members, each -> each.play(clock)));
    if (!plan.isBacklog()) {
      publish();
    }
    while (tally.missing() > 0 && clock.now() < plan.limitSeconds) {
      Thread.sleep(CHECK_MILLIS);
    }
    Result result = tally.result(clock.now());
    clock.stop();
    steps.join();
    return result;
  }

  boolean isBusy() {
    return clock.now() < plan.busySeconds;
  }

  private void publish() throws Exception {
    Broker.Queue target = Objects.requireNonNull(queue);
    for (int message = 0; message < plan.messages; message++) {
      clock.sleepUntil(plan.plannedSecond(message));
      target.publish(null, Tally.payload(message));
    }
    target.awaitConfirms();
  }

  /** Publishes a message that is not measured. */
  void publishForWarmUp() throws Exception {
    warmUpsWaiting.incrementAndGet();
    Objects.requireNonNull(queue).publish(null, Tally.payload(WARM_UP));
  }

  int warmUpsWaiting() {
    return warmUpsWaiting.get();
  }

  private void handle(int instance, List<Integer> numbers) {
    int first = numbers.get(0);
    if (first >= plan.unmeasured) {
      clock.start();
    }
    if (plan.refuses(instance, clock.now())) {
      throw new FleetCase.Outage();
    }
    if (plan.failsOnce && tally.attempt(first)) {
      throw new IllegalStateException("The first attempt fails");
    }
    clock.sleep(plan.work.millis(first, instance, clock.now()) / 1e3);
    numbers.forEach(this::handled);
  }

  void handled(int message) {
    if (message == WARM_UP) {
      warmUpsWaiting.decrementAndGet();
    } else {
      tally.handled(message, clock.now());
    }
  }

  /** Ends the instances, reads what they left, and returns how many messages are lost. */
  int countMissing() throws Exception {
    closeMembers();
    if (tally.missing() > 0) {
      try (Library reader = Setting.PREFETCH_1000.connect(broker.address(), 1)) {
        reader.startConsumer(queueName, all -> handled(all.get(0)));
        awaitTheRest();
      }
    }
    return tally.missing();
  }

  private void awaitTheRest() throws InterruptedException {
    double lastProgress = clock.now();
    while (tally.missing() > 0 && clock.now() - lastProgress < SILENCE_SECONDS) {
      int before = tally.missing();
      Thread.sleep(CHECK_MILLIS);
      if (tally.missing() < before) {
        lastProgress = clock.now();
      }
    }
  }

  private void closeMembers() {
    List<Member> open = List.copyOf(members);
    members.clear();
    Threads.forEach(open, Member::close);
  }

  @Override
  public void close() throws IOException {
    clock.stop();
    closeMembers();
    if (queue != null) {
      queue.close();
    }
  }
}
