package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import com.rabbitmq.client.Channel;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.support.AmqpHeaders;
import org.springframework.messaging.handler.annotation.Header;

/** A listener sends messages while Spring's connection or Floatvalve's fails. */
@NeedsRabbit
final class SwitchedSendingTest extends SwitchFixture {
  private static final List<String> ALL = numbers(400);
  private FaultProxy ofSpring;
  private FaultProxy ofConsumer;
  private String target;

  /** Floatvalve takes the first address, and the second shows that both have the same broker. */
  private ListenerService behindProxies(boolean switched) throws IOException {
    target = client.newQueue("classic");
    ofSpring = proxy();
    ofConsumer = switched ? proxy() : ofSpring;
    return closeLater(new ListenerService(ofSpring.port(), switched))
        .with(
            "floatvalve.uri=amqp://127.0.0.1:%d,amqp://127.0.0.1:%d"
                .formatted(ofConsumer.port(), ofSpring.port()),
            SIMPLE + "default-requeue-rejected=false")
        .customize(
            container -> {
              container.setReceiveTimeout(20);
              container.setErrorHandler(unlogged -> {});
            });
  }

  private void record(String body, Runnable fault) {
    if (body.equals("100") && !calls.contains(body)) {
      fault.run();
    }
    calls.add(body);
  }

  private void cutAfterStall(FaultProxy proxy) {
    eventually().until(() -> calls.contains("100"));
    awaitStandstill(1);
    proxy.cut(FaultProxy.Cut.RESET);
    proxy.unstall();
  }

  /** The calls may go back to an unacknowledged message, but never skip one. */
  private void assertCallsInOrder() {
    List<Integer> all = calls.stream().map(Integer::valueOf).toList();
    for (int i = 1; i < all.size(); i++) {
      assertThat(all.get(i)).as("call %d of %s", i, all).isLessThanOrEqualTo(all.get(i - 1) + 1);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "false,true,classic,1,250",
    "true,true,classic,1,250",
    "true,true,classic,1,10",
    "true,true,quorum,1,250",
    "true,true,quorum,4,250",
    "true,true,quorum,4,50",
    "true,false,classic,1,250"
  })
  void stalledConnection_losesNoForwardedMessage(
      boolean switched, boolean springs, String type, int concurrency, int prefetch)
      throws Exception {
    queue = client.newQueue(type);
    client.send(queue, ALL);
    var service =
        behindProxies(switched)
            .with(SIMPLE + "concurrency=" + concurrency, SIMPLE + "prefetch=" + prefetch);
    FaultProxy proxy = springs ? ofSpring : ofConsumer;
    service.start(
        queue,
        body -> {
          record(body, proxy::stall);
          service.template().convertAndSend(target, body);
        });
    cutAfterStall(proxy);

    client.takeEach(target, ALL);
    assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
    if (concurrency == 1) {
      assertCallsInOrder();
    }
  }

