package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.publish.PublisherStatus;
import io.floatvalve.internal.spi.Address;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * A fake broker sends confirms, returned messages and errors that a real broker sends too rarely
 * for a test.
 */
@Timeout(60)
class ScriptedBrokerTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final ScriptedAmqpServer server;
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final Engine messaging;

  ScriptedBrokerTest() throws IOException {
    server = ScriptedAmqpServer.start();
    messaging = Engine.create(RabbitBroker.connect(server.uri()), events::add);
  }

  @AfterEach
  void closeMessagingAndServer() {
    messaging.close();
    server.close();
  }

  private static PublisherSettings toQueue() {
    return PublisherSettings.to(Address.queue("q")).withMaxInFlight(100);
  }

  private static List<CompletableFuture<PublishOutcome>> publish(
      PublisherEngine publisher, int count) {
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      futures.add(publisher.publish(Message.of(new byte[] {(byte) i})));
    }
    return futures;
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(20, TimeUnit.SECONDS);
  }

  @Test
  void multipleAck_doesNotChangeEarlierNacks() throws Exception {
    server.script(Script.SILENCE);
    PublisherEngine publisher = messaging.publisher(toQueue());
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
    PublisherEngine publisher = messaging.publisher(toQueue());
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
    PublisherEngine publisher = messaging.publisher(toQueue());
    var futures = publish(publisher, 5);
    server.awaitPublishes(5, TIMEOUT);

    server.awaitPublisher(TIMEOUT).ack(0, true);

    for (var future : futures) {
      assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
    }
    assertThat(publisher.status().answersForUnknownMessages()).isZero();
  }

  @Test
  void acksInReverseOrder_areMatchedToTheirMessages() throws Exception {
    server.script(Script.SILENCE);
    PublisherEngine publisher = messaging.publisher(toQueue());
    var futures = publish(publisher, 50);
    server.awaitPublishes(50, TIMEOUT);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    IntStream.iterate(50, tag -> tag - 1).limit(50).forEach(tag -> channel.ack(tag, false));

    for (int i = 0; i < 50; i++) {
      assertThat(outcome(futures.get(i))).isEqualTo(new Confirmed());
    }
  }

  @Test
  void acksForUnknownTags_areCounted() throws Exception {
    server.script(Script.SILENCE);
    PublisherEngine publisher = messaging.publisher(toQueue());
    var futures = publish(publisher, 1);
    server.awaitPublishes(1, TIMEOUT);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    channel.ack(99, true);
    channel.ack(1, false);
    channel.ack(1, false);

    assertThat(outcome(futures.get(0)).kind()).isEqualTo(Kind.CONFIRMED);
    await().until(() -> publisher.status().answersForUnknownMessages() == 2);
  }

  @Test
  void returnedMessageWithoutItsHeaders_doesNotChangeTheOutcome() throws Exception {
    server.script(Script.SILENCE);
    PublisherEngine publisher = messaging.publisher(toQueue());
    var futures = publish(publisher, 1);
    Publish publish = server.awaitPublishes(1, TIMEOUT).get(0);
    ServerChannel channel = server.awaitPublisher(TIMEOUT);

    channel.returnWithoutHeaders(publish, 312, "NO_ROUTE");
    channel.ack(1, false);

    assertThat(outcome(futures.get(0)).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.status().returnsOfUnknownMessages()).isEqualTo(1);
  }

  @Test
  void returnedOutcome_containsTheOriginalMessage() throws Exception {
    server.script(
        (channel, publish) -> {
          channel.returnMessage(publish, 312, "NO_ROUTE");
          channel.ack(publish.sequence(), false);
        });
    PublisherEngine publisher = messaging.publisher(toQueue());
    Message message =
        Message.builder(new byte[] {1, 2}).messageId("mine").header("trace", "t1").key("k").build();

    PublishOutcome outcome = outcome(publisher.publish(message));

    assertThat(outcome)
        .isEqualTo(new Returned(message, "312 NO_ROUTE: no queue 'q'"))
        .isInstanceOfSatisfying(Returned.class, r -> assertThat(r.message()).isSameAs(message));
    assertThat(message.headers()).isEqualTo(Map.of("trace", "t1"));
  }

  @Test
  void missingAck_isReportedAsTimeout_andALateAckIsCounted() throws Exception {
    server.script(Script.SILENCE);
    PublisherEngine publisher = messaging.publisher(toQueue().withTimeout(Duration.ofSeconds(3)));
    var futures = publish(publisher, 3);
    server.awaitPublishes(3, TIMEOUT);
    for (var future : futures) {
      assertThat(((Unknown) outcome(future)).reason()).isEqualTo(Reason.TIMEOUT);
    }

    server.awaitPublisher(TIMEOUT).ack(3, true);

    await().until(() -> publisher.status().lateConfirms() == 3);
    assertThat(publisher.status().inFlight()).isZero();
  }

  @Test
  void channelClosedByTheBroker_isReplaced() throws Exception {
    for (int code : new int[] {404, 406}) {
      server.script(Script.SILENCE).clear();
      PublisherEngine publisher = messaging.publisher(toQueue());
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
      await().until(() -> publisher.status().reopened() == 1);
      assertThat(outcome(publisher.publish(Message.of(new byte[1]))).kind())
          .isEqualTo(Kind.CONFIRMED);
    }
    assertThat(server.connections()).as("connections to the server").isEqualTo(1);
  }

  @Test
  void connectionClosedByTheBroker_isReportedWithTheReason() throws Exception {
    server.script(Script.SILENCE);
    PublisherEngine publisher = messaging.publisher(toQueue());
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
    await().until(() -> publisher.status().reopened() == 1);
    assertThat(outcome(publisher.publish(Message.of(new byte[1]))).kind())
        .isEqualTo(Kind.CONFIRMED);
  }

  @Test
  @Tag("slow")
  void closeOfABlockedPublisher_returnsInTime() throws Exception {
    server.script(Script.SILENCE);
    PublisherEngine publisher = messaging.publisher(toQueue());
    var sent = publish(publisher, 1).get(0);
    server.awaitPublishes(1, TIMEOUT);
    server.blockConnections("low on memory");
    await().until(() -> publisher.status().state() == PublisherStatus.State.BLOCKED);
    server.stopReading();
    var waiting = publisher.publish(Message.of(new byte[1]));

    long start = System.nanoTime();
    boolean complete = publisher.closeWithin(Duration.ofSeconds(1));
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
    PublisherEngine publisher =
        messaging.publisher(toQueue().withTimeout(Duration.ofSeconds(1)).withMaxInFlight(1_000));
    server.stopReading(); // after the socket buffers are full, the write blocks
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      futures.add(publisher.publish(Message.of(new byte[200_000])));
    }
    assertThat(outcome(futures.get(0)).kind()).isEqualTo(Kind.UNKNOWN);
    for (var future : futures) {
      assertThat(outcome(future).kind()).isIn(Kind.UNKNOWN, Kind.NOT_SENT);
    }

    server.script(Script.CONFIRM);
    server.resumeReading();

    await()
        .atMost(TIMEOUT)
        .until(() -> outcome(publisher.publish(Message.of(new byte[1]))).kind() == Kind.CONFIRMED);
    await().atMost(TIMEOUT).until(() -> publisher.status().inFlight() == 0);
  }
}
