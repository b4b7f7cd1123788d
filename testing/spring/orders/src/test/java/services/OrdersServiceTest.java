package services;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import services.Service.Kind;

/**
 * Stops a Spring Boot service, or its broker, while clients send orders. The service with
 * Floatvalve must not lose an order. The same service with spring-rabbit is only measured, for
 * {@code docs/to-floatvalve-listener.md}.
 */
@NeedsRabbit(ownProcess = true)
final class OrdersServiceTest {
  /**
   * How often each of the two services is shut down. By default, only the service with Floatvalve
   * is shut down, and only once.
   */
  private static final int ROUNDS = Integer.getInteger("floatvalve.rounds", 0);

  private static List<Kind> kinds() {
    return ROUNDS > 0 ? List.of(Kind.values()) : List.of(Kind.FLOATVALVE);
  }

  /** The last HTTP status for each order that clients have sent. */
  private final Map<String, Integer> answers = new ConcurrentHashMap<>();

  /** For each HTTP status, the longest response time in milliseconds. */
  private final Map<Integer, Long> slowest = new ConcurrentHashMap<>();

  /**
   * The clients stop sending when the service receives SIGTERM, as if a load balancer had removed
   * the service. The service must still answer all requests in progress.
   */
  @ParameterizedTest
  @MethodSource("kinds")
  void shutdownUnderLoad_losesNoOrder(Kind kind) throws Exception {
    try (RabbitNode broker = RabbitNode.start()) {
      deleteOrders(kind);
      int afterSigterm = 0;
      for (int round = 1; round <= Math.max(1, ROUNDS); round++) {
        Service service = Service.start(kind, broker.uri());
        if (kind == Kind.FLOATVALVE) {
          eventually()
              .untilAsserted(
                  () ->
                      assertThat(service.get("/actuator/floatvalve"))
                          .contains("\"status\":\"UP\"", "orders"));
        }
        AtomicBoolean stop = new AtomicBoolean();
        List<Thread> clients = startClients(service, 32, round + "-", stop);
        int before = answers.size();
        eventually().until(() -> answers.size() > before + 500);

        service.terminate();
        int answered = answers.size();
        stop.set(true);
        service.close();
        for (Thread each : clients) {
          each.join();
        }
        afterSigterm += answers.size() - answered;
        System.out.println(kind + ": shutdown " + round + ", answers so far " + countAnswers());
      }
      Set<String> lost = findLostOrders(kind, broker);

      System.out.printf(
          "%s: %d shutdowns, answers %s (%d of them after SIGTERM), lost orders: %d%n",
          kind, Math.max(1, ROUNDS), countAnswers(), afterSigterm, lost.size());
      if (kind == Kind.FLOATVALVE) {
        assertThat(lost).isEmpty();
        assertThat(answers).doesNotContainValue(Service.NO_ANSWER);
      }
    }
  }

