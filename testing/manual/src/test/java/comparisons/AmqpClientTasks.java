package comparisons;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConfirmCallback;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.DeliverCallback;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.RpcClient;
import com.rabbitmq.client.RpcClientParams;
import com.rabbitmq.client.RpcServer;
import io.github.resilience4j.ratelimiter.RateLimiter;
import io.github.resilience4j.ratelimiter.RateLimiterConfig;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.HdrHistogram.ConcurrentHistogram;
import tools.jackson.databind.json.JsonMapper;

/** Implements the tasks of {@code docs/comparison.md} with RabbitMQ's Java client. */
final class AmqpClientTasks implements Tasks {
  private static final JsonMapper json = JsonMapper.shared();
  private static final AMQP.BasicProperties props =
      new AMQP.BasicProperties.Builder().deliveryMode(2).build();

  private final String uri;
  private final int retryMillis;
  private final Connection connection;
  private final Channel channel;
  private String consumerTag = "";

  AmqpClientTasks(String uri, int retryMillis, ExecutorService handlers) throws Exception {
    this.uri = uri;
    this.retryMillis = retryMillis;
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(uri);
    connection = factory.newConnection(handlers);
    channel = connection.createChannel();
  }

  @Override
  public void helloWorld() throws Exception {
    // Task 1 of docs/comparison.md
    var factory = new ConnectionFactory();
    factory.setUri(uri);
    try (var connection = factory.newConnection();
        var channel = connection.createChannel()) {
      channel.queueDeclare("hello", true, false, false, null);
      channel.confirmSelect();
      channel.basicPublish("", "hello", null, "Hello World!".getBytes(UTF_8));
      channel.waitForConfirmsOrDie(5_000);
    }
    // End of task 1 of docs/comparison.md
  }

  @Override
  public void publishJson(Order order) throws Exception {
    // Task 2 of docs/comparison.md
    var returned = new AtomicBoolean();
    channel.addReturnListener(r -> returned.set(true));
    channel.confirmSelect();
    var props =
        new AMQP.BasicProperties.Builder().contentType("application/json").deliveryMode(2).build();
    channel.basicPublish("", "orders", true, props, json.writeValueAsBytes(order));
    channel.waitForConfirmsOrDie(5_000);
    if (returned.get()) throw new IllegalStateException("no queue stored the order");
    // End of task 2 of docs/comparison.md
  }

