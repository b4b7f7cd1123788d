package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Follows settings of the builders to their effect on a broker. */
@NeedsPulsar
final class SettingEffectsTest {
  private final String topic = BrokerFixture.topic("settings");
  private final PulsarNode node;
  private final PulsarMessaging messaging;

  SettingEffectsTest(PulsarNode node) {
    this.node = node;
    messaging =
        watch(
            BrokerFixture.builder(node.serviceUrl())
                .name("shop")
                .closeTimeout(Duration.ofSeconds(2))
                .build());
  }

  @AfterEach
  void close() {
    messaging.close(BrokerFixture.CLOSE_TIMEOUT);
  }

  @Test
  void name_isTheSourceOfAFinding() {
    messaging.close(BrokerFixture.CLOSE_TIMEOUT);

    assertThat(messaging.health().findings())
        .singleElement()
        .satisfies(each -> assertThat(each.source()).isEqualTo("shop"));
  }

  /** The upper bound only rules out the default of 30 seconds. */
  @Test
  void closeTimeout_limitsTheWaitForAHandler() throws Exception {
    var result = new CompletableFuture<Void>();
    var started = new CountDownLatch(1);
    BrokerFixture.from(messaging, topic)
        .startNonBlocking(
            delivery -> {
              started.countDown();
              return result;
            });
    send(node, topic, 0, 1);
    started.await();

    long start = System.nanoTime();
    messaging.close();

    assertThat(Duration.ofNanos(System.nanoTime() - start))
        .isBetween(Duration.ofSeconds(2), Duration.ofSeconds(20));
  }

  @ParameterizedTest
  @CsvSource({"Earliest, 0", "Latest, 3"})
  void initialPosition_choosesTheFirstMessage(SubscriptionInitialPosition position, int first)
      throws Exception {
    messaging.declareSubscription(topic, "keeps-the-messages");
    send(node, topic, 0, 3);
    var consumer = BrokerFixture.from(messaging, topic).initialPosition(position).pull();
    send(node, topic, 3, 4);

    assertThat(numberOf(consumer.poll(BrokerFixture.TIMEOUT))).isEqualTo(first);
  }

  @Test
  void appIdTypeAndContentEncoding_reachTheConsumer() throws Exception {
    var consumer = BrokerFixture.from(messaging, topic).pull();

    messaging
        .publisher(topic)
        .open()
        .publish(
            new byte[1],
            message -> message.appId("shop").type("order").contentEncoding("identity"));

    assertThat(consumer.poll(BrokerFixture.TIMEOUT).message())
        .returns("shop", Message::appId)
        .returns("order", Message::type)
        .returns("identity", Message::contentEncoding);
  }

  @Test
  void seek_skipsTheMessagesBeforeItsTime() throws Exception {
    messaging.declareSubscription(topic, "s");
    send(node, topic, 0, 3);
    Instant between = Instant.now().plusMillis(5);
    eventually().until(() -> Instant.now().isAfter(between.plusMillis(5)));
    send(node, topic, 3, 6);

    messaging.seek(topic, "s", between);

    assertThat(numberOf(BrokerFixture.from(messaging, topic).pull().poll(BrokerFixture.TIMEOUT)))
        .isEqualTo(3);
  }
}