  private List<Thread> startClients(Service service, int count, String prefix, AtomicBoolean stop) {
    List<Thread> clients = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      String own = prefix + i + "-";
      clients.add(new Thread(() -> sendOrders(stop, service, own)));
    }
    clients.forEach(Thread::start);
    return clients;
  }

  private void sendOrders(AtomicBoolean stop, Service service, String prefix) {
    for (int i = 0; !stop.get(); i++) {
      long start = System.nanoTime();
      int answer = service.order(prefix + i);
      slowest.merge(answer, millisSince(start), Math::max);
      answers.put(prefix + i, answer);
    }
  }

  private Map<String, Integer> countAnswers() {
    Map<String, Integer> counts = new TreeMap<>();
    for (int each : answers.values()) {
      String name =
          each == Service.REFUSED
              ? "connection refused"
              : each == Service.NO_ANSWER ? "no answer" : Integer.toString(each);
      counts.merge(name, 1, Integer::sum);
    }
    return counts;
  }

  /**
   * Starts the service again, and waits until the queues are empty. Returns the accepted orders
   * that are not in the database.
   */
  private Set<String> findLostOrders(Kind kind, RabbitNode broker) throws Exception {
    Service service = Service.start(kind, broker.uri());
    eventually()
        .atMost(Duration.ofMinutes(2))
        .pollInterval(Duration.ofSeconds(1))
        .until(() -> broker.ctl("-q", "list_queues", "messages").lines().allMatch(isZero()));
    service.close();
    Set<String> lost = new HashSet<>(answers.keySet());
    lost.removeIf(id -> answers.get(id) != 202);
    try (var database = DriverManager.getConnection(Service.database(kind));
        var ids = database.createStatement().executeQuery("select id from orders")) {
      while (ids.next()) {
        lost.remove(ids.getString(1));
      }
    }
    return lost;
  }

  private static java.util.function.Predicate<String> isZero() {
    return line -> line.isBlank() || line.equals("messages") || line.strip().equals("0");
  }

  private static void deleteOrders(Kind kind) throws Exception {
    try (var database = DriverManager.getConnection(Service.database(kind))) {
      database.createStatement().execute("drop table if exists orders");
    }
  }

  @ParameterizedTest
  @MethodSource("kinds")
  void service_startsWithoutABroker_andReconnects(Kind kind) throws Exception {
    try (RabbitNode broker = RabbitNode.start()) {
      deleteOrders(kind);
      broker.stop();
      try (Service service = Service.start(kind, broker.uri())) {
        System.out.printf("%s: started without a broker in %.1f s%n", kind, service.startSeconds());
        String health = service.get("/actuator/health");
        System.out.println(kind + ": " + health.substring(0, Math.min(400, health.length())));
        long start = System.nanoTime();
        int answer = service.order("down");
        System.out.printf("%s: HTTP status %d after %d ms%n", kind, answer, millisSince(start));

        broker.restart();
        measureRecovery(kind, service);
        if (kind == Kind.FLOATVALVE) {
          assertThat(health).startsWith("503 ").contains("DOWN");
          assertThat(answer).isEqualTo(503);
          eventually().until(() -> service.get("/actuator/health").startsWith("200 "));
        }
      }
    }
  }

  /** Measures the time from the restart of the broker until an order is stored. */
  private static void measureRecovery(Kind kind, Service service) {
    long start = System.nanoTime();
    eventually().pollInterval(Duration.ofMillis(20)).until(() -> service.order("up") == 202);
    System.out.printf(
        "%s: first order accepted %d ms after the broker started%n", kind, millisSince(start));
    eventually()
        .pollInterval(Duration.ofMillis(20))
        .until(() -> service.get("/orders/up").startsWith("200"));
    System.out.printf(
        "%s: first order stored %d ms after the broker started%n", kind, millisSince(start));
  }

  private static long millisSince(long start) {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
  }

  @ParameterizedTest
  @MethodSource("kinds")
  void brokerKilledUnderLoad_losesNoOrder(Kind kind) throws Exception {
    try (RabbitNode broker = RabbitNode.start()) {
      deleteOrders(kind);
      AtomicBoolean stop = new AtomicBoolean();
      try (Service service = Service.start(kind, broker.uri())) {
        broker.syncDeclarations();
        List<Thread> clients = startClients(service, 8, "", stop);
        eventually().until(() -> answers.size() > 500);
        broker.kill();
        int before = answers.size();
        eventually().until(() -> answers.size() > before + 40);
        broker.restart();
        measureRecovery(kind, service);
        stop.set(true);
        for (Thread each : clients) {
          each.join();
        }
      }
      Set<String> lost = findLostOrders(kind, broker);

      System.out.printf(
          "%s: broker killed: answers %s, longest times in ms %s, lost orders: %d%n",
          kind, countAnswers(), slowest, lost.size());
      if (kind == Kind.FLOATVALVE) {
        assertThat(lost).isEmpty();
        assertThat(answers).doesNotContainValue(Service.NO_ANSWER);
      }
    }
  }
}
