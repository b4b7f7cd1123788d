package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An instance closes during a call, with prefetched messages, while another one is idle. */
@NeedsPulsar
final class ClosingInstanceTest {
  private static final int MESSAGES = 150;

  private final String topic = BrokerFixture.topic("closing");
  private final List<Integer> handled = new CopyOnWriteArrayList<>();
  private final AtomicInteger redelivered = new AtomicInteger();

  @ParameterizedTest
  @CsvSource({"true,12", "true,100", "false,100"})
  void otherInstance_getsTheRest_withoutARedeliveryRequest(
      boolean ordered, int keys, PulsarNode node) throws Exception {
    CountDownLatch free = new CountDownLatch(1);
    try (PulsarMessaging leaving = BrokerFixture.messaging(node);
        PulsarMessaging staying = BrokerFixture.messaging(node)) {
      MessageConsumer consumer =
          builder(leaving, ordered)
              .concurrency(1)
              .prefetch(2 * MESSAGES)
              .start(
                  delivery -> {
                    BrokerFixture.block(free);
                    record(delivery);
                  });
      publish(node, keys);
      eventually().until(() -> count(leaving, "consumer.waiting") == MESSAGES - 1);
      builder(staying, ordered).start(this::record);

      FutureTask<Void> closing = new FutureTask<>(consumer::close, null);
      new Thread(closing).start();
      eventually().during(Duration.ofSeconds(1)).until(() -> !closing.isDone());
      free.countDown();
      closing.get();

      eventually().untilAsserted(() -> assertThat(Set.copyOf(handled)).hasSize(MESSAGES));
    }
    // The broker counts only the redeliveries that a consumer has requested.
    assertThat(redelivered).hasValue(0);
    if (ordered) {
      assertThat(handled.stream().distinct().collect(groupingBy(number -> number % keys)).values())
          .allSatisfy(ofKey -> assertThat(ofKey).isSorted());
    }
  }

  private ConsumerBuilder<byte[]> builder(PulsarMessaging messaging, boolean ordered) {
    var builder = BrokerFixture.from(messaging, topic);
    return ordered ? builder.orderedBy(Message::key) : builder;
  }

  private void record(Delivery<byte[]> delivery) {
    redelivered.addAndGet(delivery.redelivered() ? 1 : 0);
    handled.add(numberOf(delivery));
  }

  private void publish(PulsarNode node, int keys) throws Exception {
    try (var producer =
        BrokerFixture.pulsarClient(node)
            .newProducer()
            .topic(topic)
            .enableBatching(false)
            .create()) {
      for (int i = 0; i < MESSAGES; i++) {
        var unused =
            producer
                .newMessage()
                .key("key " + i % keys)
                .value(Integer.toString(i).getBytes(UTF_8))
                .sendAsync();
      }
      producer.flush();
    }
  }
}
