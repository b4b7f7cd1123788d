package shop;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.RabbitNode;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Function;
import java.util.stream.Stream;
import org.springframework.amqp.core.AmqpAdmin;
import org.springframework.amqp.core.Declarable;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.annotation.RabbitListenerAnnotationBeanPostProcessor;
import org.springframework.amqp.rabbit.annotation.RabbitListenerConfigurer;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.validation.beanvalidation.LocalValidatorFactoryBean;

/**
 * An application in which each library calls the same listener methods, from queues of its own. The
 * queue of a {@code @FloatvalveListener} must have the name of its method.
 */
final class BothLibraries implements AutoCloseable {
  static final String DEAD = "both.dead";
  private static final BlockingQueue<Object> RESULTS = new LinkedBlockingQueue<>();

  /** The result for a message that the method did not handle. spring-rabbit stores no reason. */
  record Dead(String reason, int attempts) {}

  private final Class<?> listeners;
  private final ConfigurableApplicationContext context;
  private final RabbitTemplate template;

  BothLibraries(RabbitNode broker, Class<?> listeners, Class<?>... converter) {
    RESULTS.clear();
    this.listeners = listeners;
    context =
        new SpringApplicationBuilder(Service.class, listeners)
            .sources(converter)
            .properties(
                queuesOf(listeners)
                    .map(name -> "floatvalve.consumers." + name + ".dead-letter=" + DEAD)
                    .toArray(String[]::new))
            .properties(
                "listeners=" + listeners.getName(),
                "spring.rabbitmq.port=" + broker.port(),
                "spring.rabbitmq.listener.type=direct",
                "spring.rabbitmq.listener.direct.default-requeue-rejected=false",
                "spring.jackson.property-naming-strategy=SNAKE_CASE",
                "spring.main.banner-mode=off",
                "spring.main.web-application-type=none",
                "logging.level.root=error",
                "logging.level.org.springframework.amqp=off",
                "logging.level.io.floatvalve.spring.FloatvalveListener=warn")
            .run();
    template = context.getBean(RabbitTemplate.class);
  }

  /** An application with none of Spring Boot's own beans. */
  static ApplicationContextRunner onlyFloatvalve(RabbitNode broker) throws ClassNotFoundException {
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                Class.forName("io.floatvalve.spring.FloatvalveAutoConfiguration")))
        .withPropertyValues("floatvalve.uri=" + broker.uri());
  }

  private static Stream<String> queuesOf(Class<?> listeners) {
    return Stream.of(listeners.getDeclaredMethods())
        .filter(each -> each.isAnnotationPresent(FloatvalveListener.class))
        .map(Method::getName);
  }

  /** Called by the listener methods. */
  static void got(Object argument) {
    RESULTS.add(argument);
  }

  Message convert(Function<MessageConverter, Message> message) {
    return message.apply(template.getMessageConverter());
  }

  Object toFloatvalve(String method, Message message) throws InterruptedException {
    send(method, message);
    return nextResult();
  }

  Object toSpringRabbit(String method, Message message) throws InterruptedException {
    String queue = "spring." + method;
    if (context.getBean(AmqpAdmin.class).getQueueInfo(queue).getConsumerCount() == 0) {
      addRabbitListener(method, queue);
    }
    send(queue, message);
    return nextResult();
  }

  void send(String queue, Message message) {
    template.send(queue, message);
  }

  Object nextResult() throws InterruptedException {
    return Objects.requireNonNull(RESULTS.poll(30, SECONDS), "neither a call nor a dead letter");
  }

  /** Does what spring-rabbit does when it finds {@code @RabbitListener} on the method. */
  private void addRabbitListener(String name, String queue) {
    Method method =
        Stream.of(listeners.getDeclaredMethods())
            .filter(each -> each.getName().equals(name))
            .findAny()
            .orElseThrow();
    ReflectionTestUtils.invokeMethod(
        context.getBean(RabbitListenerAnnotationBeanPostProcessor.class),
        "processAmqpListener",
        AnnotationUtils.synthesizeAnnotation(
            Map.of("queues", new String[] {queue}), RabbitListener.class, method),
        method,
        context.getBean(listeners),
        "listeners");
  }

  @Override
  public void close() {
    context.close();
  }

  @EnableAutoConfiguration(
      excludeName = {
        "org.springframework.boot.autoconfigure.pulsar.PulsarAutoConfiguration",
        "org.springframework.boot.pulsar.autoconfigure.PulsarAutoConfiguration",
        "org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration",
        "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration"
      })
  static class Service {
    @Bean
    Declarables queues(@Value("${listeners}") Class<?> listeners) {
      Stream<Declarable> queues =
          queuesOf(listeners)
              .flatMap(name -> Stream.of(name, "spring." + name))
              .map(
                  name ->
                      QueueBuilder.durable(name)
                          .deadLetterExchange("")
                          .deadLetterRoutingKey(DEAD)
                          .build());
      return new Declarables(
          Stream.concat(queues, Stream.of(QueueBuilder.durable(DEAD).build())).toList());
    }

    @Bean
    RabbitListenerConfigurer validation(LocalValidatorFactoryBean validator) {
      return registrar -> registrar.setValidator(validator);
    }

    @FloatvalveListener(DEAD)
    void dead(io.floatvalve.Message letter) {
      got(
          new Dead(
              (String) letter.headers().getOrDefault("x-floatvalve-reason", ""),
              ((Number) letter.headers().getOrDefault("x-floatvalve-attempts", 1)).intValue()));
    }
  }
}
