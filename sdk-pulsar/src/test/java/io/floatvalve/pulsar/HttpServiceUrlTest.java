package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.findings;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.Schema;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** With such an address, Pulsar's client looks up topics and schemas at the broker's web port. */
@NeedsPulsar
@Timeout(120)
final class HttpServiceUrlTest {
  @Test
  void message_isPublishedRetriedAndDeadLettered(PulsarNode node) throws Exception {
    String topic = topic("http");
    node.rest().createPartitionedTopic(topic, 2);
    try (PulsarMessaging messaging = watch(BrokerFixture.builder(node.adminUrl()).build())) {
      var consumer =
          messaging
              .consumer(topic, Schema.STRING)
              .subscription("s")
              .deadLetter(topic + "-dead")
              .pull();
      messaging.publisher(topic, Schema.STRING).open().publish("order");
      requireNonNull(consumer.poll(TIMEOUT)).retryAfter(Duration.ofMillis(10));

      Delivery<String> second = requireNonNull(consumer.poll(TIMEOUT));

      assertThat(second.value()).isEqualTo("order");
      second.deadLetter("bad");
      eventually()
          .ignoreExceptions()
          .until(() -> BrokerFixture.backlog(node, topic + "-dead") == 1);
      assertThat(findings(messaging))
          .doesNotContain("not-connected", "restricted", "retries-in-process");
    }
  }

  @Test
  void pattern_findsItsTopics(PulsarNode node) throws Exception {
    String topic = topic("http");
    node.rest().createPartitionedTopic(topic + "-eu", 2);
    try (PulsarMessaging messaging = watch(BrokerFixture.builder(node.adminUrl()).build())) {
      var consumer =
          messaging.consumer(Pattern.compile(topic + "-.*"), Codec.text()).subscription("s").pull();
      BrokerFixture.send(node, topic + "-eu", 0, 1);

      assertThat(requireNonNull(consumer.poll(TIMEOUT)).source()).isEqualTo(topic + "-eu");
    }
  }
}
