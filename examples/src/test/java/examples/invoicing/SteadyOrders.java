package examples.invoicing;

import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import java.time.Instant;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** Publishes orders by the clock, however slow the consumer is. Two of them are invalid. */
final class SteadyOrders implements AutoCloseable {
  static final int PER_SECOND = 50;
  static final Set<Long> INVALID = Set.of(20L, 30L);

  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final Queue<CompletableFuture<PublishOutcome>> outcomes = new ConcurrentLinkedQueue<>();
  private final Publisher<Order> publisher;
  private long lastId;

  SteadyOrders(Messaging messaging) {
    publisher = messaging.publisher("invoicing", JsonCodec.of(Order.class)).open();
    var unused =
        timer.scheduleAtFixedRate(this::publish, 0, 1_000 / PER_SECOND, TimeUnit.MILLISECONDS);
  }

  private void publish() {
    long id = ++lastId;
    outcomes.add(
        publisher.publishAsync(new Order(id, INVALID.contains(id) ? -1 : 100 + id, Instant.now())));
  }

  /** Stops publishing, and returns how many orders the broker has confirmed. */
  long finish() throws InterruptedException {
    timer.shutdown();
    timer.awaitTermination(1, TimeUnit.MINUTES);
    return outcomes.stream()
        .filter(each -> each.join() instanceof PublishOutcome.Confirmed)
        .count();
  }

  @Override
  public void close() {
    timer.shutdownNow();
  }
}
