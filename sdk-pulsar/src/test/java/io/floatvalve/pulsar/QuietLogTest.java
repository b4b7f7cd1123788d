package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.SecretSearch;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a healthy service logs, including the lines of Pulsar's client. */
@NeedsPulsar
final class QuietLogTest {
  /** Longer than the interval in which a consumer renews its topics. */
  private static final Duration IDLE = Duration.ofSeconds(28);

  @Test
  void healthyService_isQuiet(PulsarNode node, @TempDir Path folder) throws Exception {
    String topic = BrokerFixture.topic("quiet");

    String printed = SecretSearch.run(QuietLogTest.class, folder, node.serviceUrl(), topic);

    List<String> lines = printed.lines().filter(line -> line.contains(topic)).toList();
    assertThat(lines).contains("finished " + topic);
    assertThat(lines)
        .filteredOn(line -> line.matches(".* (WARN|ERROR) org\\.apache\\.pulsar.*"))
        .isEmpty();
    assertThat(lines)
        .filteredOn(line -> line.contains(" INFO ") && line.contains(topic + "-dead"))
        .isNotEmpty()
        .allSatisfy(line -> assertThat(line).hasSizeLessThan(600));
    assertThat(lines)
        .as("the operators' page names this logger")
        .filteredOn(
            line -> line.matches(".* INFO .*-dead.*(Subscrib(ing|ed) to topic|Closed consumer).*"))
        .isNotEmpty()
        .allMatch(line -> line.contains("org.apache.pulsar.client.impl.ConsumerImpl"));
    assertThat(printed)
        .contains("the broker is reachable")
        .doesNotContainPattern("Pulsar at .*Pulsar at ");
  }

  /** The broker reads the last message for its response, so it closes the consumer before. */
  @Test
  @NeedsPulsar(ownProcess = true)
  void close_waitsForTheMeasurementOfTheRoundTrip(PulsarNode node) throws Exception {
    String topic = BrokerFixture.topic("measured");
    try (BrokerFixture fixture = new BrokerFixture(node);
        var producer = fixture.pulsarClient().newProducer().topic(topic).create()) {
      producer.send(new byte[4 << 20]);
      for (int i = 0; i < 10; i++) {
        var link = fixture.openWithoutRetries(topic);
        var measurement = link.measureRoundTrip();

        link.close(TIMEOUT);

        assertThat(measurement).isCompleted();
      }
    }
  }

  /** Runs in a separate process. The arguments are the broker's address and a topic. */
  public static void main(String[] arguments) throws Exception {
    String topic = arguments[1];
    try (PulsarMessaging messaging = BrokerFixture.builder(arguments[0]).build()) {
      var idle = BrokerFixture.from(messaging, topic + "-shared").pull();
      BrokerFixture.from(messaging, topic + "-ordered").ordered().start(delivery -> {});
      var byKey =
          BrokerFixture.from(messaging, topic)
              .orderedBy(Message::key)
              .deadLetter(topic + "-dead")
              .pull();
      messaging.publisher(topic, Codec.text()).open().publish("order");
      requireNonNull(byKey.poll(TIMEOUT)).deadLetter("bad");

      assertThat(idle.poll(IDLE)).isNull();
      System.out.println("finished " + topic);
    }
  }
}
