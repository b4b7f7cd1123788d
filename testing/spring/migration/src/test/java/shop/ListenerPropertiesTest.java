package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.amqp.core.AmqpAdmin;
import org.springframework.amqp.core.BindingBuilder;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.DirectExchange;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Scope;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

/**
 * The listener properties of spring-rabbit. With its counterpart, a property has the same result in
 * both libraries. Without it, there is a warning at the start.
 */
@NeedsRabbit
@ExtendWith(OutputCaptureExtension.class)
final class ListenerPropertiesTest {

  private static final String SIMPLE = "spring.rabbitmq.listener.simple.";
  private static final String DEFAULTS = "floatvalve.defaults.consumer.";
  private static final List<String> LIBRARIES = List.of("spring", "floatvalve");

  private final RabbitNode broker;
  private final String name = "shop-" + UUID.randomUUID();

  ListenerPropertiesTest(RabbitNode broker) {
    this.broker = broker;
  }

  /** The same method in both libraries. It waits at "wait", and throws at "fail". */
  static class Shop {
    final Map<String, AtomicInteger> calls =
        Map.of("spring", new AtomicInteger(), "floatvalve", new AtomicInteger());
    final Semaphore gate = new Semaphore(0);

    @RabbitListener(queues = "${name}.spring")
    void withSpring(String text) throws InterruptedException {
      handle("spring", text);
    }

    @FloatvalveListener(value = "${name}.floatvalve", name = "moved")
    void withFloatvalve(String text) throws InterruptedException {
      handle("floatvalve", text);
    }

    private void handle(String library, String text) throws InterruptedException {
      calls.get(library).incrementAndGet();
      if (text.equals("fail")) {
        throw new IllegalStateException("planned failure of the listener");
      }
      gate.acquire();
    }

    /** No queue has a routing key for dead letters, so each of them keeps its own. */
    @Bean
    static Declarables topology(@Value("${name}") String name) {
      Declarables all = new Declarables();
      DirectExchange exchange = new DirectExchange(name);
      all.getDeclarables().add(exchange);
      for (String library : LIBRARIES) {
        Queue queue = QueueBuilder.durable(name + "." + library).deadLetterExchange(name).build();
        Queue dead = new Queue(queue.getName() + ".dead");
        all.getDeclarables()
            .addAll(
                List.of(queue, dead, BindingBuilder.bind(dead).to(exchange).with(queue.getName())));
      }
      return all;
    }
  }

