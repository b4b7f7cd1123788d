package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.PulsarClientSharedResources;
import org.apache.pulsar.client.impl.auth.AuthenticationDisabled;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What {@code start} and {@code close} wait for, and what they leave to the background. */
@NeedsPulsar
final class StartAndCloseTest {
  private final String topic = BrokerFixture.topic("short");
  private final PulsarTap tap = new PulsarTap();
  private final PulsarNode node;
  private final FaultProxy proxy;
  private final PulsarMessaging messaging;

  StartAndCloseTest(PulsarNode node) {
    this.node = node;
    node.rest().createTopic(topic);
    node.rest().createSubscription(topic, "s");
    proxy = node.openProxy().tap(tap);
    messaging = BrokerFixture.builder(proxy).closeTimeout(BrokerFixture.TIMEOUT).build();
  }

  @AfterEach
  void close() {
    messaging.close();
    proxy.close();
  }

  @Test
  void start_waitsForOneSubscription_andAFailureAtOnceIsRetried() throws Exception {
    BrokerFixture.send(node, topic, 0, 1);
    BrokerFixture.from(messaging, topic + "-connects").start(delivery -> {}).close();
    tap.clear();
    proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(450));

    BrokerFixture.from(messaging, topic).retryDelays(Duration.ofMinutes(10)).start(Delivery::retry);

    assertThat(tap.frames(PulsarFrame.Other.class))
        .filteredOn(each -> each.name().equals("SUCCESS"))
        .hasSizeLessThan(2); // none, if the startup wait has ended first
    proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(100));
    eventually().until(() -> BrokerFixture.backlog(node, topic) == 0);
    assertThat(BrokerFixture.backlog(node, topic + "-s-RETRY")).isEqualTo(1);
  }

  @Test
  void consumerThatIsClosedAtOnce_leavesItsTopicsWithTheirSubscription() {
    proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(200));
    BrokerFixture.from(messaging, topic).deadLetter(topic + "-DLQ").start(delivery -> {});

    messaging.close();
    proxy.refuse().cut(FaultProxy.Cut.RESET);

    assertThat(tap.frames(PulsarFrame.Subscribe.class)).hasSize(3);
  }

  @Test
  void readerOfTheDeadLetters_subscribesAfterTheirTopicIsPrepared() {
    proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(100));
    BrokerFixture.from(messaging, topic).deadLetter(topic + "-DLQ").start(delivery -> {});

    BrokerFixture.from(messaging, topic + "-DLQ").ordered().start(delivery -> {});

    assertThat(tap.frames())
        .filteredOn(
            each ->
                each instanceof PulsarFrame.CloseConsumer
                    || (each instanceof PulsarFrame.Subscribe it && it.topic().endsWith("-DLQ")))
        .map(each -> each instanceof PulsarFrame.Subscribe it ? it.type() : "closed")
        .containsExactly("Shared", "closed", "Failover");
  }

  @Test
  void threadsOfTheApplication_keepWorkingAfterClose() throws Exception {
    try (var shared = PulsarClientSharedResources.builder().build()) {
      var builder =
          BrokerFixture.patientBuilder()
              .serviceUrl(node.serviceUrl())
              .client(each -> each.sharedResources(shared));
      for (int i = 0; i < 2; i++) {
        try (var job = builder.build()) {
          job.publisher(topic).open().publish(new byte[1]);
        }
      }
    }
    assertThat(BrokerFixture.backlog(node, topic)).isEqualTo(2);
  }

  @Test
  void networkThatIsCutAfterClose_losesNoMessageAndNoAcknowledgement() throws Exception {
    String target = topic + "-target";
    messaging.declareSubscription(target, "s");
    BrokerFixture.send(node, topic, 0, 200);
    proxy.delay(FaultProxy.Direction.TO_BROKER, Duration.ofMillis(100));
    var publisher =
        messaging.publisher(target).configureProducer(each -> each.enableBatching(false)).open();
    CountDownLatch handled = new CountDownLatch(200);
    BrokerFixture.from(messaging, topic)
        .start(
            delivery -> {
              var unused = publisher.publishAsync(delivery.value());
              handled.countDown();
            });
    assertThat(handled.await(60, TimeUnit.SECONDS)).isTrue();

    messaging.close();
    proxy.refuse().cut(FaultProxy.Cut.RESET);

    eventually().until(() -> BrokerFixture.backlog(node, topic) == 0);
    assertThat(BrokerFixture.backlog(node, target)).isEqualTo(200);
  }

  @Test
  void authentication_isClosedByClose_andNotAgainWhileItsNextUserRuns() {
    List<String> calls = new CopyOnWriteArrayList<>();
    Authentication plugin =
        new AuthenticationDisabled() {
          @Override
          public void start() {
            calls.add("start");
          }

          @Override
          public void close() {
            calls.add("close");
          }
        };
    var builder =
        BrokerFixture.patientBuilder()
            .serviceUrl(node.serviceUrl())
            .client(each -> each.authentication(plugin));

    try (var first = builder.build()) {
      first.publisher(topic).open().publish(new byte[1]);
    }
    try (var second = builder.build()) {
      second.publisher(topic).open().publish(new byte[1]);

      eventually()
          .during(Duration.ofSeconds(3))
          .untilAsserted(() -> assertThat(calls).containsExactly("start", "close", "start"));
    }
  }
}
