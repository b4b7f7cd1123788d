package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.pulsar.internal.message.EntryId;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A publisher keeps the order of a partition, and gives each batch only one key. */
@NeedsPulsar
final class PublishOrderTest {
  private static final int MESSAGES = 3_000;

  private final String topic = topic("order");
  private final PulsarNode node;

  PublishOrderTest(PulsarNode node) {
    this.node = node;
  }

  /** Every seventh run of messages has no key. */
  @ParameterizedTest
  @CsvSource({"1, 1", "1, 100", "3, 1", "3, 100"})
  void changingKeys_keepBothOrders(int partitions, int run) throws Exception {
    node.rest().createPartitionedTopic(topic, partitions);

    publish(i -> i / run % 7 == 0 ? null : "key-" + i / run % 10, producer -> {});

    int messages = 0;
    int entries = 0;
    for (int i = 0; i < partitions; i++) {
      List<Message<byte[]>> stored = read(topic + "-partition-" + i);
      assertThat(stored).map(each -> Integer.valueOf(new String(each.getData(), UTF_8))).isSorted();
      assertThat(keysByEntry(stored).values()).allSatisfy(keys -> assertThat(keys).hasSize(1));
      messages += stored.size();
      entries += keysByEntry(stored).size();
    }
    assertThat(messages).isEqualTo(MESSAGES);
    assertThat(entries).isLessThanOrEqualTo(run == 1 ? MESSAGES : MESSAGES / 2);
  }

  @Test
  void batcherOfTheApplication_mayMixKeys() throws Exception {
    node.rest().createTopic(topic);

    publish(i -> "key-" + i % 10, producer -> producer.batcherBuilder(BatcherBuilder.DEFAULT));

    assertThat(keysByEntry(read(topic)).values()).anyMatch(keys -> keys.size() > 1);
  }

  private void publish(IntFunction<String> keys, Consumer<ProducerBuilder<?>> settings) {
    try (var messaging = messaging(node)) {
      var publisher = messaging.publisher(topic, Codec.text()).configureProducer(settings).open();
      for (int i = 0; i < MESSAGES; i++) {
        String key = keys.apply(i);
        var unused = publisher.publishAsync(Integer.toString(i), message -> message.key(key));
      }
      assertThat(publisher.flush(Duration.ofMinutes(1))).isTrue();
    }
  }

  private static Map<EntryId, Set<String>> keysByEntry(List<Message<byte[]>> messages) {
    return messages.stream()
        .collect(
            groupingBy(
                each -> EntryId.ofBatch(each.getMessageId()),
                mapping(each -> String.valueOf(each.getKey()), toSet())));
  }

  private List<Message<byte[]>> read(String partition) throws Exception {
    List<Message<byte[]>> all = new ArrayList<>();
    var builder = BrokerFixture.pulsarClient(node).newReader().topic(partition);
    try (var reader = builder.startMessageId(MessageId.earliest).create()) {
      while (reader.hasMessageAvailable()) {
        all.add(reader.readNext());
      }
    }
    return all;
  }
}
