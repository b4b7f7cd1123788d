package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Codec;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks what happens if one node of a cluster stops, and the application uses another node. */
@NeedsRabbit
@Tag("slow")
class ClusterTest {
  private static final int MESSAGES = 50;

  private static List<RabbitNode> nodes = List.of();

  private final RabbitNode stopped = nodes.get(0);
  private final RabbitNode used = nodes.get(1);

  @BeforeAll
  static void startNodes() {
    nodes = RabbitNode.startCluster(2);
  }

  @AfterAll
  static void closeNodes() {
    nodes.forEach(RabbitNode::close);
  }

  @Test
  void consumer_canStart_whileTheNodeOfItsQueueIsStopped() throws Exception {
    Set<String> handled = ConcurrentHashMap.newKeySet();
    try (ConsumerFixture fixture = new ConsumerFixture(stopped);
        RabbitMessaging messaging = RabbitMessaging.create(used.uri())) {
      String queue = fixture.queue("classic");
      fixture.publish(queue, 0, 1);
      stopped.stop();
      try {
        messaging.declare(queue);
        messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));
      } finally {
        stopped.restart();
      }
      await().atMost(TIMEOUT).until(() -> handled.contains("0"));
    }
  }

  @Test
  void retries_areNotDuplicated_ifTheNodeOfTheRetryQueueRestarts() throws Exception {
    Set<String> failed = ConcurrentHashMap.newKeySet();
    Map<String, Integer> retried = new ConcurrentHashMap<>();
    try (ConsumerFixture fixture = new ConsumerFixture(used);
        ConsumerFixture other = new ConsumerFixture(stopped);
        RabbitMessaging messaging = RabbitMessaging.create(used.uri())) {
      String queue = fixture.queue("classic");
      String retryQueue = queue + ".retry";
      other.declare(retryQueue, "classic", Map.of());
      fixture.publish(queue, 0, MESSAGES);
      messaging
          .consumer(queue, Codec.text())
          .retryDelays(Duration.ofSeconds(20))
          .start(
              d -> {
                if (d.attempt() == 1) {
                  failed.add(d.value());
                  throw new IllegalStateException("fails once");
                }
                retried.merge(d.value(), 1, Integer::sum);
              });
      await().atMost(TIMEOUT).until(() -> failed.size() == MESSAGES);
      // A copy that is not confirmed yet may be stored twice.
      await()
          .atMost(TIMEOUT)
          .until(() -> count(messaging, "consumer.messages", "retried") == MESSAGES);
      stopped.stop();
      stopped.restart();
      await().atMost(TIMEOUT).until(() -> retried.size() == MESSAGES);
      assertThat(messaging.close(TIMEOUT)).isTrue();

      assertThat(retried.values()).containsOnly(1);
      assertThat(fixture.ready(retryQueue)).isZero();
    }
  }
}
