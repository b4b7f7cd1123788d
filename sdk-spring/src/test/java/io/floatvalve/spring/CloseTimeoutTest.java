package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** A context closes while messages are unconfirmed, or after other beans have taken their time. */
@NeedsRabbit
final class CloseTimeoutTest {
  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class));

  @Test
  void eachMessageHasAnOutcome_evenIfAJobIsClosingItsPublisher(RabbitNode node) throws Exception {
    try (var proxy = node.openProxy()) {
      runner
          .withPropertyValues(
              "floatvalve.uri=amqp://127.0.0.1:" + proxy.port(), "floatvalve.close-timeout=1s")
          .run(
              context -> {
                String queue = "orders-" + UUID.randomUUID();
                Messaging messaging = context.getBean(Messaging.class);
                messaging.declare(queue);
                var publisher = messaging.publisher(queue).open();
                proxy.stall();
                List<CompletableFuture<PublishOutcome>> futures =
                    Stream.generate(() -> publisher.publishAsync(new byte[1])).limit(500).toList();
                Thread job = new Thread(publisher::close);
                job.start();
                eventually().until(() -> publisher.publishAsync(new byte[1]).isDone());

                context.close();

                assertThat(futures).allMatch(CompletableFuture::isDone);
                job.join();
              });
    }
  }

  @Test
  void timeBetweenTheStopAndTheClose_countsTowardsTheTimeout(RabbitNode node) {
    List<Duration> timeouts = new ArrayList<>();
    runner
        .withBean(Messaging.class, () -> recording(RabbitMessaging.create(node.uri()), timeouts))
        .run(
            context -> {
              context.stop();
              Thread.sleep(500); // as a web server that finishes its requests
            });

    assertThat(timeouts.get(0)).isBetween(Duration.ofSeconds(3), Duration.ofMillis(24_500));
  }

  @Test
  void otherBeans_doNotShortenAChosenTimeout(RabbitNode node) {
    List<Duration> timeouts = new ArrayList<>();
    long[] stopNanos = {0};
    runner
        .withPropertyValues("floatvalve.close-timeout=10s")
        .withBean(Messaging.class, () -> recording(RabbitMessaging.create(node.uri()), timeouts))
        .run(
            context -> {
              long start = System.nanoTime();
              context.stop();
              stopNanos[0] = System.nanoTime() - start;
              Thread.sleep(500);
            });

    assertThat(timeouts.get(0))
        .isGreaterThanOrEqualTo(Duration.ofSeconds(10).minusNanos(stopNanos[0]));
  }

  private static Messaging recording(Messaging real, List<Duration> timeouts) {
    return (Messaging)
        Proxy.newProxyInstance(
            Messaging.class.getClassLoader(),
            new Class<?>[] {Messaging.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("close") && arguments != null) {
                timeouts.add((Duration) arguments[0]);
              }
              return method.invoke(real, arguments);
            });
  }

  @Test
  void callbacksOfUnconfirmedMessages_runBeforeTheDatabaseCloses(RabbitNode node) throws Exception {
    List<String> steps = new CopyOnWriteArrayList<>();
    try (var proxy = node.openProxy()) {
      runner
          .withPropertyValues("floatvalve.close-timeout=1s")
          .withBean(
              Messaging.class, () -> RabbitMessaging.create("amqp://127.0.0.1:" + proxy.port()))
          .withBean(DataSource.class, () -> databaseThatRecordsItsClose(steps))
          .run(
              context -> {
                String queue = "orders-" + UUID.randomUUID();
                Messaging messaging = context.getBean(Messaging.class);
                messaging.declare(queue);
                var publisher = messaging.publisher(queue).open();
                proxy.stall();
                var unused = publisher.publishAsync(new byte[1]).thenRun(() -> steps.add("save"));
              });
    }

    assertThat(steps).containsExactly("save", "close");
  }

  private static DataSource databaseThatRecordsItsClose(List<String> steps) {
    Object identity = new Object();
    return (DataSource)
        Proxy.newProxyInstance(
            Messaging.class.getClassLoader(),
            new Class<?>[] {DataSource.class, AutoCloseable.class},
            (proxy, method, arguments) ->
                method.getName().equals("close")
                    ? steps.add("close")
                    : method.invoke(identity, arguments));
  }

  @Test
  void property_alsoLimitsTheCloseOfASingleConsumer(RabbitNode node) {
    CountDownLatch started = new CountDownLatch(1);
    CountDownLatch mayReturn = new CountDownLatch(1);
    runner
        .withPropertyValues("floatvalve.uri=" + node.uri(), "floatvalve.close-timeout=200ms")
        .run(
            context -> {
              String queue = "orders-" + UUID.randomUUID();
              Messaging messaging = context.getBean(Messaging.class);
              messaging.declare(queue);
              messaging.publisher(queue).open().publish(new byte[1]);
              var consumer =
                  messaging
                      .consumer(queue)
                      .start(
                          delivery -> {
                            started.countDown();
                            mayReturn.await();
                          });
              started.await();
              try {
                assertThat(CompletableFuture.runAsync(consumer::close))
                    .succeedsWithin(Duration.ofSeconds(20));
              } finally {
                mayReturn.countDown();
              }
            });
  }
}
