package io.floatvalve.simulation;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Many callers fill several publishers in a tiny heap, and then several threads close them.
 *
 * <p>Each message must have an outcome when {@code messaging.close} returns, and the memory budget
 * must be back at zero.
 */
final class RandomStopping extends RandomSetUp {
  private final List<Publisher<byte[]>> publishers = new ArrayList<>();
  private final List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
  private Instance instance;
  private long maxBudgeted;

  RandomStopping(long seed) {
    super(seed);
  }

  @Override
  void play() throws InterruptedException {
    int heap = note("heap in MiB", oneOf(2, 8));
    instance = broker.style(note("style", oneOf(Style.values()))).heapOfInstances(heap).connect();
    instance.network.setSpeed(note("link", oneOf(1e5, 1e6, 1e8)));
    boolean allBlock = true;
    for (int i = note("publishers", oneOf(1, 2, 5)); i > 0; i--) {
      boolean blocks = !draw("never blocks", 4);
      allBlock &= blocks;
      publishers.add(instance.publisher("q").blockIfQueueFull(blocks).open());
    }
    int size = note("size", oneOf(20_000, 100_000));
    maxBudgeted = ((long) heap << 20) / 8 * (allBlock ? 2 : 3) + 2L * publishers.size() * size;
    List<Thread> threads = new ArrayList<>();
    for (int i = note("callers", oneOf(1, 4, 24)); i > 0; i--) {
      threads.add(Time.inBackground(() -> publishSome(Message.of(new byte[size]))));
    }
    Time.sleep(random.nextDouble() / 10);
    if (draw("fault", 2)) {
      causeAFault(oneOf(0.5, 3.0, 100.0));
    }
    for (int i = oneOf(0, 1, 3); i > 0; i--) {
      threads.add(Time.inBackground(oneOf(this::closePublisher, this::closeMessaging)));
    }
    closeMessaging();
    for (Thread each : threads) {
      each.join();
    }
    int stored = broker.messages("q").size();
    require(stored >= count(Kind.CONFIRMED), "each confirmed message is stored");
  }

  private void causeAFault(double seconds) {
    if (random.nextBoolean()) {
      instance.network.stall(happens("stall", seconds));
    } else {
      instance.network.cut(happens("cut", seconds));
    }
  }

  private Publisher<byte[]> anyPublisher() {
    return publishers.get(random.nextInt(publishers.size()));
  }

  private void publishSome(Message message) {
    for (int i = 0; i < 6; i++) {
      futures.add(anyPublisher().publishAsync(message));
      require(instance.budgetedBytes() <= maxBudgeted, "the publishers keep to their budget");
    }
  }

  private void closePublisher() {
    Time.sleep(oneOf(0.0, 0.02, 0.3) * random.nextDouble());
    happens("a publisher closes");
    anyPublisher().close();
  }

  private void closeMessaging() {
    Time.sleep(oneOf(0.0, 0.02, 1.0) * random.nextDouble());
    closeInTime(instance, oneOf(0.0, 0.1, 1.0, 5.0));
    require(
        List.copyOf(futures).stream().allMatch(CompletableFuture::isDone),
        "each message has an outcome when close() returns");
    require(instance.budgetedBytes() == 0, "the budget returns to zero");
  }

  private long count(Kind kind) {
    return futures.stream().filter(each -> each.isDone() && each.join().kind() == kind).count();
  }
}
