package migration;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.rabbitmq.RequestException;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.ParameterizedTypeReference;

/** Request and reply with spring-rabbit on the other side. Floatvalve loses its connections. */
@NeedsRabbit
final class SpringRequestReplyTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final String QUEUE = "quotes";
  private static final int CUT_DURING = 2;

  private final RabbitNode node;
  private final FaultProxy proxy;
  private final RabbitMessaging messaging;
  private final List<Integer> handled = new CopyOnWriteArrayList<>();

  record Order(int id, String customer) {}

  record Invoice(int order, long cents) {}

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration(excludeName = "io.floatvalve.spring.FloatvalveAutoConfiguration")
  static class Quotes {
    private final Consumer<Order> bill;

    Quotes(Consumer<Order> bill) {
      this.bill = bill;
    }

    @Bean
    static JacksonJsonMessageConverter json() {
      return new JacksonJsonMessageConverter();
    }

    @RabbitListener(queues = QUEUE)
    Invoice quote(Order order) {
      bill.accept(order);
      return invoice(order.id());
    }
  }

  SpringRequestReplyTest(RabbitNode node) throws IOException {
    this.node = node;
    proxy = FaultProxy.to(node.host(), node.port());
    messaging =
        RabbitMessaging.create(
            node.uri().replace(node.host() + ":" + node.port(), proxy.host() + ":" + proxy.port()));
    messaging.declare(RabbitQueue.classic(QUEUE));
  }

  @AfterEach
  void disconnect() {
    messaging.deleteQueue(QUEUE);
    messaging.close();
    proxy.close();
  }

  private static Invoice invoice(int order) {
    return new Invoice(order, 100L * order);
  }

  /** Waits for new connections after the cut, so that no later message is sent on a lost one. */
  private void handle(Order order) {
    boolean first = !handled.contains(order.id());
    handled.add(order.id());
    if (first && order.id() == CUT_DURING) {
      proxy.cut(FaultProxy.Cut.RESET);
      awaitReconnect();
    }
  }

  private ConfigurableApplicationContext startQuotes() {
    Consumer<Order> bill = this::handle;
    return new SpringApplicationBuilder(Quotes.class)
        .initializers(context -> context.getBeanFactory().registerSingleton("bill", bill))
        .run(
            "--spring.rabbitmq.addresses=" + node.uri(),
            "--spring.config.name=quotes", // application.properties belongs to the outbox
            "--spring.main.banner-mode=off");
  }

  private void awaitReconnect() {
    eventually().until(() -> Readings.count(messaging, "publisher.reconnects") > 0);
  }

  @Test
  void springListener_answersBeforeAndAfterALostConnection() {
    var spring = startQuotes();
    try (var quotes =
        messaging
            .requester(QUEUE, JsonCodec.of(Order.class), JsonCodec.of(Invoice.class))
            .timeout(LIMIT)
            .open()) {
      assertThat(quotes.request(new Order(1, "Ada"))).isEqualTo(invoice(1));

      assertThatThrownBy(() -> quotes.request(new Order(CUT_DURING, "Ada")))
          .isInstanceOf(RequestException.class)
          .hasMessageContainingAll("reply queue was lost", "may have been handled");

      awaitReconnect();
      assertThat(quotes.request(new Order(3, "Ada"))).isEqualTo(invoice(3));
      assertThat(handled).containsExactly(1, 2, 3);
    } finally {
      spring.close();
    }
  }

  @Test
  void springTemplate_getsItsReplyThroughAnExchange() {
    messaging.declare(RabbitQueue.classic("answers"));
    messaging.bind("answers", "amq.direct", "quoted");
    messaging
        .consumer(QUEUE, Codec.text())
        .startReplying(Codec.text(), request -> "re " + request.value());
    var connections = new CachingConnectionFactory(URI.create(node.uri()));
    var template = new RabbitTemplate(connections);
    template.setReplyAddress("amq.direct/quoted");
    template.setReplyTimeout(LIMIT.toMillis());
    var answers = new SimpleMessageListenerContainer(connections);
    answers.setQueueNames("answers");
    answers.setMessageListener(template);
    try {
      answers.start();
      assertThat(template.convertSendAndReceive(QUEUE, "tea")).isEqualTo("re tea");
    } finally {
      answers.stop();
      connections.destroy();
      messaging.deleteQueue("answers");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void springTemplate_getsEachReplyDespiteALostConnection(boolean temporaryQueues) {
    messaging
        .consumer(QUEUE, JsonCodec.of(Order.class))
        .startReplying(
            JsonCodec.of(Invoice.class),
            request -> {
              handle(request.value());
              return invoice(request.value().id());
            });
    var connections = new CachingConnectionFactory(URI.create(node.uri()));
    var template = new RabbitTemplate(connections);
    template.setMessageConverter(new JacksonJsonMessageConverter());
    template.setUseTemporaryReplyQueues(temporaryQueues); // otherwise, direct reply-to
    template.setReplyTimeout(LIMIT.toMillis());
    try {
      for (int id = 1; id <= 3; id++) {
        Invoice reply =
            template.convertSendAndReceiveAsType(
                QUEUE, new Order(id, "Ada"), new ParameterizedTypeReference<Invoice>() {});
        assertThat(reply).isEqualTo(invoice(id));
      }
      assertThat(handled).containsOnlyOnce(3);
    } finally {
      template.stop();
      connections.destroy();
    }
  }
}
