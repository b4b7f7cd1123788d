package ordering;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the first example of {@code docs/ordering.md}. */
final class OrderedBillingTest {
  private static final int CUSTOMERS = 5;
  private static final String FAILING = "customer 4";
  private static final int BACKLOG = 2_000 * CUSTOMERS;
  private static final int AT_THE_KILL = 500 * CUSTOMERS + 4;
  private static final int ALL = BACKLOG + 100;

  record Order(int number, String customer) {
    static Order of(int number) {
      return new Order(number, "customer " + number % CUSTOMERS);
    }
  }

  private final Map<String, Queue<Integer>> billed = new ConcurrentHashMap<>();
  private final Set<Integer> distinct = ConcurrentHashMap.newKeySet();
  private final CountDownLatch killed = new CountDownLatch(1);

  /** One instance of the service. The old version cannot bill one of the customers. */
  private final class Instance implements AutoCloseable {
    private final Publisher<Order> publisher;
    private final RabbitMessaging connection;
    private final boolean old;

    Instance(String uri, boolean old, Order order) {
      this.old = old;

      var messaging = RabbitMessaging.create(uri);
      messaging.declare(RabbitQueue.quorum("orders").singleActiveConsumer());

      var orders =
          messaging.publisher("orders", JsonCodec.of(Order.class)).keyedBy(Order::customer).open();
      orders.publish(order);

      messaging
          .consumer("orders", JsonCodec.of(Order.class))
          .orderedBy(Message::key)
          .prefetch(2_000)
          .start(delivery -> bill(delivery.value()));

      publisher = orders;
      connection = messaging;
    }

    @Override
    public void close() {
      connection.close();
    }

    private void bill(Order order) throws InterruptedException {
      if (old && order.customer().equals(FAILING)) {
        throw new IllegalStateException("caused by the test");
      }
      billed
          .computeIfAbsent(order.customer(), key -> new ConcurrentLinkedQueue<>())
          .add(order.number());
      distinct.add(order.number());
      if (order.number() == AT_THE_KILL) {
        killed.await();
      }
    }
  }

  /** The broker is its own, because other pages declare the queue "orders" with other settings. */
  @Test
  @Tag("long")
  @NeedsRabbit(ownProcess = true)
  void example_keepsTheOrder_throughAFailingKey_aDeployment_andAKilledBroker() {
    try (RabbitNode node = RabbitNode.start();
        var first = new Instance(node.uri(), /* old= */ true, Order.of(0))) {
      first.publisher.publishAll(orders(1, BACKLOG));
      node.syncDeclarations();
      // The last of the 2,000 messages that wait is also the last in the queue.
      eventually().untilAsserted(() -> assertThat(distinct.size()).isEqualTo(BACKLOG - 2_000));

      try (var next = new Instance(node.uri(), /* old= */ false, Order.of(BACKLOG))) {
        first.connection.close();
        eventually().until(() -> distinct.contains(AT_THE_KILL));

        node.kill();
        killed.countDown();
        node.restart();
        next.publisher.publishAll(orders(BACKLOG + 1, ALL));

        eventually().untilAsserted(() -> assertThat(distinct.size()).isEqualTo(ALL));
      }
    }
    assertThat(billed).hasSize(CUSTOMERS).allSatisfy((customer, all) -> assertInOrder(all));
  }

  private static List<Order> orders(int from, int to) {
    return IntStream.range(from, to).mapToObj(Order::of).toList();
  }

  /** A killed broker can repeat messages, but then also repeats those behind them. */
  private static void assertInOrder(Queue<Integer> numbers) {
    int last = -1;
    for (int number : numbers) {
      assertThat(number).isLessThanOrEqualTo(last + CUSTOMERS);
      last = number;
    }
    assertThat(last).isGreaterThanOrEqualTo(ALL - CUSTOMERS);
  }

  @Test
  void page_showsTheTestedCode() throws IOException {
    String page = Files.readString(Path.of("../../docs/ordering.md"));
    String example = page.split("```(java)?\n", -1)[1];

    assertThat(Files.readString(Path.of("src/test/java/ordering/OrderedBillingTest.java")))
        .containsIgnoringWhitespaces(example);
  }
}
