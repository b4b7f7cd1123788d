package io.floatvalve.testkit;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.AlreadyClosedException;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.PossibleAuthenticationFailureException;
import com.rabbitmq.client.Return;
import com.rabbitmq.client.ShutdownSignalException;
import com.rabbitmq.client.SocketConfigurators;
import io.floatvalve.testkit.ScriptedAmqpServer.Publish;
import io.floatvalve.testkit.ScriptedAmqpServer.Script;
import io.floatvalve.testkit.ScriptedAmqpServer.ServerChannel;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ScriptedAmqpServerTest {
  private static final Duration LIMIT = Duration.ofSeconds(20);

  private final BlockingQueue<String> recorded = new LinkedBlockingQueue<>();
  private final BlockingQueue<Return> returns = new LinkedBlockingQueue<>();
  private ScriptedAmqpServer server;
  private Connection connection;
  private Channel channel;

  @BeforeEach
  void connectToServer() throws Exception {
    server = ScriptedAmqpServer.start();
    connection = factory().newConnection();
    channel = connection.createChannel();
    channel.confirmSelect();
    channel.addConfirmListener(
        (tag, multiple) -> recorded.add("ack " + tag + (multiple ? " multiple" : "")),
        (tag, multiple) -> recorded.add("nack " + tag + (multiple ? " multiple" : "")));
    channel.addReturnListener(
        returned -> {
          returns.add(returned);
          recorded.add("return " + returned.getReplyCode());
        });
  }

  @AfterEach
  void closeConnectionAndServer() {
    connection.abort(1_000);
    server.close();
  }

  @Test
  void byDefault_everyMessageIsConfirmedAndRecorded() throws Exception {
    BasicProperties properties =
        new BasicProperties.Builder().messageId("m").headers(Map.of("h", 1)).build();
    byte[] large = new byte[300_000];
    large[299_999] = 5;
    channel.basicPublish("amq.topic", "a.b", true, properties, large);
    publishMessages(2);

    channel.waitForConfirmsOrDie(10_000);

    assertThat(recorded).containsExactly("ack 1", "ack 2", "ack 3");
    List<Publish> publishes = server.publishes();
    assertThat(publishes).extracting(Publish::sequence).containsExactly(1L, 2L, 3L);
    Publish first = publishes.get(0);
    assertThat(first.exchange()).isEqualTo("amq.topic");
    assertThat(first.routingKey()).isEqualTo("a.b");
    assertThat(first.mandatory()).isTrue();
    assertThat(first.properties()).isEqualTo(properties);
    assertThat(first.body()).isEqualTo(large);
    assertThat(publishes.get(1).body()).isEmpty();
  }

  @Test
  void confirms_areSentAsTheTestRequests() throws Exception {
    server.script(Script.SILENCE);
    publishMessages(12);
    server.awaitPublishes(12, LIMIT);
    assertThat(recorded).isEmpty();
    ServerChannel on = server.awaitPublisher(LIMIT);

    on.ack(3, false);
    on.nack(6, true);
    on.ack(9, false);
    on.ack(0, true);

    assertThat(awaitRecorded(4))
        .containsExactly("ack 3", "nack 6 multiple", "ack 9", "ack 0 multiple");
  }

  @Test
  void messages_canBeReturnedWithAndWithoutHeaders() throws Exception {
    server.script(
        (on, publish) -> {
          if (publish.sequence() == 1) {
            on.returnMessage(publish, 312, "NO_ROUTE");
          } else {
            on.returnWithoutHeaders(publish, 312, "NO_ROUTE");
          }
          on.ack(publish.sequence(), false);
        });
    BasicProperties properties =
        new BasicProperties.Builder().messageId("m").headers(Map.of("h", 1)).build();
    channel.basicPublish("", "nowhere", true, properties, "body".getBytes(US_ASCII));
    channel.basicPublish("", "nowhere", true, properties, "body".getBytes(US_ASCII));

    assertThat(awaitRecorded(4)).containsExactly("return 312", "ack 1", "return 312", "ack 2");
    Return whole = returns.remove();
    assertThat(whole.getProperties()).isEqualTo(properties);
    assertThat(whole.getBody()).asString(US_ASCII).isEqualTo("body");
    assertThat(whole.getRoutingKey()).isEqualTo("nowhere");
    Return bare = returns.remove();
    assertThat(bare.getProperties().getHeaders()).isNull();
    assertThat(bare.getProperties().getMessageId()).isEqualTo("m");
  }

  @Test
  void deliveryTagsOfANewChannel_startAtOne() throws Exception {
    CompletableFuture<ShutdownSignalException> shutdown = new CompletableFuture<>();
    channel.addShutdownListener(shutdown::complete);
    server.script(Script.SILENCE);
    publishMessages(2);
    server.awaitPublishes(2, LIMIT);
    ServerChannel on = server.awaitPublisher(LIMIT);

    on.close(406, "PRECONDITION_FAILED - by the test");

    assertThat(shutdown.get(10, TimeUnit.SECONDS).getMessage()).contains("406", "by the test");
    assertThat(on.isOpen()).isFalse();
    assertThatThrownBy(() -> publishMessages(1)).isInstanceOf(AlreadyClosedException.class);
    assertThatThrownBy(() -> server.awaitPublisher(Duration.ZERO))
        .isInstanceOf(IllegalStateException.class);
    Channel next = connection.createChannel();
    next.confirmSelect();
    next.basicPublish("", "q", null, new byte[0]);
    assertThat(server.awaitPublishes(3, LIMIT).get(2).sequence()).isEqualTo(1);
    assertThat(server.awaitPublisher(LIMIT)).isNotSameAs(on);
  }

  @Test
  void useOfADeletedQueue_closesTheChannel() throws Exception {
    server.delete("gone");

    Channel asking = connection.createChannel();
    assertThatThrownBy(() -> asking.queueDeclarePassive("gone"))
        .isInstanceOf(IOException.class)
        .hasStackTraceContaining("404");
    CompletableFuture<ShutdownSignalException> shutdown = new CompletableFuture<>();
    channel.addShutdownListener(shutdown::complete);
    channel.basicPublish("gone", "key", null, new byte[3]);
    assertThat(shutdown.get(10, TimeUnit.SECONDS).getMessage()).contains("404", "'gone'");

    Channel declaring = connection.createChannel();
    assertThat(declaring.queueDeclare("gone", true, false, false, null).getQueue())
        .isEqualTo("gone");
    declaring.queueDeclarePassive("gone");
    declaring.exchangeDeclare("x", "topic");
    declaring.queueBind("gone", "x", "#");
    assertThat(declaring.queueDeclare().getQueue()).startsWith("amq.gen-");
    assertThat(server.publishes()).isEmpty();
  }

  @Test
  void connections_canBeClosedDroppedAndRefused() throws Exception {
    CompletableFuture<ShutdownSignalException> shutdown = new CompletableFuture<>();
    connection.addShutdownListener(shutdown::complete);
    server.closeConnections(320, "CONNECTION_FORCED - by the test");
    assertThat(shutdown.get(10, TimeUnit.SECONDS).getMessage()).contains("320", "by the test");
    eventually().until(() -> server.connections() == 0);

    Connection second = factory().newConnection();
    CompletableFuture<ShutdownSignalException> dropped = new CompletableFuture<>();
    second.addShutdownListener(dropped::complete);
    server.dropConnections();
    assertThat(dropped.get(10, TimeUnit.SECONDS).isHardError()).isTrue();
    assertThat(server.accepted()).isEqualTo(2);

    server.refuseLogins(true);
    assertThatThrownBy(() -> factory().newConnection())
        .isInstanceOf(PossibleAuthenticationFailureException.class);
  }

  @Test
  void client_isNotified_ifItsConnectionIsBlocked() throws Exception {
    CompletableFuture<String> blocked = new CompletableFuture<>();
    CountDownLatch unblocked = new CountDownLatch(1);
    connection.addBlockedListener(blocked::complete, unblocked::countDown);

    server.blockConnections("low on memory");

    assertThat(blocked.get(10, TimeUnit.SECONDS)).isEqualTo("low on memory");
    server.unblockConnections();
    assertThat(unblocked.await(10, TimeUnit.SECONDS)).isTrue();
  }

  @Test
  void stoppedReading_blocksTheClientsWrites() throws Exception {
    server.stopReading();
    int count = 200;
    CompletableFuture<Void> publishing = new CompletableFuture<>();
    Thread publisher =
        new Thread(
            () -> {
              try {
                for (int i = 0; i < count; i++) {
                  channel.basicPublish("", "q", null, new byte[100_000]);
                }
                publishing.complete(null);
              } catch (IOException e) {
                publishing.completeExceptionally(e);
              }
            });
    publisher.setDaemon(true);
    publisher.start();
    assertThat(publishing).failsWithin(Duration.ofSeconds(1));
    assertThat(server.publishes()).hasSizeLessThan(2);

    server.resumeReading();

    publishing.get(20, TimeUnit.SECONDS);
    channel.waitForConfirmsOrDie(20_000);
    assertThat(server.publishes()).hasSize(count);
  }

  @Test
  void exceptionOfAScript_closesTheConnection() throws Exception {
    CompletableFuture<ShutdownSignalException> shutdown = new CompletableFuture<>();
    connection.addShutdownListener(shutdown::complete);
    server.script(
        (on, publish) -> {
          throw new IllegalArgumentException("exception of the script");
        });

    publishMessages(1);

    assertThat(shutdown.get(10, TimeUnit.SECONDS).getMessage())
        .contains("541", "exception of the script");
  }

  @Test
  void heartbeats_keepAnIdleConnectionOpen() throws Exception {
    ConnectionFactory factory = factory();
    factory.setRequestedHeartbeat(2); // The server disconnects a client that is silent for 4 s.
    try (FaultProxy proxy = FaultProxy.to(server.host(), server.port())) {
      factory.setPort(proxy.port());
      try (Connection idle = factory.newConnection()) {
        eventually().during(Duration.ofSeconds(5)).atMost(LIMIT).until(idle::isOpen);
        assertThat(server.connections()).isEqualTo(2);

        proxy.stall(FaultProxy.Direction.TO_BROKER);

        eventually().atMost(LIMIT).until(() -> server.connections() == 1);
        proxy.unstall();
        eventually().atMost(LIMIT).until(() -> !idle.isOpen());
      } catch (AlreadyClosedException e) {
        assertThat(e).as("exception when a lost connection is closed").isNotNull();
      }
    }
  }

  @Test
  void deliveries_reachAConsumer() throws Exception {
    CompletableFuture<String> delivered = new CompletableFuture<>();
    Channel consuming = connection.createChannel();
    consuming.basicQos(5);
    consuming.basicConsume(
        "q",
        false,
        "tag",
        (tag, delivery) -> {
          consuming.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
          delivered.complete(new String(delivery.getBody(), US_ASCII));
        },
        tag -> {});
    consuming.confirmSelect();

    server
        .awaitPublisher(LIMIT)
        .deliver("tag", 1, false, "q", new BasicProperties(), "body".getBytes(US_ASCII));

    assertThat(delivered.get(10, TimeUnit.SECONDS)).isEqualTo("body");
    consuming.basicCancel("tag");
    assertThat(consuming.basicGet("q", true)).isNull();
  }

  private ConnectionFactory factory() throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(server.uri());
    factory.setAutomaticRecoveryEnabled(false);
    // Set the sizes of the socket buffers, because the defaults differ between operating systems.
    factory.setSocketConfigurator(
        SocketConfigurators.defaultConfigurator()
            .andThen(socket -> socket.setSendBufferSize(256 * 1024)));
    return factory;
  }

  private void publishMessages(int count) throws IOException {
    for (int i = 0; i < count; i++) {
      channel.basicPublish("", "q", null, new byte[0]);
    }
  }

  private List<String> awaitRecorded(int count) {
    eventually().atMost(LIMIT).until(() -> recorded.size() >= count);
    return List.copyOf(recorded);
  }
}
