package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The broker, or a part of it, is not there when the service needs it. */
@NeedsPulsar(ownProcess = true)
@Execution(ExecutionMode.CONCURRENT)
final class LateBrokerTest {
  @Test
  void declaration_isRepeatedUntilItsNamespaceExists_andPublishersWaitForIt(PulsarNode node)
      throws Exception {
    String namespace = "public/" + BrokerFixture.topic("late");
    String topic = "persistent://" + namespace + "/orders";
    try (FaultProxy proxy = node.openProxy().refuse();
        PulsarMessaging messaging = BrokerFixture.impatientMessaging(proxy)) {
      messaging.declareSubscription(topic, "s");
      Publisher<String> publisher = messaging.publisher(topic, Codec.text()).open();
      proxy.accept();
      BrokerFixture.awaitFinding(messaging, "declaration-refused", "subscription s of " + topic);

      node.rest().createNamespace(namespace);
      publisher.publish("first");

      assertThat(node.rest().topicStats(topic).names("subscriptions")).containsExactly("s");
      assertThat(BrokerFixture.backlog(node, topic)).isEqualTo(1);
      eventually().until(() -> messaging.health().status() == Health.Status.UP);
    }
  }

  /** The producer is replaced after a minute. One at a time, each would need a round trip. */
  @Tag("long")
  @Test
  void unconfirmedMessages_areResentTogetherAfterALongOutage(PulsarNode node) throws Exception {
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      Publisher<String> publisher =
          messaging
              .publisher(BrokerFixture.newTopic(node, "outage"), Codec.text())
              .resendUnconfirmed(true)
              .timeout(Duration.ofMinutes(4))
              .open();
      publisher.publishAll(Collections.nCopies(5_000, "opens the window"));
      proxy.stall(FaultProxy.Direction.FROM_BROKER);
      tap.clear();
      for (int i = 0; i < 200; i++) {
        var unused = publisher.publishAsync("waits");
      }
      eventually().until(() -> sent(tap) >= 20);
      proxy.refuse().cut(FaultProxy.Cut.RESET);
      eventually()
          .atMost(Duration.ofSeconds(90))
          .until(() -> messaging.explain().matches("(?s).*(not reconnect|Cannot publish).*"));
      int unconfirmed = sent(tap);
      tap.clear();

      proxy.unstall().accept();
      publisher.publish("new");

      assertThat(tap.frames(PulsarFrame.Send.class)).hasSizeLessThan(unconfirmed / 2);
    }
  }

  private static int sent(PulsarTap tap) {
    return tap.frames(PulsarFrame.Send.class).stream().mapToInt(PulsarFrame.Send::messages).sum();
  }

  @Test
  void nameWhoseFirstAddressIsDead_isReachable(PulsarNode node, @TempDir Path folder)
      throws Exception {
    Path hosts = folder.resolve("hosts");
    Files.writeString(hosts, "127.0.0.2 localhost\n127.0.0.1 localhost\n");
    Path output = folder.resolve("output");

    Process child =
        ChildJvm.of(LateBrokerTest.class, "pulsar://localhost:" + node.port())
            .options("-XX:TieredStopAtLevel=1", "-Djdk.net.hosts.file=" + hosts)
            .startWritingTo(output);
    try {
      assertThat(child.waitFor(2, TimeUnit.MINUTES)).isTrue();
    } finally {
      child.destroyForcibly();
    }

    assertThat(Files.readString(output)).contains("has connected");
  }

  /** Runs in a separate process, which has its own names. The argument is the broker's address. */
  public static void main(String[] arguments) {
    try (PulsarMessaging messaging = BrokerFixture.builder(arguments[0]).build()) {
      messaging.requireConnection(BrokerFixture.TIMEOUT);
      System.out.println("has connected");
    }
  }
}
