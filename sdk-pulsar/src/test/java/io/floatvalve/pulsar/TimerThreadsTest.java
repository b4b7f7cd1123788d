package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.PulsarClientSharedResources;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Counts the timer threads of Pulsar's clients, which use the processor in an idle service. */
@NeedsPulsar
@Isolated
final class TimerThreadsTest {
  private final Set<Thread> before = Thread.getAllStackTraces().keySet();
  private final String topic = BrokerFixture.topic("timer");
  private final FaultProxy proxy;

  TimerThreadsTest(PulsarNode node) {
    node.rest().createTopic(topic);
    node.rest().createSubscription(topic, "s");
    proxy = node.openProxy();
  }

  @AfterEach
  void noTimerIsLeft() {
    proxy.close();
    eventually().untilAsserted(() -> assertThat(timers()).isEmpty());
  }

  @Test
  void allClients_reconnectWithOneTimer() {
    try (var messaging = BrokerFixture.builder(proxy).closeTimeout(TIMEOUT).build()) {
      reconnect(messaging);

      assertThat(timers()).hasSize(1);
    }
  }

  @Test
  void closeWithoutTime_inAnOutage_stopsTheTimer() {
    try (var messaging = BrokerFixture.builder(proxy).build()) {
      reconnect(messaging);
      proxy.stall();

      var unused = messaging.close(Duration.ZERO);

      eventually().untilAsserted(() -> assertThat(timers()).isEmpty());
    }
  }

  @Test
  void failedConnect_leavesNoTimer() {
    proxy.refuse();
    // With lookups over HTTP, the timer starts before the first connection.
    String url = "http://" + proxy.host() + ":" + proxy.port();
    try (var messaging = PulsarMessaging.create(url)) {
      BrokerFixture.from(messaging, topic).start(delivery -> {});

      eventually().untilAsserted(() -> assertThat(timers()).hasSize(1));
    }
  }

  @Test
  void timerOfTheApplication_isUsedAndKeepsRunning() throws Exception {
    try (var own =
        PulsarClientSharedResources.builder()
            .resourceTypes(PulsarClientSharedResources.SharedResource.Timer)
            .configureTimer(timer -> timer.name("own-pulsar-timer"))
            .build()) {
      String listener = PulsarNode.listenerName(proxy.port());
      try (var messaging =
          BrokerFixture.builder(proxy)
              .client(client -> client.listenerName(listener).sharedResources(own))
              .build()) {
        reconnect(messaging);
        assertThat(timers()).hasSize(1);
      }

      assertThat(timers()).singleElement().asString().startsWith("own-");
    }
  }

  /** The thread of a timer starts with its first task, such as a reconnect. */
  private void reconnect(PulsarMessaging messaging) {
    AtomicInteger latest = new AtomicInteger();
    BrokerFixture.from(messaging, topic)
        .start(delivery -> latest.accumulateAndGet(delivery.value()[0], Math::max));
    var publisher = messaging.publisher(topic).open();
    publisher.publish(new byte[] {1});
    eventually().until(() -> latest.get() == 1);
    proxy.cut(FaultProxy.Cut.RESET);
    publisher.publish(new byte[] {2});
    eventually().until(() -> latest.get() == 2);
  }

  private List<String> timers() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(each -> !before.contains(each))
        .map(Thread::getName)
        .filter(name -> name.contains("pulsar-timer"))
        .toList();
  }
}