  private ApplicationContextRunner application(Stream<String> properties) {
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(Applications.rabbitAutoConfigurations()))
        .withUserConfiguration(Shop.class)
        .withPropertyValues("name=" + name, "spring.rabbitmq.port=" + broker.port())
        .withPropertyValues(properties.toArray(String[]::new));
  }

  private static Stream<String> with(String prefix, String properties) {
    return Stream.of(properties.split(" ")).filter(each -> !each.isEmpty()).map(prefix::concat);
  }

  /** What the guide sets for each service, and what replaces or adds to it. */
  private Stream<String> byTheGuide(String more) {
    return with(DEFAULTS, "concurrency=1 dead-letter-exchange=" + name + " " + more);
  }

  /** Ten messages go to each library. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # spring-rabbit                | Floatvalve         | text | result
          prefetch=4                     | prefetch=4         | wait | 1 calls, 6 ready, 0 dead
          concurrency=3 prefetch=1       | concurrency=3 prefetch=3 | wait | 3 calls, 7 ready, 0 dead
          auto-startup=false             | auto-startup=false | wait | 0 calls, 10 ready, 0 dead
          default-requeue-rejected=false | max-attempts=1     | fail | 10 calls, 0 ready, 10 dead
          retry.enabled=true retry.initial-interval=10ms ATTEMPTS_3 | max-attempts=3 retry-delays=10ms | fail | 30 calls, 0 ready, 10 dead
          """)
  void counterpart_hasTheSameResult(
      String spring, String floatvalve, String text, String result, CapturedOutput log) {
    String ofThisBoot =
        spring.replace(
            "ATTEMPTS_3",
            propertiesOfBoot().contains(SIMPLE + "retry.max-retries")
                ? "retry.max-retries=2"
                : "retry.max-attempts=3");
    application(Stream.concat(with(SIMPLE, ofThisBoot), byTheGuide(floatvalve)))
        .run(
            context -> {
              try {
                LIBRARIES.forEach(library -> send(context, library, text));
                eventually()
                    .during(ofMillis(200))
                    .untilAsserted(
                        () ->
                            assertThat(LIBRARIES.stream().map(each -> result(context, each)))
                                .containsExactly(result, result));
              } finally {
                context.getBean(Shop.class).gate.release(100);
              }
            });
    assertThat(log).doesNotContain("@FloatvalveListener");
  }

  private void send(BeanFactory context, String library, String text) {
    for (int i = 0; i < 10; i++) {
      context.getBean(RabbitTemplate.class).convertAndSend(name + "." + library, text);
    }
  }

  private String result(BeanFactory context, String library) {
    AmqpAdmin admin = context.getBean(AmqpAdmin.class);
    return "%s calls, %s ready, %s dead"
        .formatted(
            context.getBean(Shop.class).calls.get(library),
            admin.getQueueInfo(name + "." + library).getMessageCount(),
            admin.getQueueInfo(name + "." + library + ".dead").getMessageCount());
  }

  @Test
  void eachPropertyWithoutItsCounterpart_isAWarning(CapturedOutput log) {
    List<String> all =
        propertiesOfBoot().stream()
            .filter(each -> !each.matches(".*\\.(type|observation-enabled|stateless)"))
            .toList();
    application(all.stream().map(each -> each + "=" + unusualValue(each)))
        .withPropertyValues("spring.rabbitmq.listener.type=direct") // which has no batches
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(all)
        .hasSizeGreaterThan(25)
        .allSatisfy(
            each ->
                assertThat(log)
                    .contains(each + " does not apply to the @FloatvalveListener [moved]"));
    assertThat(log)
        .contains(
            "concurrency does not apply to the @FloatvalveListener [moved]. Set "
                + DEFAULTS
                + "concurrency.",
            "auto-startup does not apply to the @FloatvalveListener [moved]. Set "
                + DEFAULTS
                + "auto-startup.",
            "prefetch does not apply to the @FloatvalveListener [moved]. Floatvalve adapts",
            "startNonBlocking")
        .doesNotContain(DEFAULTS + "prefetch", "discard-failed");
  }

  private static String unusualValue(String property) {
    return switch (property.substring(property.lastIndexOf('.') + 1)) {
      case "acknowledge-mode" -> "manual";
      case "auto-startup", "default-requeue-rejected", "de-batching-enabled" -> "false";
      case "missing-queues-fatal" -> "false";
      case "enabled", "force-stop", "consumer-batch-enabled", "native-listener" -> "true";
      default -> "2";
    };
  }

  /** Returns the listener properties that this release of Spring Boot describes. */
  private static Set<String> propertiesOfBoot() {
    Pattern property =
        Pattern.compile(
            "\"(spring\\.rabbitmq\\.listener\\.[a-z.-]+)\",\\s+\"type\": \"(java|.*AcknowledgeMode)");
    Set<String> all = new TreeSet<>();
    try {
      for (var file :
          new PathMatchingResourcePatternResolver()
              .getResources("classpath*:META-INF/spring-configuration-metadata.json")) {
        property
            .matcher(file.getContentAsString(StandardCharsets.UTF_8))
            .results()
            .forEach(each -> all.add(each.group(1)));
      }
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    return all;
  }

  static class QueueFactory {
    @Bean
    @Scope("prototype")
    Queue queueOfTenant(UUID tenant) {
      return new Queue(tenant.toString());
    }
  }

  @Test
  void annotationAlone_saysWhatChanges(CapturedOutput log) {
    LoggingSystem.get(getClass().getClassLoader())
        .setLogLevel("io.floatvalve.spring", LogLevel.INFO);
    application(Stream.of())
        .withBean("ownFactory", SimpleRabbitListenerContainerFactory.class)
        .withUserConfiguration(QueueFactory.class)
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(log)
        .contains(
            "[moved] runs 16 calls at once",
            "Set floatvalve.consumers.moved.dead-letter-exchange=" + name + ".",
            "The bean ownFactory",
            "would reject its content type")
        .doesNotContain("a ConnectionFactory");
  }

  @Test
  void listenerWithAnOrderByKey_hasChosenItsConcurrency(CapturedOutput log) {
    application(
            Stream.of(
                "floatvalve.consumers.moved.ordered-by-key=true",
                "floatvalve.consumers.moved.assume-single-consumer=true"))
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(log)
        .contains("Set floatvalve.consumers.moved.dead-letter-exchange")
        .doesNotContain("runs 16 calls at once");
  }

  @Test
  void connectionFactoryBeanForAnotherHost_isNamed_untilFloatvalveHasItsOwnAddress(
      CapturedOutput log) {
    ApplicationContextRunner application =
        application(byTheGuide(""))
            .withBean(
                "shopBroker",
                CachingConnectionFactory.class,
                () -> new CachingConnectionFactory(broker.host(), broker.port()));

    application
        .withPropertyValues("floatvalve.uri=" + broker.uri())
        .run(context -> assertThat(context).hasNotFailed());
    assertThat(log).doesNotContain("shopBroker, a ConnectionFactory");

    application
        .withPropertyValues("spring.rabbitmq.host=localhost") // not the name that the bean uses
        .run(context -> assertThat(context).hasNotFailed());
    assertThat(log).contains("The bean shopBroker, a ConnectionFactory", "Set floatvalve.uri");
  }

  @Test
  void deletedQueue_isDeclaredAgain() {
    // A listener of spring-rabbit would declare all beans again by itself.
    application(Stream.concat(with(SIMPLE, "auto-startup=false"), byTheGuide("auto-startup=true")))
        .run(
            context -> {
              AmqpAdmin admin = context.getBean(AmqpAdmin.class);
              Shop shop = context.getBean(Shop.class);
              shop.gate.release(10);
              admin.deleteQueue(name + ".floatvalve");

              eventually().until(() -> admin.getQueueInfo(name + ".floatvalve") != null);
              send(context, "floatvalve", "wait");
              eventually().until(() -> shop.calls.get("floatvalve").get() == 10);
            });
  }
}
