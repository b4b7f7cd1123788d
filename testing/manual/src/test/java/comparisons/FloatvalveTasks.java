package comparisons;

import io.floatvalve.Codec;
import io.floatvalve.PublishException;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;

/** Implements the tasks of {@code docs/comparison.md} with Floatvalve. */
final class FloatvalveTasks implements Tasks {
  private final String uri;
  private final RabbitMessaging messaging;

  FloatvalveTasks(String uri) {
    this.uri = uri;
    messaging = RabbitMessaging.create(uri);
  }

  @Override
  public void helloWorld() {
    // Task 1 of docs/comparison.md
    try (var messaging = RabbitMessaging.create(uri)) {
      messaging.declare("hello");
      messaging.publisher("hello", Codec.text()).open().publish("Hello World!");
    }
    // End of task 1 of docs/comparison.md
  }

  @Override
  public void publishJson(Order order) {
    // Task 2 of docs/comparison.md
    Publisher<Order> orders = messaging.publisher("orders", JsonCodec.of(Order.class)).open();
    orders.publish(order); // throws unless a queue has stored it
    // End of task 2 of docs/comparison.md
  }

  @Override
  public void consume(Consumer<Order> bill) {
    // Task 3 of docs/comparison.md
    messaging
        .consumer("orders", JsonCodec.of(Order.class))
        .deadLetter("orders.dead")
        .start(delivery -> bill.accept(delivery.value()));
    // End of task 3 of docs/comparison.md
  }

  @Override
  public void moveDeadLettersBack() {
    // Task 4 of docs/comparison.md
    messaging.deadLetters("orders.dead").defaultOrigin("orders").replay();
    // End of task 4 of docs/comparison.md
  }

  @Override
  public String requestPrice(String item) {
    // Task 5 of docs/comparison.md
    messaging
        .consumer("prices", Codec.text())
        .startReplying(Codec.text(), request -> Tasks.priceOf(request.value()));
    var prices = messaging.requester("prices", Codec.text(), Codec.text()).open();
    String price = prices.request(item);
    // End of task 5 of docs/comparison.md
    return price;
  }

  @Override
  public void publishBatch(List<Order> batch, Consumer<Object> log) {
    // Task 6 of docs/comparison.md
    Publisher<Order> orders = messaging.publisher("orders", JsonCodec.of(Order.class)).open();
    try {
      orders.publishAll(batch);
    } catch (PublishException e) {
      e.unconfirmed().forEach(failed -> log.accept(failed)); // each has its message and the reason
    }
    // End of task 6 of docs/comparison.md
  }

  @Override
  public void publishWithRateLimit(Order order) {
    // Task 7 of docs/comparison.md
    var orders =
        messaging
            .publisher("orders", JsonCodec.of(Order.class))
            .rateLimit(RateLimit.messagesPerSecond(500))
            .open();
    orders.publish(order);
    // End of task 7 of docs/comparison.md
  }

  @Override
  public void measureLatency(Order order, PrintStream out) {
    // Task 8 of docs/comparison.md
    Publisher<Order> orders = messaging.publisher("orders", JsonCodec.of(Order.class)).open();
    orders.publish(order);
    out.println(orders.latency()); // a table: count, p50, p99, p99.9, max of each stage
    // End of task 8 of docs/comparison.md
  }

  @Override
  public void shutDown(ExecutorService handlers) {
    // Task 9 of docs/comparison.md
    messaging.close();
    // End of task 9 of docs/comparison.md
  }

  @Override
  public void close() {
    messaging.close();
  }
}
