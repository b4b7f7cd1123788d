package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * The broker stops at its limit of unacknowledged messages, and each entry can be a large batch.
 */
@NeedsPulsar(ownProcess = true)
final class AcknowledgementGroupTest {
  private static final int MESSAGES = 200;
  private static final int BATCH = 20;

  @Test
  void quickAcknowledgements_leaveInGroupsOf25Entries(PulsarNode node) throws Exception {
    String topic = topic("groups");
    send(node, topic, 0, MESSAGES);
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        PulsarMessaging messaging = BrokerFixture.messaging(proxy);
        var consumer = BrokerFixture.from(messaging, topic).prefetch(MESSAGES).pull()) {
      pollAll(consumer).forEach(Delivery::ack);

      eventually().until(() -> backlog(node, topic) == 0);
      // The client's timer can flush while the next acknowledgements are being added.
      assertThat(tap.frames(PulsarFrame.Ack.class)).hasSizeGreaterThan(MESSAGES / 25 / 2);
    }
  }

  @Test
  void oneOpenMessage_delaysNeitherItsOwnBatchNorTheOthers(PulsarNode node) throws Exception {
    String topic = topic("open");
    send(node, topic, 0, MESSAGES, BATCH);
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        PulsarMessaging messaging = BrokerFixture.messaging(proxy);
        var consumer = BrokerFixture.from(messaging, topic).prefetch(MESSAGES).pull()) {
      List<Delivery<byte[]>> all = pollAll(consumer);
      Delivery<byte[]> open = all.remove(BATCH + 7);

      all.forEach(Delivery::ack);

      eventually().until(() -> backlog(node, topic) == 1);
      eventually()
          .until(
              () ->
                  tap.frames(PulsarFrame.Ack.class).stream()
                      .anyMatch(ack -> ack.remaining().containsValue(Set.of(7))));
      open.ack();
      eventually().until(() -> backlog(node, topic) == 0);
    }
  }

  @Test
  void acknowledgementsJustBeforeTheClose_reachTheBroker(PulsarNode node) throws Exception {
    String topic = topic("last");
    send(node, topic, 0, MESSAGES, BATCH);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        var consumer = BrokerFixture.from(messaging, topic).prefetch(MESSAGES).pull()) {
      pollAll(consumer).forEach(Delivery::ack);
    }

    eventually().until(() -> backlog(node, topic) == 0);
  }

  private static List<Delivery<byte[]>> pollAll(PullConsumer<byte[]> consumer)
      throws InterruptedException {
    List<Delivery<byte[]>> all = new ArrayList<>();
    while (all.size() < MESSAGES) {
      all.add(consumer.poll(BrokerFixture.TIMEOUT));
    }
    return all;
  }
}
