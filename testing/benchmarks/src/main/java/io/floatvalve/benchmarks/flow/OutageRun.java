package io.floatvalve.benchmarks.flow;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.testkit.Readings;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.springframework.amqp.rabbit.config.RetryInterceptorBuilder;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** Runs an {@link OutageCase} on its own queue or topic, and returns a row of the table. */
final class OutageRun {
  /** The outcome of a run. A peer's is always acceptable. */
  record Outcome(String row, boolean acceptable) {}

  static final String HEADER =
      "| case | on | stored | refused calls | full speed after | capacity used (first 90 %)"
          + " | dead letters | retries | requeued | reconnects |\n"
          + "| --- ".repeat(10)
          + "|\n";

  private static final int MAX_SECONDS_UP = 40;
  private static final int CHECK_MILLIS = 100;

  /** More messages than the handlers finish between two checks. */
  private static final int REFILL = 300;

  private final OutageCase plan;
  private final String queue;
  private final Supplier<Messaging> connect;
  private final FailingService service;
  private int published;

  /** Publishes the backlog. */
  OutageRun(OutageCase plan, String queue, Supplier<Messaging> connect) throws Exception {
    this.plan = plan;
    this.queue = queue;
    this.connect = connect;
    service = new FailingService(plan);
    try (Messaging messaging = connect.get()) {
      messaging.declare(queue);
      publish(messaging.publisher(queue, Codec.text()).open(), plan.messages());
    }
  }

  private void publish(Publisher<String> publisher, int count) {
    publisher.publishAll(
        IntStream.range(published, published + count).mapToObj(Integer::toString).toList());
    published += count;
  }

  /**
   * The outcome is acceptable if all good messages are stored, and all bad ones are dead letters.
   */
  Outcome withFloatvalve(String broker) throws InterruptedException {
    List<Messaging> clients =
        IntStream.range(0, plan.clients()).mapToObj(i -> connect.get()).toList();
    try {
      for (Messaging each : clients) {
        each.consumer(queue, Codec.text())
            .subscription(Broker.SUBSCRIPTION)
            .concurrency(plan.concurrency())
            .retryDelays(Duration.ofSeconds(1))
            .deadLetter(queue + "-dead")
            .backOffOn(FailingService.Refusal.class)
            .start(this::handle);
      }
      long dead = awaitEnd(() -> sum(clients, "consumer.messages", "dead_lettered"));
      String columns =
          dead
              + " | "
              + sum(clients, "consumer.messages", "retried")
              + " | "
              + sum(clients, "consumer.messages", "requeued")
              + " | "
              + sum(clients, "consumer.reconnects");
      return new Outcome(
          row(broker, columns), waitingGoodMessages() == 0 && dead == plan.badMessages());
    } finally {
      clients.forEach(Messaging::close);
    }
  }

  private void handle(Delivery<String> delivery) {
    try {
      service.call(delivery.value());
    } catch (FailingService.Refusal e) {
      if (plan.fault() == OutageCase.Fault.QUOTA_WITH_RETRY_AFTER) {
        delivery.retryAfter(FailingService.RETRY_AFTER);
      }
      throw e;
    }
  }

  /** Makes five attempts a second apart, as Floatvalve does here. */
  Outcome withSpring(String uri) throws InterruptedException {
    AtomicInteger givenUp = new AtomicInteger();
    var connections = new CachingConnectionFactory(URI.create(uri));
    var container = new SimpleMessageListenerContainer(connections);
    container.setQueueNames(queue);
    container.setConcurrentConsumers(plan.concurrency() * plan.clients());
    container.setAdviceChain(
        RetryInterceptorBuilder.stateless()
            .maxRetries(4)
            .backOffOptions(1_000, 1, 1_000)
            .recoverer((message, cause) -> givenUp.incrementAndGet())
            .build());
    container.setMessageListener(
        message -> service.call(new String(message.getBody(), StandardCharsets.UTF_8)));
    container.setForceStop(true);
    container.afterPropertiesSet();
    container.start();
    try {
      long dead = awaitEnd(givenUp::get);
      return new Outcome(row("spring-rabbit", dead + " | – | – | –"), true);
    } finally {
      container.stop();
      connections.destroy();
    }
  }

  /** Returns the number of dead letters. */
  private long awaitEnd(LongSupplier dead) throws InterruptedException {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(plan.downSeconds() + MAX_SECONDS_UP);
    if (plan.badMessages() > 0) {
      publishWhile(() -> dead.getAsLong() < plan.badMessages() && System.nanoTime() - end < 0);
    }
    while (service.stored() + dead.getAsLong() < published && System.nanoTime() - end < 0) {
      Thread.sleep(CHECK_MILLIS);
    }
    return dead.getAsLong();
  }

  /** Keeps the handlers busy, because only the success of others shows that a message is bad. */
  private void publishWhile(BooleanSupplier needed) throws InterruptedException {
    try (Messaging messaging = connect.get()) {
      Publisher<String> publisher = messaging.publisher(queue, Codec.text()).open();
      while (needed.getAsBoolean()) {
        if (waitingGoodMessages() < REFILL) {
          publish(publisher, REFILL);
        }
        Thread.sleep(CHECK_MILLIS);
      }
    }
  }

  private long waitingGoodMessages() {
    return published - plan.badMessages() - service.stored();
  }

  private String row(String client, String columns) {
    return String.format(
        Locale.ROOT,
        "| `%s` | %s | %d of %d | %s | %s |",
        plan.name(),
        client,
        service.stored(),
        published - plan.badMessages(),
        service.columns(),
        columns);
  }

  private static long sum(List<Messaging> clients, String metric, String... tags) {
    return clients.stream().mapToLong(each -> Readings.count(each, metric, tags)).sum();
  }
}
