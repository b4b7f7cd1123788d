package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.Brokers.broker;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Message;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.PublishRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.rabbitmq.internal.message.MessageMapper;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests of AMQP channels for publishing with a real broker, but without the publisher engine. */
@NeedsRabbit
class PublishChannelTest {
  private static final AtomicLong GENERATIONS = new AtomicLong();
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final RecordingListener recorded = new RecordingListener();
  private final RabbitBroker broker;
  private final Connection connection;
  private final Channel admin;
  private final String queue;

  PublishChannelTest(RabbitNode node) throws Exception {
    broker = broker(Brokers.builder(node.uri()));
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    connection = factory.newConnection();
    admin = connection.createChannel();
    queue = "floatvalve-" + GENERATIONS.incrementAndGet();
  }

  @BeforeEach
  void declareEmptyQueue() throws Exception {
    admin.queueDeclare(queue, true, false, false, null);
    admin.queuePurge(queue);
  }

  @AfterEach
  void deleteQueueAndDisconnect() throws Exception {
    broker.close(Duration.ofSeconds(5));
    try (Channel last = connection.createChannel()) {
      last.queueDelete(queue);
    }
    connection.close();
  }

  private PublishLink open(Address address) {
    return open(address, null, recorded);
  }

  private PublishLink open(Address address, @Nullable Object settings, RecordingListener listener) {
    return broker.openPublish(
        new PublishRequest(address, GENERATIONS.incrementAndGet(), settings, TIMEOUT), listener);
  }

  private static Message text(String text) {
    return Message.of(text.getBytes(UTF_8));
  }

  private GetResponse receiveOne() throws Exception {
    eventually().atMost(TIMEOUT).until(() -> admin.messageCount(queue) > 0);
    return admin.basicGet(queue, true);
  }

