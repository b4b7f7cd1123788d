package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import com.zaxxer.hikari.HikariDataSource;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import io.floatvalve.testkit.RabbitNode;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.amqp.ImmediateRequeueAmqpException;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.util.function.SingletonSupplier;

/**
 * Measures a listener on Spring's consumers and on Floatvalve's. See {@code
 * testing/spring/figures}.
 */
record SwitchFigures(RabbitNode broker, PlainClient client, int prefetch) {
  private static final int ROUNDS = 5;
  private static final int DEFAULT_PREFETCH = 250;

  enum Setup {
    SPRING,
    /** With a prefetch of 1, and an advice that waits out outages. */
    TUNED_SPRING,
    SWITCHED,
    /** Shows how much the rates differ by chance. */
    SPRING_AGAIN
  }

  enum Sends {
    NOTHING,
    REPLIES,
    FORWARDS
  }

  public static void main(String[] names) throws Exception {
    try (var broker = RabbitNode.start();
        var client = new PlainClient(broker)) {
      var figures = new SwitchFigures(broker, client, DEFAULT_PREFETCH);
      System.out.println("RabbitMQ " + broker.version());
      for (String name : names) {
        switch (name) {
          case "rate" -> figures.printRates("classic", 1, 30_000, Sends.NOTHING);
          case "rate-4" -> figures.printRates("classic", 4, 30_000, Sends.NOTHING);
          case "rate-quorum" -> figures.printRates("quorum", 1, 30_000, Sends.NOTHING);
          case "replies" -> figures.printRates("classic", 1, 20_000, Sends.REPLIES);
          case "forwards" -> figures.printRates("classic", 1, 20_000, Sends.FORWARDS);
          case "forwards-1" ->
              new SwitchFigures(broker, client, 1).printRates("classic", 1, 5_000, Sends.FORWARDS);
          case "fleet" -> {
            for (Setup each : EnumSet.range(Setup.SPRING, Setup.SWITCHED)) {
              figures.printFleet(each);
            }
          }
          case "outage" -> {
            for (Setup each : EnumSet.range(Setup.SPRING, Setup.SWITCHED)) {
              figures.printOutage(each);
            }
          }
          default -> throw new IllegalArgumentException("There is no figure '" + name + "'.");
        }
      }
    }
  }

  private ListenerService service(Setup setup) {
    var service = new ListenerService(broker.port(), setup == Setup.SWITCHED);
    LoggingSystem.get(getClass().getClassLoader()).setLogLevel(null, LogLevel.OFF);
    return service
        .with(SIMPLE + "prefetch=" + (setup == Setup.TUNED_SPRING ? 1 : prefetch))
        .customize(
            container -> {
              container.setReceiveTimeout(50);
              container.setForceStop(true); // ends each run sooner
              if (setup == Setup.TUNED_SPRING) {
                container.setAdviceChain((MethodInterceptor) SwitchFigures::waitOutOutage);
              }
            });
  }

  private static Object waitOutOutage(MethodInvocation call) throws Throwable {
    try {
      return call.proceed();
    } catch (RuntimeException e) {
      if (Stream.<Throwable>iterate(e, Objects::nonNull, Throwable::getCause)
          .anyMatch(
              each ->
                  each instanceof SQLException sql
                      && String.valueOf(sql.getSQLState()).matches("(08|57P).*"))) {
        Thread.sleep(1_000);
        throw new ImmediateRequeueAmqpException(e);
      }
      throw e;
    }
  }

  record Quick(CountDownLatch left, AtomicLong firstNanos, UnaryOperator<String> work) {
    @RabbitListener(queues = "${queue}")
    String handle(String body) {
      if (firstNanos.get() == 0) {
        firstNanos.set(System.nanoTime());
      }
      left.countDown();
      return work.apply(body);
    }
  }

  /** The setups take turns, after one round that warms the JVM up. */
  private void printRates(String type, int concurrency, int messages, Sends sends)
      throws Exception {
    Map<Setup, List<Long>> rates = new TreeMap<>();
    for (int round = 0; round <= ROUNDS; round++) {
      for (Setup each : Setup.values()) {
        long rate =
            rate(each, type, concurrency, each == Setup.TUNED_SPRING ? 1_000 : messages, sends);
        if (round > 0) {
          rates.computeIfAbsent(each, any -> new ArrayList<>()).add(rate);
        }
      }
    }
    rates.forEach(
        (setup, all) ->
            System.out.printf(
                "%s queue, concurrency %d, sends %s, %s: %d messages/s, the median of %s%n",
                type,
                concurrency,
                sends,
                setup,
                all.stream().sorted().toList().get(ROUNDS / 2),
                all));
  }

