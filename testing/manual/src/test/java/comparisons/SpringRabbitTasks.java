package comparisons;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.resilience4j.ratelimiter.RateLimiter;
import io.github.resilience4j.ratelimiter.RateLimiterConfig;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.HdrHistogram.ConcurrentHistogram;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.retry.MessageRecoverer;
import org.springframework.amqp.rabbit.retry.RepublishMessageRecoverer;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Implements the tasks of {@code docs/comparison.md} with spring-rabbit and Spring Boot. */
final class SpringRabbitTasks implements Tasks {
  /** The configuration that every Spring Boot application has. */
  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration(excludeName = "io.floatvalve.spring.FloatvalveAutoConfiguration")
  static class Application {}

  private final String uri;
  private final ConfigurableApplicationContext context;
  private final RabbitTemplate template;

  /**
   * Starts the application.
   *
   * @param task the number of a task. The settings of Spring are read from the file {@code
   *     task<number>.properties}
   */
  SpringRabbitTasks(String uri, int task, Consumer<Order> bill, Class<?>... beans) {
    this.uri = uri;
    context =
        new SpringApplicationBuilder(Application.class)
            .sources(beans)
            .initializers(context -> context.getBeanFactory().registerSingleton("bill", bill))
            .run(
                "--spring.rabbitmq.addresses=" + uri,
                "--spring.config.name=task" + task,
                "--spring.rabbitmq.listener.simple.retry.initial-interval=10ms",
                "--spring.rabbitmq.listener.simple.retry.multiplier=1",
                "--spring.main.banner-mode=off");
    template = context.getBean(RabbitTemplate.class);
  }

  @Configuration(proxyBeanMethods = false)
  static class HelloWorld {
    // Task 1 of docs/comparison.md
    @Bean
    Queue hello() {
      return new Queue("hello");
    }
    // End of task 1 of docs/comparison.md
  }

  @Override
  public void helloWorld() {
    // Task 1 of docs/comparison.md
    template.convertAndSend("hello", "Hello World!");
    // End of task 1 of docs/comparison.md
  }

  @Configuration(proxyBeanMethods = false)
  static class Json {
    // Task 2 of docs/comparison.md
    @Bean
    MessageConverter converter() {
      return new JacksonJsonMessageConverter();
    }
    // End of task 2 of docs/comparison.md
  }

  @Override
  public void publishJson(Order order) throws Exception {
    // Task 2 of docs/comparison.md
    var sent = new CorrelationData();
    template.convertAndSend("", "orders", order, sent);
    if (!sent.getFuture().get(5, SECONDS).ack() || sent.getReturned() != null) {
      throw new IllegalStateException("not confirmed");
    }
    // End of task 2 of docs/comparison.md
  }

  @Configuration(proxyBeanMethods = false)
  static class Consuming {
    private final Consumer<Order> bill;

    Consuming(Consumer<Order> bill) {
      this.bill = bill;
    }

    // Task 3 of docs/comparison.md
    @Bean
    Queue dead() {
      return new Queue("orders.dead");
    }

    @Bean
    MessageRecoverer recoverer(RabbitTemplate template) {
      return new RepublishMessageRecoverer(template, "", "orders.dead");
    }

    @RabbitListener(queues = "orders")
    void handle(Order order) {
      bill.accept(order);
    }
    // End of task 3 of docs/comparison.md
  }

  @Override
  public void consume(Consumer<Order> bill) {
    // Nothing to do: the listener was started together with the application.
  }

  @Override
  public void moveDeadLettersBack() {
    // Task 4 of docs/comparison.md
    for (Message m; (m = template.receive("orders.dead")) != null; ) {
      template.send("", "orders", m);
    }
    // End of task 4 of docs/comparison.md
  }

  @Configuration(proxyBeanMethods = false)
  static class Prices {
    // Task 5 of docs/comparison.md
    @RabbitListener(queues = "prices")
    String answer(String item) {
      return Tasks.priceOf(item);
    }
    // End of task 5 of docs/comparison.md
  }

  @Override
  public String requestPrice(String item) {
    // Task 5 of docs/comparison.md
    String price = (String) template.convertSendAndReceive("", "prices", item);
    // End of task 5 of docs/comparison.md
    return String.valueOf(price);
  }

  @Override
  public void publishBatch(List<Order> batch, Consumer<Object> log) {
    // Task 6 of docs/comparison.md
    template.invoke(
        t -> {
          batch.forEach(order -> t.convertAndSend("", "orders", order));
          t.waitForConfirmsOrDie(30_000);
          return null;
        });
    // End of task 6 of docs/comparison.md
  }

  @Override
  public void publishWithRateLimit(Order order) throws Exception {
    // Task 7 of docs/comparison.md
    var config =
        RateLimiterConfig.custom()
            .limitForPeriod(5)
            .limitRefreshPeriod(Duration.ofMillis(10))
            .timeoutDuration(Duration.ofSeconds(30))
            .build();
    var limiter = RateLimiter.of("orders", config);
    if (!limiter.acquirePermission()) throw new TimeoutException("rate limit exceeded");
    template.convertAndSend("", "orders", order);
    // End of task 7 of docs/comparison.md
  }

  @Override
  public void measureLatency(Order order, PrintStream out) throws Exception {
    // Task 8 of docs/comparison.md
    var latency = new ConcurrentHistogram(2);
    var sent = new CorrelationData();
    long start = System.nanoTime();
    var recorded = sent.getFuture().thenRun(() -> latency.recordValue(System.nanoTime() - start));
    template.convertAndSend("", "orders", order, sent);
    recorded.get(5, SECONDS);
    latency.outputPercentileDistribution(out, 1e6);
    // End of task 8 of docs/comparison.md
  }

  @Override
  public void shutDown(ExecutorService handlers) {
    context.close(); // Spring Boot also does this at SIGTERM
  }

  @Override
  public void close() {
    context.close();
  }
}
