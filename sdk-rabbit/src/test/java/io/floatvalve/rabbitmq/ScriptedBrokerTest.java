package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.ScriptedAmqpServer;
import io.floatvalve.testkit.ScriptedAmqpServer.Publish;
import io.floatvalve.testkit.ScriptedAmqpServer.Script;
import io.floatvalve.testkit.ScriptedAmqpServer.ServerChannel;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A fake broker sends confirms, returned messages and errors that a real broker sends too rarely
 * for a test.
 */
@Timeout(60)
class ScriptedBrokerTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final ScriptedAmqpServer server;
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final RabbitMessaging messaging;

  ScriptedBrokerTest() throws IOException {
    server = ScriptedAmqpServer.start();
    messaging = RabbitMessaging.builder().uri(server.uri()).onEvent(events::add).build();
  }

  @AfterEach
  void closeMessagingAndServer() {
    messaging.close();
    server.close();
  }

  private static List<CompletableFuture<PublishOutcome>> publish(
      Publisher<byte[]> publisher, int count) {
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      futures.add(publisher.publishAsync(Message.of(new byte[] {(byte) i})));
    }
    return futures;
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(20, TimeUnit.SECONDS);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "404|NOT_FOUND - no queue 'q' in vhost '/'",
        "541|INTERNAL_ERROR - failed consuming from quorum queue 'q': {shutdown,delete}"
      })
  void deletion_isReported_ifARefusalOvertakesTheCancel(int code, String text) throws Exception {
    messaging.consumer("q").start(delivery -> {});

    server.awaitConsumer("q", TIMEOUT).close(code, text);

    eventually()
        .atMost(TIMEOUT)
        .untilAsserted(
            () -> assertThat(events).anyMatch(e -> e.text().contains("queue 'q' was deleted")));
  }

  @Test
  void multipleAck_doesNotChangeEarlierNacks() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var futures = publish(publisher, 12);
    server.awaitPublishes(12, TIMEOUT);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    for (int tag = 4; tag <= 10; tag++) {
      channel.nack(tag, false);
    }
    channel.ack(12, true);

    for (int i = 0; i < 12; i++) {
      int tag = i + 1;
      assertThat(outcome(futures.get(i)).kind())
          .as("outcome of the message with delivery tag %d", tag)
          .isEqualTo(tag >= 4 && tag <= 10 ? Kind.NACKED : Kind.CONFIRMED);
    }
  }

  @Test
  void multipleNack_doesNotChangeEarlierAcks() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var futures = publish(publisher, 6);
    server.awaitPublishes(6, TIMEOUT);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    channel.ack(2, false);
    channel.nack(4, true);
    channel.ack(6, true);

    var kinds = new ArrayList<Kind>();
    for (var future : futures) {
      kinds.add(outcome(future).kind());
    }
    assertThat(kinds)
        .containsExactly(
            Kind.NACKED, Kind.CONFIRMED, Kind.NACKED, Kind.NACKED, Kind.CONFIRMED, Kind.CONFIRMED);
  }

  @Test
  void multipleAckOfTagZero_confirmsAllMessages() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var futures = publish(publisher, 5);
    server.awaitPublishes(5, TIMEOUT);

    server.awaitPublisher(TIMEOUT).ack(0, true);

    for (var future : futures) {
      assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
    }
    assertThat(count(messaging, "publisher.in.flight")).isZero();
  }

  @Test
  void acksInReverseOrder_areMatchedToTheirMessages() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var futures = publish(publisher, 16);
    server.awaitPublishes(16, TIMEOUT);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    IntStream.iterate(16, tag -> tag - 1).limit(16).forEach(tag -> channel.ack(tag, false));

    for (int i = 0; i < 16; i++) {
      assertThat(outcome(futures.get(i))).isEqualTo(new Confirmed());
    }
  }

  @Test
  void acksForUnknownTags_confirmNoMessage() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var futures = publish(publisher, 1);
    server.awaitPublishes(1, TIMEOUT);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    channel.ack(99, true);
    channel.nack(1, false);
    channel.ack(1, false);

    assertThat(outcome(futures.get(0)).kind()).isEqualTo(Kind.NACKED);
    server.script(Script.CONFIRM);
    assertThat(outcome(publish(publisher, 1).get(0))).isEqualTo(new Confirmed());
    assertThat(count(messaging, "publisher.messages", "confirmed")).isOne();
  }

  @Test
  void returnedMessageWithoutItsHeaders_doesNotChangeTheOutcome() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var futures = publish(publisher, 1);
    Publish publish = server.awaitPublishes(1, TIMEOUT).get(0);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    channel.returnWithoutHeaders(publish, 312, "NO_ROUTE");
    channel.ack(1, false);

    assertThat(outcome(futures.get(0)).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(count(messaging, "publisher.messages", "returned")).isZero();
  }

  @Test
  void returnedOutcome_containsTheOriginalMessage() throws Exception {
    server.script(
        (channel, publish) -> {
          channel.returnMessage(publish, 312, "NO_ROUTE");
          channel.ack(publish.sequence(), false);
        });
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    Message message =
        Message.builder(new byte[] {1, 2}).messageId("mine").header("trace", "t1").key("k").build();

    PublishOutcome outcome = outcome(publisher.publishAsync(message));

    assertThat(outcome)
        .isEqualTo(new Returned(message, "312 NO_ROUTE: no queue 'q'"))
        .isInstanceOfSatisfying(Returned.class, r -> assertThat(r.message()).isSameAs(message));
    assertThat(message.headers()).isEqualTo(Map.of("trace", "t1"));
  }

  @Test
  void missingAck_isReportedAsTimeout_andALateAckFreesTheWindow() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").timeout(Duration.ofSeconds(3)).open();
    var futures = publish(publisher, 3);
    server.awaitPublishes(3, TIMEOUT);
    for (var future : futures) {
      assertThat(((Unknown) outcome(future)).reason()).isEqualTo(Reason.TIMEOUT);
    }

    server.awaitPublisher(TIMEOUT).ack(3, true);

    eventually().until(() -> count(messaging, "publisher.in.flight") == 0);
    assertThat(count(messaging, "publisher.reconnects")).isZero();
  }

  @Test
  void channelClosedByTheBroker_isReplaced() throws Exception {
    for (int code : new int[] {404, 406}) {
      server.script(Script.SILENCE).clear();
      Publisher<byte[]> publisher = messaging.publisher("q").name("p" + code).open();
      var futures = publish(publisher, 3);
      server.awaitPublishes(3, TIMEOUT);

      server.script(Script.CONFIRM);
      server.awaitPublisher(TIMEOUT).close(code, "BY_THE_SCRIPT");

      for (var future : futures) {
        assertThat(outcome(future))
            .isInstanceOfSatisfying(
                Unknown.class,
                u -> {
                  assertThat(u.reason()).isEqualTo(Reason.CHANNEL_CLOSED);
                  assertThat(u.detail()).contains(code + "").contains("BY_THE_SCRIPT");
                });
      }
      eventually().until(() -> count(messaging, "publisher.reconnects", "p" + code) == 1);
      assertThat(outcome(publisher.publishAsync(Message.of(new byte[1]))).kind())
          .isEqualTo(Kind.CONFIRMED);
    }
    assertThat(server.connections()).as("one connection to publish, one to consume").isEqualTo(2);
  }

  @Test
  void connectionClosedByTheBroker_isReportedWithTheReason() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var futures = publish(publisher, 3);
    server.awaitPublishes(3, TIMEOUT);

    server.script(Script.CONFIRM);
    server.closeConnections(530, "NOT_ALLOWED - denied for too many requests");

    for (var future : futures) {
      assertThat(outcome(future))
          .isInstanceOfSatisfying(
              Unknown.class,
              u -> {
                assertThat(u.reason()).isEqualTo(Reason.CONNECTION_LOST);
                assertThat(u.detail()).contains("denied for too many requests");
              });
    }
    eventually().until(() -> count(messaging, "publisher.reconnects") == 1);
    assertThat(outcome(publisher.publishAsync(Message.of(new byte[1]))).kind())
        .isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void closeOfABlockedPublisher_returnsInTime() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher = messaging.publisher("q").open();
    var sent = publish(publisher, 1).get(0);
    server.awaitPublishes(1, TIMEOUT);
    server.blockConnections("low on memory");
    eventually().until(() -> count(messaging, "publisher.blocked") == 1);
    server.stopReading();
    var waiting = publisher.publishAsync(Message.of(new byte[1]));

    long start = System.nanoTime();
    boolean complete = messaging.close(Duration.ofSeconds(1));
    Duration took = Duration.ofNanos(System.nanoTime() - start);

    assertThat(complete).isFalse();
    assertThat(took).isBetween(Duration.ofMillis(900), Duration.ofSeconds(10));
    assertThat(((Unknown) outcome(sent)).reason()).isEqualTo(Reason.CLOSED);
    assertThat(((PublishOutcome.NotSent) outcome(waiting)).reason())
        .isEqualTo(PublishOutcome.Reason.CLOSED);
    assertThat(server.publishes()).hasSize(1);
  }

  @Test
  void blockedWrite_isAbandoned_andPublishingContinues() throws Exception {
    server.script(Script.SILENCE);
    Publisher<byte[]> publisher =
        messaging.publisher("q").timeout(Duration.ofSeconds(4)).maxInFlight(1_000).open();
    server.stopReading(); // after the socket buffers are full, the write blocks
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      futures.add(publisher.publishAsync(Message.of(new byte[1_000_000])));
    }
    assertThat(outcome(futures.get(0)).kind()).isEqualTo(Kind.UNKNOWN);
    for (var future : futures) {
      assertThat(outcome(future).kind()).isIn(Kind.UNKNOWN, Kind.NOT_SENT);
    }

    server.script(Script.CONFIRM);
    server.resumeReading();

    eventually()
        .atMost(TIMEOUT)
        .until(
            () ->
                outcome(publisher.publishAsync(Message.of(new byte[1]))).kind() == Kind.CONFIRMED);
    eventually().atMost(TIMEOUT).until(() -> count(messaging, "publisher.in.flight") == 0);
  }
}
