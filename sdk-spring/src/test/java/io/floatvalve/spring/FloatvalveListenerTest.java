package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.test.InMemoryMessaging;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.scheduling.annotation.Async;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.json.JsonMapper;

final class FloatvalveListenerTest {
  record Order(String customerName) {}

  private static final Order ORDER = new Order("Zoë");
  private static final String JSON = "{\"customer_name\":\"Zoë\"}";

  private final InMemoryMessaging messaging = InMemoryMessaging.create();
  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
          .withBean(Messaging.class, () -> messaging);

  abstract static class Base<T> {
    final Map<String, Object> received = new ConcurrentHashMap<>();

    @FloatvalveListener("inherited")
    void inherited(Delivery<T> delivery) {
      received.put("inherited", delivery.value());
    }
  }

  static final class Signatures extends Base<Order> {
    @FloatvalveListener("${queue}")
    void value(Order order) {
      received.put("value", order);
    }

    @FloatvalveListener(value = "values", batchSize = "${size:2}", batchWait = "1h")
    void values(List<Order> orders) {
      received.put("values", orders);
    }

    @FloatvalveListener("deliveries")
    void deliveries(List<Delivery<Order>> all) {
      received.put("deliveries", all.get(0).value());
    }

    @FloatvalveListener("array")
    void array(Delivery<List<Order>> delivery) {
      received.put("array", delivery.value());
    }

    @FloatvalveListener("text")
    void text(String text) {
      received.put("text", text);
    }

    @FloatvalveListener("message")
    void message(Message message) {
      received.put("message", new String(message.payload(), UTF_8));
    }
  }

  private ApplicationContextRunner withSnakeCase(int jackson) {
    return jackson == 3
        ? application.withBean(
            JsonMapper.class,
            () ->
                JsonMapper.builder()
                    .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
                    .build())
        : application.withBean(
            ObjectMapper.class,
            () ->
                new ObjectMapper()
                    .setPropertyNamingStrategy(
                        com.fasterxml.jackson.databind.PropertyNamingStrategies.SNAKE_CASE));
  }

  private void send(String queue, String text) {
    messaging.publisher(queue, Codec.text()).open().publish(text);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void eachSignature_isDecodedByTheApplicationsMapper(int jackson) {
    withSnakeCase(jackson)
        .withBean(Signatures.class, Signatures::new, definition -> definition.setLazyInit(true))
        .withPropertyValues("queue=value")
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              List.of("inherited", "value", "values", "values", "deliveries", "text", "message")
                  .forEach(queue -> send(queue, JSON));
              send("array", "[" + JSON + "]");

              var received = context.getBean(Signatures.class).received;
              eventually().until(() -> received.size() == 7);
              assertThat(received)
                  .isEqualTo(
                      Map.of(
                          "inherited",
                          ORDER,
                          "value",
                          ORDER,
                          "values",
                          List.of(ORDER, ORDER),
                          "deliveries",
                          ORDER,
                          "array",
                          List.of(ORDER),
                          "text",
                          JSON,
                          "message",
                          JSON));
            });
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void jsonCodecs_useTheMapperAndTheCharset(int jackson) {
    withSnakeCase(jackson)
        .run(
            context -> {
              Codec<Order> codec = context.getBean(JsonCodecs.class).of(Order.class);
              Message latin =
                  Message.builder(JSON.getBytes(ISO_8859_1))
                      .contentType("application/json; charset=iso-8859-1")
                      .build();

              assertThat(codec.encode(ORDER).payload()).asString(UTF_8).isEqualTo(JSON);
              assertThat(codec.decode(latin)).isEqualTo(ORDER);
              assertThatThrownBy(() -> codec.decode(Message.of("null".getBytes(UTF_8))))
                  .hasMessageContaining("JSON value null");
            });
  }

  static final class OwnCodec extends Base<Order> implements Codec<Order> {
    @Override
    public Message encode(Order order) {
      return Message.of(order.customerName().getBytes(UTF_8));
    }

    @Override
    public Order decode(Message message) {
      return new Order(new String(message.payload(), UTF_8));
    }
  }

  @Test
  void codecBean_decodesItsType() {
    application
        .withBean(OwnCodec.class)
        .run(
            context -> {
              send("inherited", "Zoë");
              messaging.awaitIdle();
              assertThat(context.getBean(OwnCodec.class).received)
                  .containsEntry("inherited", ORDER);
            });
  }

  static final class TwoParameters {
    @FloatvalveListener("q")
    void bill(Order order, String header) {}
  }

  static final class Result {
    @FloatvalveListener("q")
    Order bill(Order order) {
      return order;
    }
  }

  static final class Wildcard {
    @FloatvalveListener("q")
    void bill(List<?> orders) {}
  }

  static final class Foreign {
    @FloatvalveListener("q")
    void bill(org.springframework.amqp.core.Message order) {}
  }

  static final class Asynchronous {
    @Async
    @FloatvalveListener("q")
    void bill(Order order) {}
  }

  static final class Expression {
    @FloatvalveListener("#{queue.name}")
    void bill(Order order) {}
  }

  static final class Placeholder {
    @FloatvalveListener("${no.such.queue}")
    void bill(Order order) {}
  }

  static final class Range {
    @FloatvalveListener(value = "q", concurrency = "1-5")
    void bill(Order order) {}
  }

  static final class NoList {
    @FloatvalveListener(value = "q", batchSize = "5")
    void bill(Order order) {}
  }

  @ParameterizedTest
  @CsvSource({
    "TwoParameters, one parameter",
    "Result, return void",
    "Wildcard, type of the values",
    "Foreign, another library",
    "Asynchronous, @Async",
    "Expression, is an expression",
    "Placeholder, no.such.queue",
    "Range, concurrency must be a number",
    "NoList, need a List"
  })
  void wrongListener_isReportedWithItsMethod(String bean, String problem) throws Exception {
    application
        .withBean(Class.forName(getClass().getName() + "$" + bean))
        .run(
            context ->
                assertThat(context).getFailure().hasMessageContainingAll(bean + ".bill", problem));
  }

  static final class WithPattern {
    final Set<String> sources = ConcurrentHashMap.newKeySet();

    @FloatvalveListener(value = "${topic:}", topicPattern = "${pattern}")
    void handle(Delivery<String> delivery) {
      sources.add(delivery.source());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"orders-.*", "orders-[a-z]{2}", ".*-(eu|us)", "[^r]\\S+"})
  void topicPattern_readsTheMatchingTopics(String pattern) {
    application
        .withBean(WithPattern.class)
        .withPropertyValues("pattern=" + pattern)
        .run(
            context -> {
              List.of("orders-eu", "orders-us", "refunds").forEach(topic -> send(topic, "text"));
              messaging.awaitIdle();

              assertThat(context.getBean(WithPattern.class).sources)
                  .containsOnly("orders-eu", "orders-us");
            });
  }

  @ParameterizedTest
  @CsvSource({
    "'', orders-(, Unclosed group",
    "'', shop/.*/orders, one namespace",
    "orders, orders.*, not both"
  })
  void wrongTopicPattern_failsTheStart(String topic, String pattern, String reason) {
    application
        .withBean(WithPattern.class)
        .withPropertyValues("topic=" + topic, "pattern=" + pattern)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContainingAll("WithPattern.handle", reason));
  }
}