  @Override
  public void consume(Consumer<Order> bill) throws Exception {
    // Task 3 of docs/comparison.md
    Map<String, Object> toRetry =
        Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "orders.retry");
    Map<String, Object> back =
        Map.of(
            "x-message-ttl", retryMillis,
            "x-dead-letter-exchange", "",
            "x-dead-letter-routing-key", "orders");
    channel.queueDeclare("orders", true, false, false, toRetry);
    channel.queueDeclare("orders.retry", true, false, false, back);
    channel.queueDeclare("orders.dead", true, false, false, null);
    channel.basicQos(50);
    DeliverCallback handler =
        (consumerTag, d) -> {
          long tag = d.getEnvelope().getDeliveryTag();
          try {
            bill.accept(json.readValue(d.getBody(), Order.class));
            channel.basicAck(tag, false);
          } catch (Exception e) {
            if (deaths(d) < 4) {
              channel.basicNack(tag, false, false);
            } else {
              channel.basicPublish("", "orders.dead", d.getProperties(), d.getBody());
              channel.basicAck(tag, false);
            }
          }
        };
    consumerTag = channel.basicConsume("orders", false, handler, tag -> {});
    // End of task 3 of docs/comparison.md
  }

  @SuppressWarnings("unchecked")
  // Task 3 of docs/comparison.md
  static long deaths(Delivery d) {
    var headers = d.getProperties().getHeaders();
    var deaths = headers == null ? null : (List<Map<String, Object>>) headers.get("x-death");
    return deaths == null ? 0 : (Long) deaths.get(0).get("count");
  }

  // End of task 3 of docs/comparison.md

  @Override
  public void moveDeadLettersBack() throws Exception {
    // Task 4 of docs/comparison.md
    channel.confirmSelect();
    for (GetResponse d; (d = channel.basicGet("orders.dead", false)) != null; ) {
      channel.basicPublish("", "orders", d.getProps(), d.getBody());
      channel.waitForConfirmsOrDie(5_000);
      channel.basicAck(d.getEnvelope().getDeliveryTag(), false);
    }
    // End of task 4 of docs/comparison.md
  }

  @Override
  public String requestPrice(String item) throws Exception {
    Channel serverChannel = connection.createChannel();
    // Task 5 of docs/comparison.md
    var server =
        new RpcServer(serverChannel, "prices") {
          @Override
          public byte[] handleCall(byte[] request, AMQP.BasicProperties properties) {
            return Tasks.priceOf(new String(request, UTF_8)).getBytes(UTF_8);
          }
        };
    new Thread(() -> run(server)).start();
    var params = new RpcClientParams().channel(channel).exchange("").routingKey("prices");
    var client = new RpcClient(params.timeout(5_000));
    String price = new String(client.primitiveCall(item.getBytes(UTF_8)), UTF_8);
    // End of task 5 of docs/comparison.md
    server.terminateMainloop();
    return price;
  }

  private static void run(RpcServer server) {
    try {
      server.mainloop();
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  @Override
  public void publishBatch(List<Order> batch, Consumer<Object> log) throws Exception {
    // Task 6 of docs/comparison.md
    var pending = new ConcurrentSkipListMap<Long, Order>();
    var refused = new ConcurrentLinkedQueue<Order>();
    channel.confirmSelect();
    channel.addConfirmListener(
        (tag, multiple) -> remove(pending, tag, multiple, o -> {}),
        (tag, multiple) -> remove(pending, tag, multiple, refused::add));
    for (Order order : batch) {
      pending.put(channel.getNextPublishSeqNo(), order);
      channel.basicPublish("", "orders", props, json.writeValueAsBytes(order));
    }
    channel.waitForConfirms(30_000);
    refused.forEach(order -> log.accept(order));
    // End of task 6 of docs/comparison.md
  }

  // Task 6 of docs/comparison.md
  static void remove(
      NavigableMap<Long, Order> pending, long tag, boolean multiple, Consumer<Order> then) {
    var ended = multiple ? pending.headMap(tag, true) : pending.subMap(tag, true, tag, true);
    ended.values().forEach(then);
    ended.clear();
  }

  // End of task 6 of docs/comparison.md

  @Override
  public void publishWithRateLimit(Order order) throws Exception {
    // Task 7 of docs/comparison.md
    var config =
        RateLimiterConfig.custom()
            .limitForPeriod(5)
            .limitRefreshPeriod(ofMillis(10))
            .timeoutDuration(ofSeconds(30))
            .build();
    var limiter = RateLimiter.of("orders", config);
    if (!limiter.acquirePermission()) throw new TimeoutException("rate limit exceeded");
    channel.basicPublish("", "orders", props, json.writeValueAsBytes(order));
    // End of task 7 of docs/comparison.md
  }

  @Override
  public void measureLatency(Order order, PrintStream out) throws Exception {
    // Task 8 of docs/comparison.md
    var sent = new ConcurrentSkipListMap<Long, Long>();
    var latency = new ConcurrentHistogram(2);
    ConfirmCallback confirmed =
        (tag, multiple) -> {
          var ended = multiple ? sent.headMap(tag, true) : sent.subMap(tag, true, tag, true);
          ended.values().forEach(start -> latency.recordValue(System.nanoTime() - start));
          ended.clear();
        };
    channel.confirmSelect();
    channel.addConfirmListener(confirmed, confirmed);
    sent.put(channel.getNextPublishSeqNo(), System.nanoTime());
    channel.basicPublish("", "orders", props, json.writeValueAsBytes(order));
    channel.waitForConfirms(5_000);
    latency.outputPercentileDistribution(out, 1e6);
    // End of task 8 of docs/comparison.md
  }

  @Override
  public void shutDown(ExecutorService handlers) throws Exception {
    // Task 9 of docs/comparison.md
    channel.basicCancel(consumerTag);
    handlers.shutdown();
    handlers.awaitTermination(30, SECONDS);
    connection.close();
    // End of task 9 of docs/comparison.md
  }

  @Override
  public void close() {
    connection.abort(1_000);
  }
}
