package io.floatvalve.rabbitmq.internal.management;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.rabbitmq.internal.connection.Credentials;
import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIf;

class ManagementStatisticsTest {
  private static final String QUEUE = "a queue/with a slash";

  static boolean cannotStartNode() {
    return RabbitNode.whyCannotStart().isPresent();
  }

  @Test
  @NeedsRabbit
  @DisabledIf("cannotStartNode")
  void queueStatistics_areRead_andErrorsContainNoPassword() throws Exception {
    try (RabbitNode node = RabbitNode.startManaged()) {
      ConnectionFactory factory = new ConnectionFactory();
      factory.setUri(node.uri());
      try (Connection connection = factory.newConnection();
          Channel channel = connection.createChannel()) {
        channel.queueDeclare(QUEUE, true, false, false, Map.of("x-single-active-consumer", true));
        channel.basicQos(3);
        channel.basicConsume(QUEUE, false, "mine-1", (tag, m) -> {}, tag -> {});
        channel.basicConsume(QUEUE, false, "mine-2", (tag, m) -> {}, tag -> {});
        for (int i = 0; i < 10; i++) {
          channel.basicPublish("", QUEUE, null, new byte[10]);
        }
        BrokerStatisticsReader reader =
            asGuest(node.managementUrl()).statisticsReader(Duration.ofMillis(200));
        List<Address> addresses = List.of(Address.queue(QUEUE));

        BrokerStatistics view =
            eventually()
                .until(
                    () -> reader.of(addresses, null, "mine-"),
                    v ->
                        v.isPresent()
                            && v.get().undelivered().equals(java.util.OptionalLong.of(7))
                            && !v.get().consumers().isEmpty())
                .orElseThrow();
        assertThat(view.backlog()).hasValue(10);
        assertThat(view.unacked()).hasValue(3);
        assertThat(view.storedBytes()).hasValue(100);
        assertThat(view.spread()).isEqualTo(BrokerStatistics.Spread.ONE);
        assertThat(view.alarm()).isEmpty();
        assertThat(view.consumers())
            .singleElement()
            .satisfies(
                member -> {
                  assertThat(member.name()).startsWith("mine-");
                  assertThat(member.own()).isTrue();
                });
        BrokerStatisticsReader refused =
            new Management(
                    node.managementUrl(),
                    () -> new Credentials("guest", "s3cret"),
                    "/",
                    SSLContext::getDefault)
                .statisticsReader(Duration.ofMillis(200));
        eventually()
            .until(
                () -> {
                  BrokerStatistics none = refused.of(addresses, null, "").orElseThrow();
                  assertThat(none.isEmpty()).isTrue();
                  assertThat(none.source()).doesNotContain("s3cret");
                  return none.source().contains("status 401");
                });
      }
    }
  }

  @Test
  void storedMessagesOfAStream_areNoBacklog() throws Exception {
    try (AdminServer admin = AdminServer.start()) {
      admin.answer(
          200,
          """
          {"type": "stream", "messages": 5, "messages_unacknowledged": 0,
           "consumer_details": [{"consumer_tag": "mine-1"}]}""");
      BrokerStatisticsReader reader = asGuest(admin.url()).statisticsReader();
      BrokerStatistics view =
          eventually()
              .until(
                  () -> reader.of(List.of(Address.queue("log")), null, "mine-").orElseThrow(),
                  each -> !each.consumers().isEmpty());
      assertThat(view.undelivered()).isEmpty();
    }
  }

  @Test
  void delayedMessages_areNoBacklog() throws Exception {
    try (AdminServer admin = AdminServer.start()) {
      admin.answer(
          200,
          """
          {"type": "quorum", "messages": 10, "messages_unacknowledged": 1, "messages_delayed": 7,
           "consumer_details": [{"consumer_tag": "mine-1"}]}""");
      BrokerStatisticsReader reader = asGuest(admin.url()).statisticsReader();
      BrokerStatistics view =
          eventually()
              .until(
                  () -> reader.of(List.of(Address.queue("later")), null, "mine-").orElseThrow(),
                  each -> !each.consumers().isEmpty());
      assertThat(view.undelivered()).hasValue(2);
    }
  }

  @Test
  void exceptionForInvalidAddress_containsNoPassword() {
    assertThatThrownBy(() -> asGuest("http://u:s3cret@h:1").statisticsReader())
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageNotContaining("s3cret");
    assertThat(
            new Management(
                "http://h:1", () -> new Credentials("u", "s3cret"), "/", SSLContext::getDefault))
        .asString()
        .doesNotContain("s3cret");
    assertThat(
            asGuest("http://127.0.0.1:1")
                .statisticsReader()
                .of(List.of(Address.topic("t")), "g", ""))
        .isEmpty();
  }

  private static Management asGuest(String url) {
    return new Management(url, () -> Credentials.GUEST, "/", SSLContext::getDefault);
  }
}
