package services;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Sends 300 orders a second to {@link plain.OrdersApplication}, whose Tomcat has 200 threads, while
 * its broker fails. As real users do, the clients keep coming whether or not the service answers.
 */
@Tag("long")
final class WebOutageTest {
  private static final int OUTAGE_SECONDS = Integer.getInteger("floatvalve.seconds", 10);

  private record Answer(String id, int status, long millis) {}

  private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor();
  private final ExecutorService clients = Executors.newCachedThreadPool();
  private final Queue<Answer> answers = new ConcurrentLinkedQueue<>();
  private final AtomicInteger sent = new AtomicInteger();
  private final AtomicInteger acceptedInARow = new AtomicInteger();

  @Test
  @NeedsRabbit(ownProcess = true)
  void rabbitMq() throws Exception {
    try (var broker = RabbitNode.start();
        var proxy = FaultProxy.to(broker.host(), broker.port());
        var service = start("amqp://127.0.0.1:" + proxy.port())) {
      assertSurvives(service, "RabbitMQ restarts", broker::stop, broker::restart);
      assertSurvives(
          service,
          "RabbitMQ has an alarm",
          () -> broker.setMemoryAlarm(true),
          () -> broker.setMemoryAlarm(false));
      assertSurvives(service, "RabbitMQ is silent", proxy::stall, proxy::unstall);
      assertAcceptedOrdersArrive(service);
    }
  }

  @Test
  @NeedsPulsar(ownProcess = true)
  void pulsar() throws Exception {
    try (var broker = PulsarNode.start();
        var service = start(broker.serviceUrl())) {
      assertSurvives(service, "Pulsar restarts", broker::stop, broker::restart);
      assertSurvives(service, "Pulsar is silent", broker::pause, broker::resume);
      assertAcceptedOrdersArrive(service);
    }
  }

  private Service start(String uri) throws Exception {
    Service service =
        Service.start(
            List.of(
                "-cp",
                Service.classPathWithout(Service.SPRING_RABBIT_JARS),
                "plain.OrdersApplication",
                "--floatvalve.uri=" + uri,
                "--floatvalve.consumers.orders.subscription=store",
                "--spring.datasource.url=jdbc:h2:mem:orders"),
            Path.of("target", "web-outage.log"));
    eventually().until(() -> service.order("first") == 202);
    var unused =
        clock.scheduleAtFixedRate(
            () -> clients.execute(() -> order(service)), 0, 1_000_000 / 300, MICROSECONDS);
    awaitAccepted(1_500);
    // A cold service falls behind, and an outage would then also hold up its backlog of requests.
    eventually().atMost(Duration.ofMinutes(2)).until(() -> probeMillis(service) < 100);
    return service;
  }

  private void order(Service service) {
    String id = Integer.toString(sent.incrementAndGet());
    long start = System.nanoTime();
    int status = service.order(id);
    answers.add(new Answer(id, status, millisSince(start)));
    acceptedInARow.updateAndGet(count -> status == 202 ? count + 1 : 0);
  }

  private void awaitAccepted(int inARow) {
    acceptedInARow.set(0);
    eventually().atMost(Duration.ofMinutes(2)).until(() -> acceptedInARow.get() >= inARow);
  }

  private void assertSurvives(Service service, String fault, Runnable begin, Runnable end)
      throws Exception {
    int before = answers.size();
    var recovery =
        clients.submit(
            () -> {
              begin.run();
              SECONDS.sleep(OUTAGE_SECONDS);
              end.run();
              long ended = System.nanoTime();
              awaitAccepted(1);
              long millis = millisSince(ended);
              awaitAccepted(600);
              return millis;
            });
    long slowestProbe = 0;
    while (!recovery.isDone()) {
      slowestProbe = Math.max(slowestProbe, probeMillis(service));
      Thread.sleep(100);
    }
    long[] rejected =
        answers.stream()
            .skip(before)
            .filter(each -> each.status() == 503)
            .mapToLong(Answer::millis)
            .sorted()
            .toArray();

    assertThat(rejected).isNotEmpty();
    System.out.printf(
        "Result: %s: slowest liveness probe %d ms, %d times 503 (median %d ms), resumed after %d ms%n",
        fault, slowestProbe, rejected.length, rejected[rejected.length / 2], recovery.get());
    assertThat(slowestProbe).isLessThan(3_000);
  }

  private static long probeMillis(Service service) throws Exception {
    long start = System.nanoTime();
    assertThat(service.get("/actuator/health/liveness")).startsWith("200 ");
    return millisSince(start);
  }

  private void assertAcceptedOrdersArrive(Service service) throws Exception {
    stopClients();
    assertThat(clients.awaitTermination(60, SECONDS)).isTrue();
    assertThat(answers.stream().map(Answer::status).distinct()).containsOnly(202, 503);
    List<Answer> accepted = answers.stream().filter(each -> each.status() == 202).toList();
    for (Answer each : accepted) {
      String path = "/orders/" + each.id();
      if (!service.get(path).startsWith("200 ")) {
        eventually().untilAsserted(() -> assertThat(service.get(path)).as(path).startsWith("200 "));
      }
    }
    System.out.printf(
        "Result: all %d accepted orders of %d are stored%n", accepted.size(), sent.get());
  }

  @AfterEach
  void stopClients() {
    clock.shutdownNow();
    clients.shutdown();
  }

  private static long millisSince(long start) {
    return NANOSECONDS.toMillis(System.nanoTime() - start);
  }
}
