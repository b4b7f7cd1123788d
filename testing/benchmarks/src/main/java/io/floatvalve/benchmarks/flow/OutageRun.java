package io.floatvalve.benchmarks.flow;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.testkit.Readings;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.springframework.amqp.rabbit.config.RetryInterceptorBuilder;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** Runs an {@link OutageCase} on its own queue or topic, and prints a row. */
final class OutageRun {
  private static final int MAX_SECONDS_UP = 40;

  private final OutageCase plan;
  private final String queue;
  private final Supplier<Messaging> connect;
  private final FailingService service;

  /** Publishes the backlog. */
  OutageRun(OutageCase plan, String queue, Supplier<Messaging> connect) throws Exception {
    this.plan = plan;
    this.queue = queue;
    this.connect = connect;
    service = new FailingService(plan);
    try (Messaging messaging = connect.get()) {
      messaging.declare(queue);
      messaging
          .publisher(queue, Codec.text())
          .open()
          .publishAll(IntStream.range(0, plan.messages()).mapToObj(Integer::toString).toList());
    }
  }

  /** Returns whether all good messages were stored, and all bad ones are dead letters. */
  boolean withFloatvalve(String broker) throws InterruptedException {
    List<Messaging> clients =
        IntStream.range(0, plan.clients()).mapToObj(i -> connect.get()).toList();
    try {
      for (Messaging each : clients) {
        each.consumer(queue, Codec.text())
            .subscription(Backlog.SUBSCRIPTION)
            .concurrency(plan.concurrency())
            .retryDelays(Duration.ofSeconds(1))
            .deadLetter(queue + "-dead")
            .backOffOn(FailingService.Refusal.class)
            .start(delivery -> service.call(delivery.value()));
      }
      long dead = awaitEnd(() -> sum(clients, "consumer.messages", "dead_lettered"));
      print(
          broker,
          dead
              + " | "
              + sum(clients, "consumer.messages", "retried")
              + " | "
              + sum(clients, "consumer.reconnects"));
      return service.stored() == plan.goodMessages() && service.stored() + dead == plan.messages();
    } finally {
      clients.forEach(Messaging::close);
    }
  }

  /** Makes five attempts a second apart, as Floatvalve does here. */
  void withSpring(String uri) throws InterruptedException {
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
      print("spring-rabbit", dead + " | – | –");
    } finally {
      container.stop();
      connections.destroy();
    }
  }

  private long awaitEnd(LongSupplier dead) throws InterruptedException {
    for (int second = 0;
        second < plan.downSeconds() + MAX_SECONDS_UP
            && service.stored() + dead.getAsLong() < plan.messages();
        second++) {
      Thread.sleep(1_000);
    }
    return dead.getAsLong();
  }

  private void print(String client, String columns) {
    System.out.printf("| %s | %s | %s | %s |%n", plan.name(), client, service.columns(), columns);
  }

  private static long sum(List<Messaging> clients, String metric, String... tags) {
    return clients.stream().mapToLong(each -> Readings.count(each, metric, tags)).sum();
  }
}
