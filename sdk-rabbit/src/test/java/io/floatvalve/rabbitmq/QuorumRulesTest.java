package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.PlainQuorumConsumer.read;
import static io.floatvalve.rabbitmq.PlainQuorumConsumer.readAll;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checks the rules of docs/internals/quorum-order.md on the broker, without Floatvalve. */
@NeedsRabbit
class QuorumRulesTest {
  private static final Map<String, Object> SINGLE_ACTIVE = Map.of("x-single-active-consumer", true);

  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());

  @BeforeEach
  void requireVersion() {
    assumeTrue(fixture.node.isAtLeast("4.2"), "the prefetch is constant before RabbitMQ 4.2");
  }

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  private String queueOfSix(Map<String, Object> arguments) throws Exception {
    String queue = fixture.queue("quorum", arguments);
    fixture.publish(queue, 0, 6);
    return queue;
  }

  private PlainQuorumConsumer open(String queue) throws Exception {
    return new PlainQuorumConsumer(fixture.node, queue);
  }

  private static List<String> headers(PlainQuorumConsumer consumer, String name) {
    return consumer.received.stream()
        .map(each -> each.getProperties().getHeaders())
        .map(each -> each == null ? "0" : each.getOrDefault(name, 0).toString())
        .toList();
  }

  @Test
  void requeuedMessages_comeFirst_inTheOrderOfTheirRequeues_andAreCounted() throws Exception {
    String queue = queueOfSix(Map.of());
    read(fixture, queue, 4);
    read(fixture, queue, 2);

    try (var consumer = open(queue).subscribe("a", 6, 0)) {
      assertThat(consumer.await(6)).containsExactly(2, 3, 0, 1, 4, 5);
      String count = fixture.node.isAtLeast("4.3") ? "x-acquired-count" : "x-delivery-count";
      assertThat(headers(consumer, count)).containsExactly("1", "1", "2", "2", "0", "0");
    }
  }

  @Test
  void sameTag_keepsItsMessages_andGetsOneForEachAcknowledgement() throws Exception {
    String queue = queueOfSix(Map.of());
    try (var consumer = open(queue).subscribe("a", 2, 0)) {
      consumer.await(2);
      consumer.channel.basicCancel("a");
      assertThat(consumer.subscribe("a", 4, 0).await(4)).containsExactly(0, 1, 2, 3);
      assertThat(fixture.ready(queue)).isEqualTo(2);

      consumer.channel.basicCancel("a");
      consumer.subscribe("a", 1, 0).channel.basicAck(1, false);
      assertThat(consumer.await(5)).containsExactly(0, 1, 2, 3, 4);
    }
  }

  @Test
  void higherPriority_stopsTheActiveConsumer_andTakesOverWhenItHasNoMessages() throws Exception {
    String queue = queueOfSix(SINGLE_ACTIVE);
    try (var active = open(queue).subscribe("a", 2, 0);
        var preferred = open(queue).subscribe("b", 6, 1)) {
      active.await(2);
      active.channel.basicAck(1, false);
      active.subscribe("answered after the acknowledgement", 1, -1);
      assertThat(fixture.ready(queue)).isEqualTo(4);

      active.channel.basicAck(2, false);
      assertThat(preferred.await(4)).containsExactly(2, 3, 4, 5);
    }
  }

  @Test
  void cancel_activatesTheHigherPrefetch_andAClosedChannelRequeuesItsTagsInOrder()
      throws Exception {
    String queue = queueOfSix(SINGLE_ACTIVE);
    try (var active = open(queue).subscribe("z", 2, 0);
        var standby = open(queue).subscribe("standby", 2, 0)) {
      active.subscribe("a", 3, 0).await(2);
      active.channel.basicCancel("z");
      assertThat(active.await(5)).containsExactly(0, 1, 2, 3, 4);
      standby.channel.basicCancel("standby");
    }
    eventually().until(() -> fixture.ready(queue) == 6);
    assertThat(readAll(fixture, queue)).containsExactly(0, 1, 2, 3, 4, 5);
  }

  @Test
  void outrankedTagOfAClosedChannel_getsFurtherMessages_on43() throws Exception {
    String queue = queueOfSix(SINGLE_ACTIVE);
    try (var outranked = open(queue).subscribe("a", 2, 0)) {
      outranked.await(2);
      try (var preferred = open(queue).subscribe("b", 6, 1)) {
        outranked.channel.close();
        preferred.await(6);
      }
    }
    eventually().until(() -> fixture.ready(queue) > 0);
    assertThat(fixture.ready(queue)).isEqualTo(fixture.node.isAtLeast("4.3") ? 4 : 6);
  }
}
