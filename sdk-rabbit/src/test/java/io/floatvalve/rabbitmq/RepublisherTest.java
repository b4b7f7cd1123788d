package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.answersWithin;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.rabbitmq.internal.connection.ConnectionGroup;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import io.floatvalve.rabbitmq.internal.publish.Republisher;
import io.floatvalve.testkit.ScriptedAmqpServer;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class RepublisherTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final ScriptedAmqpServer server;
  private final SharedConnection connection;
  private final Republisher copies;

  RepublisherTest() throws IOException {
    server = ScriptedAmqpServer.start();
    connection =
        Brokers.connection(
            Brokers.builder(server.uri()).connectionFactory(answersWithin(Duration.ofSeconds(3))));
    copies =
        new Republisher(new ConnectionGroup(number -> connection), null, (opened, queue) -> {});
  }

  @AfterEach
  void closeConnectionAndServer() {
    copies.close();
    connection.close(Duration.ofSeconds(1));
    server.close();
  }

  private CompletableFuture<Void> send() {
    BasicProperties properties =
        new BasicProperties.Builder().headers(Map.of(StoredHeaders.SEND_ID, new byte[8])).build();
    CompletableFuture<Void> confirmed = new CompletableFuture<>();
    copies.send(
        "",
        "q",
        properties,
        new byte[1],
        failure -> {
          if (failure == null) {
            confirmed.complete(null);
          } else {
            confirmed.completeExceptionally(new IOException(failure.reason()));
          }
        });
    return confirmed;
  }

  @Test
  void multipleAck_confirmsNoLaterMessage() throws Exception {
    server.script(ScriptedAmqpServer.Script.SILENCE);
    CompletableFuture<Void> firstTwo = CompletableFuture.allOf(send(), send());
    CompletableFuture<Void> third = send();
    server.awaitPublishes(3, TIMEOUT);

    ScriptedAmqpServer.ServerChannel channel = server.awaitPublisher(TIMEOUT);
    channel.ack(2, true);
    channel.nack(3, false);

    assertThat(firstTwo).succeedsWithin(TIMEOUT);
    assertThat(third).failsWithin(TIMEOUT).withThrowableThat().withMessageContaining("nacked");
  }

  @Test
  void lostConnection_failsTheUnconfirmedMessage() throws Exception {
    server.script(ScriptedAmqpServer.Script.SILENCE);
    CompletableFuture<Void> unconfirmed = send();
    server.awaitPublishes(1, TIMEOUT);

    server.dropConnections();

    assertThat(unconfirmed)
        .failsWithin(TIMEOUT)
        .withThrowableThat()
        .withCauseInstanceOf(IOException.class);
  }

  @Test
  void channel_isReplaced_ifTheBrokerDoesNotEnableConfirms() {
    server.answerConfirmSelects(false);
    // The first attempts can fail before the channel is opened.
    eventually()
        .atMost(TIMEOUT)
        .until(
            () -> {
              assertThat(send()).failsWithin(TIMEOUT);
              return server.confirmSelects() > 0;
            });
    eventually().atMost(TIMEOUT).until(() -> server.channels() == 0);

    server.answerConfirmSelects(true);
    assertThat(send()).succeedsWithin(TIMEOUT);
    assertThat(server.channels()).isEqualTo(1);
  }

  @Test
  void failureToOpenAChannel_doesNotFailAMessageThatIsSentAfterIt() {
    server.answerConfirmSelects(false);

    CompletableFuture<Void> later =
        send()
            .exceptionallyCompose(
                failure -> {
                  server.answerConfirmSelects(true);
                  return send();
                });

    assertThat(later).succeedsWithin(TIMEOUT);
  }
}
