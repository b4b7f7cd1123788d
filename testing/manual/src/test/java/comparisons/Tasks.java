package comparisons;

import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;

/** Common tasks with RabbitMQ. Each library implements them as its documentation recommends. */
interface Tasks {
  void helloWorld() throws Exception;

  /** Publishes to the queue {@code orders} and waits until the broker has stored the message. */
  void publishJson(Order order) throws Exception;

  /** Consumes {@code orders}. Dead letters go to {@code orders.dead} after five attempts. */
  void consume(Consumer<Order> bill) throws Exception;

  void moveDeadLettersBack() throws Exception;

  String requestPrice(String item) throws Exception;

  /** Publishes all messages, and logs those that the broker has not stored. */
  void publishBatch(List<Order> batch, Consumer<Object> log) throws Exception;

  void publishWithRateLimit(Order order) throws Exception;

  /** Publishes and prints how long the confirm took. */
  void measureLatency(Order order, PrintStream out) throws Exception;

  /** Waits for running handlers, and then closes the consumer and the connection. */
  void shutDown(ExecutorService handlers) throws Exception;

  /** Closes the connections immediately after a test. */
  void close();

  static String priceOf(String item) {
    return item.length() + " EUR";
  }
}
