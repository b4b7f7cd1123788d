package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome;
import io.floatvalve.pulsar.PulsarBroker.Purpose;
import io.floatvalve.pulsar.internal.client.ClientSettings;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.ClientBuilder;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A connection stops carrying data without a reset, as when a firewall forgets it. */
final class SilentConnectionTest {
  private static int keepAliveSeconds(Purpose purpose, Consumer<ClientBuilder> settings)
      throws Exception {
    var broker = new PulsarBroker(new ClientSettings("pulsar://127.0.0.1", null, settings));
    try { // a client connects only when it is used
      return (int)
          get(get(broker.client(purpose), "getConfiguration"), "getKeepAliveIntervalSeconds");
    } finally {
      broker.close(BrokerFixture.CLOSE_TIMEOUT);
    }
  }

  /** The client's own classes have annotations that the compiler cannot find. */
  private static Object get(Object owner, String getter) throws ReflectiveOperationException {
    return owner.getClass().getMethod(getter).invoke(owner);
  }

  @Test
  void keepAlive_isShorterOnlyForPublishers_unlessTheApplicationSetsIt() throws Exception {
    assertThat(keepAliveSeconds(Purpose.PUBLISH_1, client -> {})).isEqualTo(15);
    assertThat(keepAliveSeconds(Purpose.CONSUME, client -> {})).isEqualTo(30);
    assertThat(keepAliveSeconds(Purpose.REPUBLISH, client -> {})).isEqualTo(30);
    assertThat(keepAliveSeconds(Purpose.PUBLISH_1, c -> c.keepAliveInterval(1, TimeUnit.MINUTES)))
        .isEqualTo(60);
  }

  /** The silence begins with a keep-alive interval, so it takes two of them to notice it. */
  @Tag("long")
  @NeedsPulsar(ownProcess = true)
  @Test
  void publisher_reconnectsBeforeItsMessagesTimeOut(PulsarNode node) throws Exception {
    CountDownLatch end = new CountDownLatch(1);
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      var publisher =
          messaging
              .publisher(BrokerFixture.newTopic(node, "silent"))
              .timeout(Duration.ofSeconds(45))
              .open();
      publisher.publish(new byte[1]);
      int silent = proxy.accepted();
      proxy.tap(
          (connection, direction, bytes) -> {
            if (connection <= silent) {
              BrokerFixture.block(end);
            }
          });

      List<CompletableFuture<PublishOutcome>> outcomes = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        outcomes.add(publisher.publishAsync(new byte[1]));
      }

      assertThat(outcomes)
          .map(each -> each.join().kind())
          .containsOnly(PublishOutcome.Kind.CONFIRMED);
    } finally {
      end.countDown();
    }
  }
}
