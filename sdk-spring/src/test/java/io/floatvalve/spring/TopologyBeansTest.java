package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitExchange;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.test.InMemoryRabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Primary;

@NeedsRabbit
@ExtendWith(OutputCaptureExtension.class)
final class TopologyBeansTest {

  private final RabbitNode broker;
  private final String name = "orders-" + UUID.randomUUID();

  TopologyBeansTest(RabbitNode broker) {
    this.broker = broker;
  }

  private ApplicationContextRunner application(Class<?>... beans) {
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
        .withPropertyValues("floatvalve.uri=" + broker.uri(), "name=" + name)
        .withUserConfiguration(beans);
  }

  static class Topology {
    @Bean
    RabbitQueue queue(@Value("${name}") String name) {
      return RabbitQueue.classic(name).bind(name, "");
    }

    @Bean
    RabbitExchange exchange(@Value("${name}") String name) {
      return RabbitExchange.of(name, "fanout");
    }
  }

  static class Sender {
    Sender(RabbitMessaging messaging, @Value("${name}") String name) {
      Publisher<String> publisher = messaging.exchangePublisher(name, "", Codec.text()).open();
      publisher.publish("first");
    }
  }

  /** Its beans can only be created after the connection. */
  static class Receiver extends Topology {
    final List<String> received = new CopyOnWriteArrayList<>();

    Receiver(RabbitMessaging messaging) {}

    @FloatvalveListener("${name}")
    void on(String text) {
      received.add(text);
    }
  }

  private long publishAndCount() throws Exception {
    var factory = new ConnectionFactory();
    factory.setUri(broker.uri());
    try (var connection = factory.newConnection()) {
      var channel = connection.createChannel();
      channel.confirmSelect();
      channel.basicPublish(name, "", null, new byte[] {'a'});
      channel.waitForConfirmsOrDie();
      return channel.messageCount(name);
    }
  }

  @Test
  void beans_existBeforeTheFirstPublish() {
    application(Sender.class, Topology.class)
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              assertThat(publishAndCount()).isEqualTo(2);
            });
  }

  @Test
  void lazyApplication_declaresThemUnasked() {
    application(Topology.class)
        .withInitializer(
            context ->
                context.addBeanFactoryPostProcessor(
                    new LazyInitializationBeanFactoryPostProcessor()))
        .run(context -> assertThat(publishAndCount()).isEqualTo(1));
  }

  @Lazy
  static class LazyPublishers {
    @Bean
    Publisher<String> ofLazyClass() {
      throw new AssertionError("a bean of a class with @Lazy was created");
    }
  }

  static class DeclaredByPublisher {
    final List<String> received = new CopyOnWriteArrayList<>();

    @Bean
    Publisher<String> orders(Messaging messaging, @Value("${name}") String name) {
      messaging.declare(name);
      return messaging.publisher(name, Codec.text()).open();
    }

    @Bean
    @Lazy
    Publisher<String> neverUsed() {
      throw new AssertionError("a bean with @Lazy was created");
    }

    @FloatvalveListener("${name}")
    void on(String text) {
      received.add(text);
    }
  }

  @Test
  void lazyApplication_letsAPublisherDeclareTheQueueOfAListener() {
    application(DeclaredByPublisher.class, LazyPublishers.class)
        .withPropertyValues("spring.main.lazy-initialization=true")
        .withInitializer(
            context ->
                context.addBeanFactoryPostProcessor(
                    new LazyInitializationBeanFactoryPostProcessor()))
        .run(
            context -> {
              context.getBean(Messaging.class).publisher(name, Codec.text()).open().publish("a");
              eventually()
                  .until(() -> context.getBean(DeclaredByPublisher.class).received.contains("a"));
            });
  }

  @Test
  void beansOfAClassThatNeedsTheConnection_existBeforeItsListener() {
    application(Receiver.class)
        .run(
            context -> {
              publishAndCount();
              eventually().until(() -> context.getBean(Receiver.class).received.contains("a"));
            });
  }

  static class TwoBrokers {
    @Bean
    Messaging other() {
      return InMemoryRabbitMessaging.create();
    }

    @Bean
    @Primary
    Messaging own(@Value("${floatvalve.uri}") String uri) {
      return RabbitMessaging.create(uri);
    }
  }

  @Test
  void primaryMessaging_getsThemAlthoughAnotherIsCreatedFirst() {
    application(TwoBrokers.class, Topology.class)
        .run(context -> assertThat(publishAndCount()).isEqualTo(1));
  }

  @Test
  void rejectedDeclaration_isAWarning(CapturedOutput log) {
    application()
        .withBean("orders", RabbitQueue.class, () -> RabbitQueue.classic(name).bind("missing", ""))
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(log).containsPattern("The bean orders is not declared: .*missing");
  }
}
