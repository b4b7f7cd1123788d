package services;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.DatabaseProduct;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import tools.jackson.databind.json.JsonMapper;

/** Runs the jar of {@code examples/orders} on RabbitMQ and PostgreSQL. */
@Tag("long")
@NeedsRabbit
final class OrdersExampleTest {
  private static final Path JAR = Path.of("../../../examples/orders/target/orders.jar");
  private static final List<String> CUSTOMERS = List.of("ada", "bob", "eve");
  private static final int ORDERS = 1_000;

  record Booked(String orderId, String customer, long balance) {}

  /** There are more clients than customers, so that the requests of one customer overlap. */
  private final ExecutorService clients = Executors.newFixedThreadPool(12);

  /** The events in the order of their first arrival. */
  private final Queue<Booked> events = new ConcurrentLinkedQueue<>();

  private final Set<String> messageIds = ConcurrentHashMap.newKeySet();

  private volatile Service service;

  @AfterEach
  void stopClients() {
    clients.shutdownNow();
  }

  @Test
  void cutConnectionAndKill_eachOrderIsBookedOnceAndInOrder(RabbitNode broker) throws Exception {
    assertThat(JAR).as("the jar of: mvn package -pl examples/orders -am").exists();
    var plainClient = new ConnectionFactory();
    plainClient.setUri(broker.uri());
    try (var postgres = DatabaseNode.start(DatabaseProduct.POSTGRESQL);
        var proxy = broker.openProxy();
        var connection = plainClient.newConnection()) {
      String url = postgres.url("postgres") + "?user=root";
      var database = JdbcClient.create(new DriverManagerDataSource(url));
      Channel channel = connection.createChannel();
      service = start(proxy, url, "first");
      try {
        place(0, 200).join();
        channel.basicConsume("booked-orders", true, this::receive, consumerTag -> {});
        awaitEvents(200);

        // The broker stores events whose confirms never arrive, so the outbox sends them again.
        proxy.stall(FaultProxy.Direction.FROM_BROKER);
        place(200, 400).join();
        assertThat(proxy.cut(FaultProxy.Cut.RESET)).isPositive();
        proxy.unstall();
        awaitEvents(400);

        var underWay = place(400, ORDERS);
        awaitEvents(450);
        service.kill();
        service = start(proxy, url, "second");
        underWay.join();
        awaitEvents(ORDERS);
      } finally {
        service.close();
      }

      assertBookedOnceAndInOrder(database);
      assertThat(channel.messageCount("placed-orders.dead")).isZero();
    }
  }

  private static Service start(FaultProxy broker, String database, String name) throws Exception {
    return Service.start(
        List.of(
            "-jar",
            JAR.toString(),
            "--floatvalve.uri=amqp://" + broker.host() + ":" + broker.port(),
            "--spring.datasource.url=" + database),
        Path.of("target", "example-" + name + ".log"));
  }

  /** Two clients send each order at about the same time. */
  private CompletableFuture<Void> place(int from, int to) {
    return CompletableFuture.allOf(
        IntStream.range(2 * from, 2 * to)
            .mapToObj(i -> CompletableFuture.runAsync(() -> sendUntilAnswered(i / 2), clients))
            .toArray(CompletableFuture<?>[]::new));
  }

  private void sendUntilAnswered(int id) {
    String order =
        "{\"id\": \"%d\", \"customer\": \"%s\", \"cents\": %d}"
            .formatted(id, CUSTOMERS.get(id % CUSTOMERS.size()), id + 1);
    int status =
        eventually()
            .atMost(Duration.ofMinutes(3))
            .until(
                () -> service.post(order),
                answer -> answer != Service.REFUSED && answer != Service.NO_ANSWER);
    assertThat(status).isEqualTo(201);
  }

  private void receive(String consumerTag, Delivery delivery) {
    if (messageIds.add(delivery.getProperties().getMessageId())) {
      events.add(JsonMapper.shared().readValue(delivery.getBody(), Booked.class));
    }
  }

  private void awaitEvents(int orders) {
    eventually().until(() -> events.stream().map(Booked::orderId).distinct().count() >= orders);
  }

  private void assertBookedOnceAndInOrder(JdbcClient database) {
    List<Booked> expected =
        database
            .sql(
                """
                select id as order_id, customer,
                  sum(cents) over (partition by customer order by number) as balance
                from orders order by number""")
            .query(Booked.class)
            .list();
    String balances = "select customer, balance from accounts order by 1";
    String totals = "select customer, sum(cents) as balance from orders group by 1 order by 1";

    assertThat(expected).hasSize(ORDERS);
    assertThat(database.sql(balances).query().listOfRows())
        .isEqualTo(database.sql(totals).query().listOfRows());
    assertThat(events.stream().collect(groupingBy(Booked::customer)))
        .isEqualTo(expected.stream().collect(groupingBy(Booked::customer)));
  }
}
