package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks that an application is notified if the broker allows no more channels or connections, and
 * that it continues when the limit is no longer reached.
 */
@NeedsRabbit(ownProcess = true)
class BrokerLimitsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(120);
  private static final int CHANNELS = 6;
  private static RabbitNode node;

  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final Set<String> handled = ConcurrentHashMap.newKeySet();

  @BeforeAll
  static void startBroker() {
    node = RabbitNode.start(List.of("channel_max = " + CHANNELS));
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  private RabbitMessaging connect() {
    return RabbitMessaging.builder().uri(node.uri()).onEvent(events::add).build();
  }

  private void awaitEvent(RabbitMessaging messaging, String reason) {
    eventually()
        .atMost(TIMEOUT)
        .until(() -> events.stream().anyMatch(e -> e.text().contains(reason)));
    assertThat(messaging.health().status()).isNotEqualTo(Health.Status.UP);
  }

  @Test
  void consumer_waitsUntilAChannelIsFree() {
    node.ctl("set_user_limits", "guest", "{\"max-connections\": 2}");
    try (RabbitMessaging messaging = connect()) {
      messaging.declare("channels-" + (CHANNELS - 1));
      var publisher = messaging.publisher("channels-" + (CHANNELS - 1), Codec.text()).open();
      List<MessageConsumer> consumers = new ArrayList<>();
      for (int i = 0; i < CHANNELS; i++) {
        String queue = "channels-" + i;
        messaging.declare(queue);
        consumers.add(messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value())));
      }
      awaitEvent(messaging, "reached its channel_max of " + CHANNELS);
      assertThat(messaging.health().findings())
          .filteredOn(finding -> finding.code().equals("not-connected"))
          .isNotEmpty()
          .allSatisfy(
              finding ->
                  assertThat(finding.toString())
                      .contains("channel_max", "connection limit (2)")
                      .doesNotContain("network"));

      consumers.subList(0, CHANNELS - 1).forEach(MessageConsumer::close);
      publisher.publish("one");

      eventually().atMost(TIMEOUT).until(() -> handled.contains("one"));
    } finally {
      node.ctl("clear_user_limits", "guest", "max-connections");
    }
  }

  @Test
  void publisher_waitsUntilAConnectionIsAllowed() {
    node.ctl("set_user_limits", "guest", "{\"max-connections\": 1}");
    try (RabbitMessaging messaging = connect()) {
      messaging.declare("connections");
      var publisher = messaging.publisher("connections", Codec.text()).open();
      awaitEvent(messaging, "connection limit (1) is reached");

      node.ctl("clear_user_limits", "guest", "max-connections");

      eventually()
          .atMost(TIMEOUT)
          .until(() -> publisher.publishAsync("two").join().kind() == Kind.CONFIRMED);
    }
  }
}