  private long rate(Setup setup, String type, int concurrency, int messages, Sends sends)
      throws Exception {
    String queue = client.newQueue(type);
    client.send("", queue, PlainClient.text().replyTo(queue + ".rejected"), numbers(messages));
    try (var service = service(setup)) {
      var template = SingletonSupplier.of(service::template);
      UnaryOperator<String> work =
          body -> {
            if (sends == Sends.FORWARDS) {
              template.obtain().convertAndSend(queue + ".rejected", body);
            }
            return sends == Sends.REPLIES ? body : null;
          };
      var quick = new Quick(new CountDownLatch(messages), new AtomicLong(), work);
      service
          .with("queue=" + queue, SIMPLE + "concurrency=" + concurrency)
          .withBean(Quick.class, () -> quick)
          .start();
      await(quick.left());
      return messages * 1_000_000_000L / (System.nanoTime() - quick.firstNanos().get());
    } finally {
      client.channel.queueDelete(queue + ".rejected");
    }
  }

  private static void await(CountDownLatch left) throws InterruptedException {
    assertThat(left.await(2, TimeUnit.MINUTES)).as("all messages are handled").isTrue();
  }

  /**
   * Sends 200 messages a second for 15 s to four instances. One needs 100 ms for each, the others 2
   * ms.
   */
  private void printFleet(Setup setup) throws Exception {
    int messages = 3_000;
    String queue = client.newQueue("classic");
    var left = new CountDownLatch(messages);
    List<Long> millis = new CopyOnWriteArrayList<>();
    List<ListenerService> fleet =
        Stream.of(100, 2, 2, 2)
            .map(
                work ->
                    service(setup)
                        .start(
                            queue,
                            due -> {
                              Thread.sleep(work);
                              millis.add((System.nanoTime() - Long.parseLong(due)) / 1_000_000);
                              left.countDown();
                            }))
            .toList();
    try {
      long start = System.nanoTime();
      for (int i = 0; i < messages; i++) {
        long due = start + i * 5_000_000L;
        TimeUnit.NANOSECONDS.sleep(due - System.nanoTime());
        client.send(queue, List.of(String.valueOf(due)));
      }
      await(left);
    } finally {
      fleet.forEach(ListenerService::close);
    }
    Collections.sort(millis);
    System.out.printf(
        "one slow instance of four, %s: p50 %d ms, p99 %d ms%n",
        setup, millis.get(messages / 2), millis.get(messages * 99 / 100));
  }

  /** Stops PostgreSQL for 10 s while a listener stores 1,000 good messages and two bad ones. */
  private void printOutage(Setup setup) throws Exception {
    String queue = client.newQueue("classic");
    client.send(queue, List.of("bad"));
    client.send(queue, numbers(1_000));
    client.send(queue, List.of("bad"));
    try (var database = DatabaseNode.start(DatabaseProduct.POSTGRESQL);
        var pool = new HikariDataSource();
        var service = service(setup)) {
      pool.setJdbcUrl("jdbc:postgresql://127.0.0.1:" + database.port() + "/postgres?user=root");
      pool.setConnectionTimeout(250);
      var jdbc = new JdbcTemplate(pool);
      jdbc.execute("create table orders (id int primary key)");
      var stored = new AtomicInteger();
      service
          .with(
              SIMPLE + "default-requeue-rejected=false",
              "floatvalve.defaults.consumer.outages=database",
              "floatvalve.defaults.consumer.max-outage=1h")
          .start(
              queue,
              body -> {
                jdbc.update(
                    "insert into orders select ?::int from pg_sleep(0.002) on conflict do nothing",
                    body);
                stored.incrementAndGet();
              });
      eventually().until(() -> stored.get() >= 100);
      database.stop();
      Thread.sleep(10_000);
      database.restart();
      eventually()
          .atMost(Duration.ofMinutes(1))
          .until(() -> stored.get() + client.count(queue + ".rejected") >= 1_002);
      List<String> dead = client.take(queue + ".rejected", 2);
      int bad = Collections.frequency(dead, "bad");
      System.out.printf(
          "database outage, %s: %d stored, %d good and %d bad dead letters%n",
          setup,
          jdbc.queryForObject("select count(*) from orders", Integer.class),
          dead.size() - bad,
          bad);
    }
  }
}