  @Test
  void eachMessage_isConfirmedWithItsSequenceNumber() throws Exception {
    PublishLink channel = open(Address.queue(queue));

    for (int i = 1; i <= 1_000; i++) {
      Message message = text("message " + i);
      assertThat(channel.refusal(message)).isNull();
      channel.send(i, message);
    }
    channel.flush();

    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 1_000);
    assertThat(recorded.events).allMatch(event -> event.startsWith("confirmed "));
    eventually().atMost(TIMEOUT).until(() -> admin.messageCount(queue) == 1_000);
  }

  @Test
  void returnedMessages_areReportedWithTheirSequenceNumbers() throws Exception {
    PublishLink channel = open(Address.exchange("", queue));

    List<String> expected = new ArrayList<>();
    for (int i = 1; i <= 200; i++) {
      Message message = text("message " + i);
      if (i % 3 == 0) {
        message = message.toBuilder().routingKey("floatvalve-nowhere").build();
        expected.add("returned " + i + " 312 NO_ROUTE '' 'floatvalve-nowhere'");
      }
      channel.send(i, message);
    }
    channel.flush();

    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 200);
    assertThat(recorded.events).filteredOn(e -> e.startsWith("returned")).isEqualTo(expected);
  }

  @Test
  void returnedMessage_isReportedBeforeItsConfirm() throws Exception {
    PublishLink channel = open(Address.queue("floatvalve-nowhere"));

    channel.send(1, text("x"));
    channel.flush();

    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 1);
    assertThat(recorded.events)
        .containsExactly("returned 1 312 NO_ROUTE '' 'floatvalve-nowhere'", "confirmed 1");
  }

  @Test
  void nonMandatoryMessage_isNotReturned() throws Exception {
    PublishLink channel = open(Address.exchange("", queue));

    Message message = text("x").toBuilder().mandatory(false).build();
    channel.send(1, message);
    channel.send(2, message.toBuilder().routingKey("floatvalve-nowhere").build());
    channel.flush();

    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 2);
    assertThat(recorded.events).noneMatch(event -> event.startsWith("returned"));
    assertThat(receiveOne().getProps().getHeaders()).isNull();
  }

  @Test
  void receivedMessage_equalsTheSentOne() throws Exception {
    PublishLink channel = open(Address.queue(queue));
    Message sent =
        Message.builder("body".getBytes(UTF_8))
            .messageId("id")
            .contentType("text/plain")
            .key("key")
            .priority(3)
            .expiration(Duration.ofMinutes(5))
            .header("decimal", new BigDecimal("1.25"))
            .header("nested", List.of(Map.of("k", 1L)))
            .header(StoredHeaders.SEND_ID, "the application's")
            .build();

    channel.send(1, sent);
    channel.flush();
    GetResponse raw = receiveOne();
    Message received = MessageMapper.toMessage(raw.getProps(), raw.getBody());

    assertThat(received.payload()).isEqualTo(sent.payload());
    assertThat(received.messageId()).isEqualTo("id");
    assertThat(received.contentType()).isEqualTo("text/plain");
    assertThat(received.key()).isEqualTo("key");
    assertThat(received.priority()).isEqualTo(3);
    assertThat(received.persistent()).isTrue();
    assertThat(received.headers())
        .isEqualTo(Map.of("decimal", new BigDecimal("1.25"), "nested", List.of(Map.of("k", 1L))));
    assertThat(raw.getProps().getHeaders().get(StoredHeaders.SEND_ID)).isInstanceOf(byte[].class);
  }

  @Test
  void eachMessage_hasItsOwnProperties() throws Exception {
    PublishLink channel = open(Address.queue(queue));
    Message first = text("x");
    List<Message> sent =
        List.of(
            first,
            first.toBuilder().mandatory(false).build(),
            first.toBuilder().persistent(false).build(),
            first.toBuilder().priority(1).build(),
            first.toBuilder().contentType("a/b").build(),
            first.toBuilder().messageId("id").build(),
            first);

    long sequence = 0;
    for (Message message : sent) {
      channel.send(++sequence, message);
    }
    channel.flush();

    for (Message message : sent) {
      GetResponse raw = receiveOne();
      Message received = MessageMapper.toMessage(raw.getProps(), raw.getBody());
      assertThat(raw.getProps().getHeaders() != null).isEqualTo(message.mandatory());
      assertThat(received.persistent()).isEqualTo(message.persistent());
      assertThat(received.priority()).isEqualTo(message.priority());
      assertThat(received.contentType()).isEqualTo(message.contentType());
      assertThat(received.messageId()).isEqualTo(message.messageId());
    }
  }

  @Test
  void largeBody_isSentInSeveralFrames() throws Exception {
    PublishLink channel = open(Address.queue(queue));

    channel.send(1, Message.of(new byte[3_000_001]));
    channel.flush();

    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 1);
    assertThat(receiveOne().getBody()).hasSize(3_000_001);
  }

  @Test
  void invalidMessage_isRefused_andTheChannelStaysOpen() throws Exception {
    PublishLink channel = open(Address.queue(queue));
    String tooLong = "k".repeat(256);

    assertThat(channel.refusal(text("x").toBuilder().routingKey(tooLong).build()))
        .startsWith("routing key must be at most 255 bytes in UTF-8, has 256");
    assertThat(channel.refusal(text("x").toBuilder().header("h", new byte[200_000]).build()))
        .startsWith("headers and properties must fit into a frame of 126976 bytes, take 200");
    assertThat(channel.refusal(text("x").toBuilder().deliverAfter(Duration.ofSeconds(1)).build()))
        .startsWith("deliverAfter needs a quorum queue on RabbitMQ 4.4");
    assertThat(channel.refusal(text("x").toBuilder().deliverAfter(Duration.ZERO).build())).isNull();

    channel.send(1, text("x").toBuilder().header("h", new byte[120_000]).build());
    channel.flush();

    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 1);
  }

  @Test
  void missingExchange_doesNotAffectOtherChannels() throws Exception {
    PublishLink otherChannel = open(Address.queue(queue));

    assertThatThrownBy(
            () -> open(Address.exchange("no-such-exchange", "k"), null, new RecordingListener()))
        .isInstanceOfSatisfying(
            BrokerException.class, e -> assertThat(e.kind()).isEqualTo(Kind.NOT_FOUND))
        .hasMessageContaining("exchange 'no-such-exchange'")
        .hasMessageContaining(" at 127.0.0.1:")
        .hasMessageContaining("404 NOT_FOUND - no exchange 'no-such-exchange' in vhost '/'");

    otherChannel.send(1, text("x"));
    otherChannel.flush();
    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 1);
  }

  @Test
  void pulsarTopic_isRefused() {
    assertThatThrownBy(() -> open(Address.topic("t")))
        .isInstanceOfSatisfying(
            BrokerException.class, e -> assertThat(e.kind()).isEqualTo(Kind.INVALID))
        .hasMessageContaining("topic 't'");
  }

  @Test
  void deletedExchange_doesNotCloseOtherChannels() throws Exception {
    String exchange = queue + "-x";
    admin.exchangeDeclare(exchange, "fanout");
    PublishLink channel = open(Address.exchange(exchange, ""));
    RecordingListener other = new RecordingListener();
    PublishLink otherChannel = open(Address.queue(queue), null, other);
    admin.exchangeDelete(exchange);

    channel.send(1, text("x"));
    channel.flush();

    eventually().atMost(TIMEOUT).until(() -> recorded.has("lost"));
    assertThat(recorded.events)
        .containsExactly(
            "lost channel 404 NOT_FOUND - no exchange '" + exchange + "' in vhost '/'");
    assertThatThrownBy(() -> channel.send(2, text("x"))).isInstanceOf(Exception.class);
    otherChannel.send(1, text("x"));
    otherChannel.flush();
    eventually().atMost(TIMEOUT).until(() -> other.confirmedUpTo() == 1);
    channel.abort();
  }

  @Test
  void closedChannel_reportsNothing_andTheConnectionStaysOpen() throws Exception {
    PublishLink channel = open(Address.queue(queue));
    channel.send(1, text("x"));
    channel.flush();
    eventually().atMost(TIMEOUT).until(() -> recorded.confirmedUpTo() == 1);

    channel.close(TIMEOUT);

    assertThat(recorded.events).containsExactly("confirmed 1");
    RecordingListener next = new RecordingListener();
    PublishLink second = open(Address.queue(queue), null, next);
    second.send(1, text("y"));
    second.flush();
    eventually().atMost(TIMEOUT).until(() -> next.confirmedUpTo() == 1);
    second.abort();
    second.abort();
  }

  @Test
  void closedConnection_opensNoMoreChannels() {
    open(Address.queue(queue));

    broker.close(TIMEOUT);
    broker.close(TIMEOUT);

    eventually().atMost(TIMEOUT).until(() -> recorded.has("lost"));
    assertThat(recorded.events).containsExactly("lost connection closed by this application");
    assertThatThrownBy(() -> open(Address.queue(queue)))
        .isInstanceOfSatisfying(
            BrokerException.class, e -> assertThat(e.kind()).isEqualTo(Kind.CLOSED));
  }

  @Test
  void description_hasProductVersionAndAddress(RabbitNode node) {
    broker.openPublish(
        new PublishRequest(Address.queue("q"), 1, null, Duration.ofSeconds(30)),
        new RecordingListener());

    assertThat(broker.describe())
        .isEqualTo("RabbitMQ " + node.version() + " at " + node.host() + ":" + node.port());
  }
}
