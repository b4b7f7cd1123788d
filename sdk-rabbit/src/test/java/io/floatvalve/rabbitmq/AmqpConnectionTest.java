package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.testkit.ScriptedAmqpServer;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class AmqpConnectionTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final ScriptedAmqpServer server;
  private final MessagingBuilder settings;

  AmqpConnectionTest() throws IOException {
    server = ScriptedAmqpServer.start();
    settings = Brokers.builder(server.uri());
  }

  @AfterEach
  void closeServer() {
    server.close();
  }

  @Test
  void lostConnection_isReportedToAllChannels() throws IOException {
    AmqpConnection connection = Brokers.connection(settings).get(TIMEOUT);
    Set<Integer> lost = ConcurrentHashMap.newKeySet();
    for (int i = 1; i <= 4; i++) {
      Channel channel = connection.clientConnection().createChannel();
      connection.addShutdownListener(channel, signal -> lost.add(channel.getChannelNumber()));
      // RabbitMQ's client does not catch errors that a listener throws.
      channel.addShutdownListener(
          signal -> {
            throw new AssertionError("planned");
          });
    }

    connection.socket().abort();

    eventually()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(lost).containsExactlyInAnyOrder(1, 2, 3, 4));
  }

  @Test
  void brokerIsReportedAsUnreachable_ifNoThreadCanBeStarted() {
    SharedConnection connection =
        Brokers.connection(
            settings.connectionFactory(
                factory -> {
                  throw new OutOfMemoryError("unable to create native thread");
                }));

    assertThatThrownBy(() -> connection.get(TIMEOUT))
        .isInstanceOfSatisfying(
            BrokerException.class,
            e -> assertThat(e.kind()).isEqualTo(BrokerException.Kind.UNREACHABLE))
        .hasMessageContaining("unable to create native thread");
  }
}
