package comparisons;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.annotation.Configuration;

/** Runs the same tasks with each library, and checks the results with RabbitMQ's Java client. */
@NeedsRabbit
final class TasksTest {
  private static final Duration LIMIT = Duration.ofSeconds(90);
  private static final int RETRY_MILLIS = 10;
  private static final Order ORDER = new Order(1, "Ada");

  enum Library {
    FLOATVALVE,
    AMQP_CLIENT,
    SPRING_RABBIT
  }

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class FloatvalveApplication {}

  private final RabbitNode node;
  private final ExecutorService handlers = Executors.newFixedThreadPool(4);
  private Connection connection;
  private Channel channel;
  private Tasks tasks;

  TasksTest(RabbitNode node) {
    this.node = node;
  }

  @BeforeEach
  void createQueues() throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    connection = factory.newConnection();
    channel = connection.createChannel();
    for (String queue :
        List.of("hello", "orders", "orders.retry", "orders.dead", "prices", "invoices")) {
      channel.queueDelete(queue);
    }
    channel.queueDeclare("prices", true, false, false, null);
    channel.queueDeclare("invoices", true, false, false, null);
  }

  @AfterEach
  void closeConnections() throws Exception {
    if (tasks != null) {
      tasks.close();
    }
    handlers.shutdownNow();
    connection.close();
  }

  private Tasks start(Library library, int task, Consumer<Order> bill, Class<?>... springBeans)
      throws Exception {
    tasks =
        switch (library) {
          case FLOATVALVE -> new FloatvalveTasks(node.uri());
          case AMQP_CLIENT -> new AmqpClientTasks(node.uri(), RETRY_MILLIS, handlers);
          case SPRING_RABBIT -> new SpringRabbitTasks(node.uri(), task, bill, springBeans);
        };
    return tasks;
  }

  private Tasks start(Library library, int task, Class<?>... springBeans) throws Exception {
    return start(library, task, order -> {}, springBeans);
  }

  private void declareOrders() throws IOException {
    channel.queueDeclare("orders", true, false, false, null);
  }

  private String nextMessage(String queue) {
    return new String(
        eventually()
            .atMost(LIMIT)
            .until(() -> channel.basicGet(queue, true), message -> message != null)
            .getBody(),
        UTF_8);
  }

  @ParameterizedTest
  @EnumSource
  void helloWorld_isInTheQueue(Library library) throws Exception {
    start(library, 1, SpringRabbitTasks.HelloWorld.class).helloWorld();

    assertThat(nextMessage("hello")).isEqualTo("Hello World!");
  }

  @ParameterizedTest
  @EnumSource
  void order_isPublishedAsJson(Library library) throws Exception {
    declareOrders();

    start(library, 2, SpringRabbitTasks.Json.class).publishJson(ORDER);

    assertThat(nextMessage("orders")).isEqualTo("{\"id\":1,\"customer\":\"Ada\"}");
  }

  @ParameterizedTest
  @EnumSource
  void orderThatFailsOnce_isHandledAgain(Library library) throws Exception {
    // The code of this task with amqp-client declares the queue itself.
    if (library != Library.AMQP_CLIENT) {
      declareOrders();
    }
    List<Order> attempts = new CopyOnWriteArrayList<>();
    Consumer<Order> bill =
        order -> {
          attempts.add(order);
          if (attempts.size() == 1) {
            throw new IllegalStateException("planned failure of the handler");
          }
        };

    start(library, 3, bill, SpringRabbitTasks.Json.class, SpringRabbitTasks.Consuming.class)
        .consume(bill);
    publishOrder("orders");

    eventually().atMost(LIMIT).until(() -> attempts.size() == 2);
    assertThat(attempts).containsOnly(ORDER);
  }

  private void publishOrder(String queue) throws IOException {
    AMQP.BasicProperties json =
        new AMQP.BasicProperties.Builder().contentType("application/json").build();
    channel.basicPublish("", queue, json, "{\"id\":1,\"customer\":\"Ada\"}".getBytes(UTF_8));
  }

  @ParameterizedTest
  @EnumSource(
      names = "FLOATVALVE",
      mode = EnumSource.Mode.EXCLUDE) // its default retry delays take 6 minutes
  void orderThatAlwaysFails_isADeadLetterAfterFiveAttempts(Library library) throws Exception {
    if (library != Library.AMQP_CLIENT) {
      declareOrders();
    }
    List<Order> attempts = new CopyOnWriteArrayList<>();
    Consumer<Order> bill =
        order -> {
          attempts.add(order);
          throw new IllegalStateException("planned failure of the handler");
        };

    start(library, 3, bill, SpringRabbitTasks.Json.class, SpringRabbitTasks.Consuming.class)
        .consume(bill);
    publishOrder("orders");

    assertThat(nextMessage("orders.dead")).contains("Ada");
    assertThat(attempts).hasSize(5);
  }

  @ParameterizedTest
  @EnumSource
  void deadLetters_areMovedBackToTheirQueue(Library library) throws Exception {
    declareOrders();
    channel.queueDeclare("orders.dead", true, false, false, null);
    publishOrder("orders.dead");
    eventually().atMost(LIMIT).until(() -> channel.messageCount("orders.dead") == 1);

    start(library, 4).moveDeadLettersBack();

    assertThat(nextMessage("orders")).contains("Ada");
    assertThat(channel.messageCount("orders.dead")).isZero();
  }

  @ParameterizedTest
  @EnumSource
  void request_isAnswered(Library library) throws Exception {
    assertThat(start(library, 5, SpringRabbitTasks.Prices.class).requestPrice("tea"))
        .isEqualTo("3 EUR");
  }

  @ParameterizedTest
  @EnumSource(
      names = "SPRING_RABBIT",
      mode = EnumSource.Mode.EXCLUDE) // it reports only one result for the whole batch
  void refusedMessagesOfABatch_areLogged(Library library) throws Exception {
    channel.queueDeclare(
        "orders",
        true,
        false,
        false,
        java.util.Map.of("x-max-length", 10, "x-overflow", "reject-publish"));
    List<Order> batch = IntStream.range(0, 200).mapToObj(id -> new Order(id, "Ada")).toList();
    List<Object> refused = new CopyOnWriteArrayList<>();

    start(library, 6, SpringRabbitTasks.Json.class).publishBatch(batch, refused::add);

    long stored = channel.messageCount("orders");
    assertThat(stored).isPositive();
    assertThat(refused).hasSize(200 - (int) stored);
  }

  @Test
  void batch_isPublishedWithSpring() throws Exception {
    declareOrders();
    List<Order> batch = IntStream.range(0, 200).mapToObj(id -> new Order(id, "Ada")).toList();

    start(Library.SPRING_RABBIT, 6, SpringRabbitTasks.Json.class).publishBatch(batch, failed -> {});

    assertThat(channel.messageCount("orders")).isEqualTo(200);
  }

  @ParameterizedTest
  @EnumSource
  void messageWithinTheRateLimit_isPublished(Library library) throws Exception {
    declareOrders();

    start(library, 7, SpringRabbitTasks.Json.class).publishWithRateLimit(ORDER);

    assertThat(nextMessage("orders")).contains("Ada");
  }

  @ParameterizedTest
  @EnumSource
  void latency_isPrinted(Library library) throws Exception {
    declareOrders();
    ByteArrayOutputStream printed = new ByteArrayOutputStream();

    start(library, 2, SpringRabbitTasks.Json.class)
        .measureLatency(ORDER, new PrintStream(printed, true, UTF_8));

    String countOfOne = library == Library.FLOATVALVE ? "confirm +1 " : "Total count += +1]";
    assertThat(printed.toString(UTF_8)).containsPattern(countOfOne);
    assertThat(nextMessage("orders")).contains("Ada");
  }

  @ParameterizedTest
  @EnumSource
  void shutDown_waitsForARunningHandler(Library library) throws Exception {
    if (library != Library.AMQP_CLIENT) {
      declareOrders();
    }
    List<String> steps = new CopyOnWriteArrayList<>();
    Consumer<Order> bill =
        order -> {
          steps.add("began");
          try {
            Thread.sleep(300); // the application shuts down in the meantime
          } catch (InterruptedException e) {
            throw new IllegalStateException(e);
          }
          steps.add("ended");
        };
    start(library, 9, bill, SpringRabbitTasks.Json.class, SpringRabbitTasks.Consuming.class)
        .consume(bill);
    publishOrder("orders");
    eventually().atMost(LIMIT).until(() -> steps.contains("began"));

    tasks.shutDown(handlers);

    assertThat(steps).containsExactly("began", "ended");
    // If the message was not acknowledged, the broker puts it back into the queue after a moment.
    eventually().pollDelay(Duration.ofMillis(200)).until(() -> true);
    assertThat(channel.messageCount("orders")).isZero();
  }

  @ParameterizedTest
  @EnumSource(names = "AMQP_CLIENT", mode = EnumSource.Mode.EXCLUDE)
  void service_billsAnOrder(Library library) throws Exception {
    declareOrders();
    publishOrder("orders");
    List<Order> billed = new CopyOnWriteArrayList<>();
    Bills bills =
        order -> {
          billed.add(order);
          return new Invoice(order.id(), 300);
        };
    boolean floatvalve = library == Library.FLOATVALVE;
    Class<?>[] beans =
        floatvalve
            ? new Class<?>[] {FloatvalveApplication.class, FloatvalveService.Queues.class}
            : new Class<?>[] {
              SpringRabbitTasks.Application.class,
              SpringRabbitService.Queues.class,
              SpringRabbitService.Listener.class
            };

    try (var service =
        new SpringApplicationBuilder(beans)
            .initializers(c -> c.getBeanFactory().registerSingleton("bills", bills))
            .run(
                "--spring.config.name=" + (floatvalve ? "floatvalve11" : "task11"),
                (floatvalve ? "--floatvalve.uri=" : "--spring.rabbitmq.addresses=") + node.uri(),
                "--spring.main.banner-mode=off")) {
      assertThat(nextMessage("invoices")).isEqualTo("{\"order\":1,\"cents\":300}");
      assertThat(service.isActive()).isTrue();
    }

    assertThat(billed).containsExactly(ORDER);
  }

  @Test
  @NeedsPulsar
  void ordersOnPulsar_areHandledByBothLibraries(PulsarNode pulsar) throws Exception {
    List<Order> billed = new CopyOnWriteArrayList<>();
    var client = PulsarClientTasks.run(pulsar.serviceUrl(), RETRY_MILLIS, ORDER, billed::add);
    eventually().atMost(LIMIT).until(() -> billed.size() == 1);
    // Without its acknowledgement, the first order would be billed again.
    eventually()
        .atMost(LIMIT)
        .until(
            () ->
                pulsar.rest().topicStats("orders").number("subscriptions", "billing", "msgBacklog")
                    == 0);
    client.close();

    var messaging =
        FloatvalvePulsarTasks.run(pulsar.serviceUrl(), new Order(2, "Grace"), billed::add);
    eventually().atMost(LIMIT).until(() -> billed.size() == 2);
    messaging.close();

    assertThat(billed).containsExactly(ORDER, new Order(2, "Grace"));
  }
}
