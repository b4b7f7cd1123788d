package shop;

import io.floatvalve.Messaging;
import io.floatvalve.spring.internal.connection.BootBeans;
import java.util.function.Supplier;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.ContainerCustomizer;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.RabbitListenerEndpointRegistry;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.annotation.Configurations;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** A small Spring Boot application with {@code @RabbitListener}s, with or without the switch. */
final class ListenerService implements AutoCloseable {
  static final String SIMPLE = "spring.rabbitmq.listener.simple.";

  final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();

  private String configurations = Applications.RABBIT + "|FloatvalveActuator|Boot3Health";

  interface Work {
    void handle(String body) throws Exception;
  }

  record Listener(Work work) {
    @RabbitListener(id = "listener", queues = "#{'${queues}'.split(',')}")
    void handle(String body) throws Exception {
      work.handle(body);
    }
  }

  ListenerService(int port, boolean switched) {
    this(switched);
    with("spring.rabbitmq.host=127.0.0.1", "spring.rabbitmq.port=" + port);
  }

  /** Creates an application whose properties name no broker. */
  ListenerService(boolean switched) {
    if (switched) {
      with("floatvalve.rabbit-listeners=true");
    }
    LoggingSystem.get(getClass().getClassLoader()).setLogLevel(null, LogLevel.WARN);
  }

  ListenerService with(String... properties) {
    TestPropertyValues.of(properties).applyTo(context);
    return this;
  }

  <B> ListenerService withBean(Class<B> type, Supplier<B> bean) {
    context.registerBean(type, bean);
    return this;
  }

  ListenerService withoutRabbitAutoConfiguration() {
    configurations = configurations.replace("Rabbit|", "");
    return this;
  }

  ListenerService withActuatorsMeters() {
    configurations += "|Metrics|CompositeMeterRegistry|SimpleMetricsExport|RabbitMetrics";
    return this;
  }

  interface Customizer extends ContainerCustomizer<SimpleMessageListenerContainer> {}

  ListenerService customize(Customizer customizer) {
    return withBean(Customizer.class, () -> customizer);
  }

  ListenerService start(String queues, Work work) {
    return with("queues=" + queues).withBean(Listener.class, () -> new Listener(work)).start();
  }

  ListenerService start() {
    context.register(
        Configurations.getClasses(
            AutoConfigurations.of(Applications.autoConfigurations(configurations))));
    context.refresh();
    return this;
  }

  SimpleMessageListenerContainer container() {
    return (SimpleMessageListenerContainer)
        context.getBean(RabbitListenerEndpointRegistry.class).getListenerContainer("listener");
  }

  RabbitTemplate template() {
    return context.getBean(RabbitTemplate.class);
  }

  /** Returns the status that Floatvalve reports to Spring Boot, followed by the details. */
  String health() {
    return BootBeans.call(context.getBean("floatvalveHealthContributor"), "health").toString();
  }

  String explain() {
    return context.getBean(Messaging.class).explain();
  }

  boolean floatvalveConsumes(String queue) {
    return explain().contains("'" + queue + "'");
  }

  @Override
  public void close() {
    context.close();
  }

  /**
   * Handles the queue in a process of its own. It prints each message, and hangs at a given one.
   */
  public static void main(String[] arguments) {
    new ListenerService(Integer.parseInt(arguments[0]), Boolean.parseBoolean(arguments[1]))
        .start(
            arguments[2],
            body -> {
              System.out.println("call " + body);
              if (body.equals(arguments[3])) {
                System.in.read();
                Runtime.getRuntime().halt(1); // the test has ended without killing this process
              }
            });
  }
}
