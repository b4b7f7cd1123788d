package io.floatvalve.pulsar.internal.admin;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.pulsar.BrokerFixture;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarLimits.Rate;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class AdminReaderTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  @NeedsPulsar
  void statistics_areRead_forTopicsWithAndWithoutPartitions(int partitions) throws Exception {
    PulsarNode node = PulsarNode.shared();
    String topic = "viewed-" + UUID.randomUUID();
    if (partitions == 0) {
      node.rest().createTopic(topic);
    } else {
      node.rest().createPartitionedTopic(topic, partitions);
    }
    try (Consumer<byte[]> consumer =
            BrokerFixture.pulsarClient(node)
                .newConsumer()
                .topic(topic)
                .subscriptionName("viewers")
                .consumerName("mine")
                .subscriptionType(SubscriptionType.Shared)
                .subscribe();
        Producer<byte[]> producer =
            BrokerFixture.pulsarClient(node)
                .newProducer()
                .topic(topic)
                .enableBatching(false)
                .create()) {
      for (int i = 0; i < 10; i++) {
        producer.send(new byte[10]);
      }
      assertThat(consumer.receive((int) TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isNotNull();
      BrokerStatisticsReader reader =
          AdminReader.of(
              node.adminUrl(), BrokerFixture.at(node.serviceUrl()), Duration.ofMillis(200));
      List<Address> addresses = List.of(Address.topic(topic));

      BrokerStatistics view =
          eventually()
              .until(
                  () -> reader.of(addresses, "viewers", "mine"),
                  v -> v.isPresent() && v.get().unacked().orElse(0) == 10)
              .orElseThrow();
      assertThat(view.backlog()).hasValue(10);
      assertThat(view.undelivered()).hasValue(0);
      assertThat(view.spread()).isEqualTo(BrokerStatistics.Spread.SHARED);
      assertThat(view.storedBytes().orElse(0)).isPositive();
      assertThat(view.dispatchThrottled()).hasValue(0);
      assertThat(view.publishThrottled()).hasValue(0);
      assertThat(view.drainingKeys()).hasValue(0);
      assertThat(view.unackedLimit()).hasValue(50_000);
      assertThat(view.consumers())
          .isNotEmpty()
          .allSatisfy(
              member -> {
                assertThat(member.own()).isTrue();
                assertThat(member.unusedPrefetch()).isPresent();
                assertThat(member.blockedOnUnacked()).isFalse();
              });
      assertThat(view.source()).contains(node.adminUrl());
      BrokerStatistics unknown =
          eventually()
              .until(() -> reader.of(addresses, "others", ""), v -> !v.orElseThrow().isEmpty())
              .get();
      assertThat(unknown.backlog()).isEmpty();
    }
  }

  /**
   * A broker stops reading from a connection if a publisher exceeds its rate limit, but also if too
   * many messages wait to be stored. Only the first case is throttling.
   */
  @Test
  @NeedsPulsar
  void pauseFarBelowTheRateLimit_isNotThrottling() throws Exception {
    PulsarNode node = PulsarNode.shared();
    String topic = "limited-" + UUID.randomUUID();
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setPublishRate(Rate.ofMessages(1_000_000));
    BrokerStatisticsReader reader =
        AdminReader.of(
            node.adminUrl(), BrokerFixture.at(node.serviceUrl()), Duration.ofMillis(200));
    List<Address> addresses = List.of(Address.topic(topic));
    boolean throttled = false;
    int pauses = 0;
    try (Producer<byte[]> producer =
        BrokerFixture.pulsarClient(node)
            .newProducer()
            .topic(topic)
            .enableBatching(false)
            .maxPendingMessages(5_000)
            .blockIfQueueFull(true)
            .create()) {
      long end = System.nanoTime() + TIMEOUT.toNanos();
      while (pauses < 3 && System.nanoTime() < end) {
        for (int i = 0; i < 5_000; i++) {
          var unused = producer.sendAsync(new byte[10]);
        }
        pauses += node.rest().topicStats(topic).number("publishRateLimitedTimes") > 0 ? 1 : 0;
        throttled |=
            reader
                .of(addresses, null, "")
                .map(v -> v.publishThrottled().orElse(0) > 0)
                .orElse(false);
      }
    }
    assertThat(pauses).as("pauses of the broker").isEqualTo(3);
    assertThat(throttled).isFalse();
  }

  @Test
  void exceptionForInvalidAddress_doesNotContainItsPassword() {
    assertThatThrownBy(
            () -> AdminReader.of("http://u:s3cret@h:1", BrokerFixture.at("pulsar://h"), TIMEOUT))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageNotContaining("s3cret");
  }
}
