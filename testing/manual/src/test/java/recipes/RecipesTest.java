package recipes;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RecipesTest {
  private final Order order = new Order("1", "de");

  record Checkout(Publisher<Order> orders) {
    void place(Order order) {
      orders.publish(order, message -> message.routingKey("orders." + order.country()));
    }
  }

  private static GetResponse next(RabbitMessaging messaging, String queue) {
    return eventually()
        .until(() -> messaging.withChannel(c -> c.basicGet(queue, true)), Objects::nonNull);
  }

  @Test
  @NeedsRabbit
  void routingKey_choosesTheQueue(RabbitNode node) {
    try (var messaging = RabbitMessaging.create(node.uri())) {
      messaging.declare("orders.de");
      messaging.declare("orders.fr");

      var orders = messaging.exchangePublisher("", "", JsonCodec.of(Order.class)).open();
      orders.publish(order, message -> message.routingKey("orders." + order.country()));
      new Checkout(orders).place(new Order("2", "fr"));

      assertThat(next(messaging, "orders.de").getBody()).asString(UTF_8).contains("\"de\"");
      assertThat(next(messaging, "orders.fr").getBody()).asString(UTF_8).contains("\"fr\"");
      assertThatThrownBy(() -> new Checkout(orders).place(new Order("3", "xx")))
          .hasMessageContaining("returned (no route)");
    }
  }

  @Test
  @NeedsRabbit
  void delayedMessage_arrivesWhenItHasExpired(RabbitNode node) {
    try (var messaging = RabbitMessaging.create(node.uri())) {
      messaging.declare("reminders");
      messaging.declare(
          RabbitQueue.quorum("reminders.in-2s")
              .argument("x-message-ttl", 2_000)
              .argument("x-dead-letter-exchange", "")
              .argument("x-dead-letter-routing-key", "reminders")
              .argument("x-dead-letter-strategy", "at-least-once")
              .argument("x-overflow", "reject-publish"));
      var later = messaging.publisher("reminders.in-2s", JsonCodec.of(Order.class)).open();
      later.publish(order);

      assertThat(next(messaging, "reminders").getProps().getHeaders().get("x-first-death-reason"))
          .hasToString("expired");
    }
  }

  @Test
  void codecForJackson2_usesItsMapper() throws Exception {
    var mapper =
        new ObjectMapper().setPropertyNamingStrategy(PropertyNamingStrategies.UPPER_CAMEL_CASE);
    var codec = new Jackson2Codec<>(mapper, Order.class);

    assertThat(codec.encode(order).payload()).asString(UTF_8).contains("\"Country\":\"de\"");
    assertThat(codec.decode(codec.encode(order))).isEqualTo(order);
  }

  @ParameterizedTest
  @ValueSource(strings = {"recipes.md", "async.md", "kotlin.md"})
  void page_showsTheTestedCode(String name) throws IOException {
    String page = Files.readString(Path.of("../../docs", name));
    var blocks =
        Pattern.compile("(?s)<!-- (\\S+) -->\n```\\w+\n(.*?)```").matcher(page).results().toList();

    assertThat(blocks).hasSize(page.split("```\\w", -1).length - 1).isNotEmpty();
    for (var block : blocks) {
      assertThat(Files.readString(Path.of("src/test", block.group(1))))
          .containsIgnoringWhitespaces(block.group(2));
    }
  }
}