  @ParameterizedTest
  @CsvSource({"false,classic", "true,classic", "true,quorum"})
  void cutOfSpringsConnection_keepsTheOrder_andRejectsNothing(boolean switched, String type)
      throws Exception {
    queue = client.newQueue(type);
    client.send(queue, ALL);
    var service = behindProxies(switched);
    var stored = new CompletableFuture<>();
    service.start(
        queue,
        body -> {
          record(body, () -> stored.thenRun(() -> ofSpring.cut(FaultProxy.Cut.RESET)).join());
          service.template().convertAndSend(target, body);
        });
    try {
      // At a reset, the broker can drop publishes that it has read, and still apply later acks.
      client.takeEach(target, ALL.subList(0, 100));
    } finally {
      stored.complete(null);
    }

    client.takeEach(target, ALL.subList(100, 400));
    assertCallsInOrder();
    assertThat(calls).containsSubsequence("100", "100");
    assertThat(client.count(queue + ".rejected")).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void reject_doesNotOvertakeWhatTheCallHasSent(boolean switched) throws Exception {
    client.send(queue, ALL);
    var service = behindProxies(switched);
    service.start(
        queue,
        body -> {
          record(body, ofSpring::stall);
          service.template().convertAndSend(target, body);
          throw new AmqpRejectAndDontRequeueException("");
        });
    cutAfterStall(ofSpring);

    client.takeEach(target, ALL);
    client.takeEach(queue + ".rejected", ALL);
  }

  record AcknowledgingListener(ListenerService.Work work) {
    @RabbitListener(queues = "${queues}")
    void handle(String body, Channel channel, @Header(AmqpHeaders.DELIVERY_TAG) long tag)
        throws Exception {
      work.handle(body);
      channel.basicAck(tag, false);
    }
  }

  @Test
  void basicAck_doesNotOvertakeWhatTheCallHasSent() throws Exception {
    client.send(queue, ALL);
    var service = behindProxies(true).with("queues=" + queue);
    ListenerService.Work forward =
        body -> {
          record(body, ofSpring::stall);
          service.template().convertAndSend(target, body);
        };
    service.withBean(AcknowledgingListener.class, () -> new AcknowledgingListener(forward)).start();
    cutAfterStall(ofSpring);

    client.takeEach(target, ALL);
    assertThat(service.floatvalveConsumes(queue)).isTrue();
  }

  @Test
  void whileSpringCannotConnect_theMessagesStayInTheQueue_andHealthSaysWhy() throws Exception {
    queue = client.newQueue(Map.of("x-queue-type", "quorum", "x-delivery-limit", 2));
    var service = behindProxies(true).start(queue, calls::add);
    ofSpring.refuse().cut(FaultProxy.Cut.RESET);
    client.send(queue, ALL);

    eventually()
        .untilAsserted(
            () ->
                assertThat(service.health())
                    .startsWith("DOWN")
                    .contains("Spring's ConnectionFactory cannot connect"));
    eventually().until(() -> client.count(queue) == ALL.size());
    ofSpring.accept();
    eventually().until(() -> calls.containsAll(ALL) && service.health().startsWith("UP"));
    assertCallsInOrder();
  }

  @Test
  void stopDuringAStall_keepsTheMessages() throws Exception {
    client.send(queue, ALL);
    var service = behindProxies(true);
    service.start(queue, body -> record(body, ofSpring::stall));
    awaitStandstill(101);
    service.container().setShutdownTimeout(100);
    service.container().stop();
    ofSpring.unstall();

    client.takeEach(queue, ALL.subList(100, 400));
  }

  @Test
  void stallBeforeTheFirstMessage_letsCallsBegin_andHealthNamesIt() throws Exception {
    var service = behindProxies(true).start(queue, calls::add);
    eventually().until(() -> service.health().startsWith("UP"));
    ofSpring.stall();
    try {
      client.send(queue, ALL);

      awaitCalls(1);
      eventually()
          .untilAsserted(
              () ->
                  assertThat(service.health()).contains("does not respond on Spring's connection"));
    } finally {
      ofSpring.unstall();
    }
    awaitCalls(ALL.size());
  }

  @Test
  void stallBeforeTheStart_isNamedByHealth() throws Exception {
    var service =
        behindProxies(true).with(SIMPLE + "auto-startup=false", "spring.rabbitmq.dynamic=false");
    service.start(queue, calls::add);
    service.template().convertAndSend(target, "connects");
    ofSpring.stall();
    try {
      service.container().start();

      eventually()
          .untilAsserted(
              () -> assertThat(service.health()).contains("waiting for Spring's connection"));
    } finally {
      ofSpring.unstall();
    }
    assertWorks(service);
  }

  record Echo(ListenerService.Work work) {
    @RabbitListener(queues = "${queue}")
    String handle(String body) throws Exception {
      work.handle(body);
      return body;
    }
  }

  private void startEcho(ListenerService service, ListenerService.Work work) {
    service.with("queue=" + queue).withBean(Echo.class, () -> new Echo(work)).start();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nextCall_doesNotWaitForTheReply_andNoReplyIsLost(boolean switched) throws Exception {
    var service = behindProxies(switched).with(SIMPLE + "prefetch=400");
    client.send("", queue, PlainClient.text().replyTo(target), ALL);
    startEcho(service, body -> record(body, () -> ofSpring.stall(FaultProxy.Direction.TO_BROKER)));
    eventually().until(() -> calls.contains("110"));
    cutAfterStall(ofSpring);

    assertThat(client.takeEach(target, ALL).stream().distinct()).isEqualTo(ALL);
    assertCallsInOrder();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fullReplyQueue_repeatsNoCall_andOnlySpringDropsTheReplies(boolean switched)
      throws Exception {
    String full = client.newQueue(Map.of("x-max-length", 5, "x-overflow", "reject-publish"));
    client.send(full, Collections.nCopies(5, "earlier"));
    client.send("", queue, PlainClient.text().replyTo(full), numbers(5));
    var service = service(switched);
    startEcho(service, calls::add);
    awaitStandstill(5);

    if (switched) {
      eventually().untilAsserted(() -> assertThat(service.health()).contains("replies-waiting"));
      assertThat(client.takeEach(full, numbers(5))).hasSize(10);
    } else {
      service.close();
      assertThat(client.take(full, 5)).containsOnly("earlier");
    }
    assertThat(calls).isEqualTo(numbers(5));
  }

  @Test
  void repliesToAMissingExchange_neitherDoubleNorReorderTheOthers() throws Exception {
    target = client.newQueue("quorum");
    for (int first = 0; first < ALL.size(); first += 50) {
      client.send("", queue, PlainClient.text().replyTo("missing/key"), List.of("bad"));
      client.send("", queue, PlainClient.text().replyTo(target), ALL.subList(first, first + 50));
    }
    startEcho(service(true), calls::add);

    assertThat(client.takeEach(target, ALL)).isEqualTo(ALL);
  }

  @Test
  void repliesToADeletedExchange_neitherDoubleNorReorderTheOthers() throws Exception {
    target = client.newQueue("quorum");
    String exchange = queue + ".replies";
    var service = service(true);
    var sent = new CountDownLatch(1);
    startEcho(
        service.with(SIMPLE + "prefetch=500"),
        body -> {
          if (body.equals("0")) {
            sent.await();
          }
        });
    service.template().execute(channel -> channel.exchangeDeclare(exchange, "fanout"));
    service.template().execute(channel -> channel.queueBind(target, exchange, ""));
    client.send("", queue, PlainClient.text().replyTo(exchange + "/key"), List.of("works"));
    client.take(target, 1);
    service.template().execute(channel -> channel.exchangeDelete(exchange));

    client.send("", queue, PlainClient.text().replyTo(target), ALL.subList(0, 200));
    client.send("", queue, PlainClient.text().replyTo(exchange + "/key"), List.of("bad"));
    client.send("", queue, PlainClient.text().replyTo(target), ALL.subList(200, 400));
    sent.countDown();

    assertThat(client.takeEach(target, ALL)).isEqualTo(ALL);
  }

  @Test
  void replyToAMissingExchange_makesOnlyItsOwnRequestADeadLetter() throws Exception {
    target = client.newQueue("classic");
    String dead = client.declare(queue + ".dead", Map.of());
    client.send("", queue, PlainClient.text().replyTo("missing/key"), List.of("bad"));
    client.send("", queue, PlainClient.text().replyTo(target), ALL);
    startEcho(
        service(true)
            .with(
                property("dead-letter=" + dead),
                property("retry-delays=10ms"),
                property("max-attempts=1")),
        calls::add);

    client.takeEach(target, ALL);
    assertThat(client.take(dead, 1)).containsExactly("bad");
    assertThat(calls).doesNotHaveDuplicates();
  }
}
