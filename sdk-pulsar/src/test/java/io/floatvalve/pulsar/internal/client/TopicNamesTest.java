package io.floatvalve.pulsar.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class TopicNamesTest {
  @Test
  void slashInASubscription_isEscaped() {
    assertThat(TopicNames.deadLetterTopic("persistent://t/n/orders", "team/a"))
        .isEqualTo("persistent://t/n/orders-team=002Fa-DLQ");
  }

  @Test
  void differentSubscriptions_haveDifferentDeadLetterTopics() {
    assertThat(TopicNames.escape("team/a"))
        .isNotEqualTo(TopicNames.escape("team=002Fa"))
        .isNotEqualTo(TopicNames.escape("team?a"));
  }

  @Test
  void partitionNumber_isRemoved() {
    assertThat(TopicNames.withoutPartition("a-partition-12")).isEqualTo("a");
    assertThat(TopicNames.withoutPartition("a-partition-x")).isEqualTo("a-partition-x");
    assertThat(TopicNames.withoutPartition("a-partition-")).isEqualTo("a-partition-");
  }

  @Test
  void shortName_usesTheDefaultNamespace() {
    assertThat(TopicNames.full("a")).isEqualTo("persistent://public/default/a");
    assertThat(TopicNames.full("t/n/a")).isEqualTo("persistent://t/n/a");
    assertThat(TopicNames.full("persistent://t/n/a")).isEqualTo("persistent://t/n/a");
  }
}
