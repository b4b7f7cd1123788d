package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.PlainClient.numbers;

import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.Readings;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;

/**
 * A {@code @FloatvalveListener} sends with a template while Spring's connection fails. {@link
 * SwitchedSendingTest} shows the same for Spring's own consumers.
 */
@NeedsRabbit
final class TemplateSendsTest extends SwitchFixture {
  private static final List<String> ALL = numbers(100);

  enum Variant {
    PLAIN,
    ACKNOWLEDGES,
    DISCARDS,
    BATCH,
    TEMPLATE_IS_NO_BEAN,
    REPLACED_POST_PROCESSORS,
    PUBLISHER_CONNECTION
  }

  interface Work {
    void handle(Delivery<String> delivery) throws Exception;
  }

  record Single(Work work) {
    @FloatvalveListener("${queue}")
    void handle(Delivery<String> delivery) throws Exception {
      work.handle(delivery);
    }
  }

  record Batches(Work work) {
    @FloatvalveListener(value = "${queue}", batchSize = "10", batchWait = "1ms")
    void handle(List<Delivery<String>> batch) throws Exception {
      for (Delivery<String> each : batch) {
        work.handle(each);
      }
    }
  }

  private FaultProxy ofSpring;
  private ListenerService service;
  private String target;

  /** A lost connection must use no attempt, so one failure would make a dead letter. */
  @BeforeEach
  void configure() throws IOException {
    target = client.newQueue("classic");
    ofSpring = proxy();
    service =
        closeLater(new ListenerService(ofSpring.port(), false))
            .withActuatorsMeters()
            .with(
                "queue=" + queue,
                "floatvalve.uri=" + broker.uri(),
                property("concurrency=1"),
                property("prefetch=250"),
                property("max-attempts=1"),
                property("dead-letter=" + queue + ".rejected"));
  }

  private void order() {
    service.with(property("ordered=true"), property("assume-single-consumer=true"));
  }

  private void start(Work work) {
    service.withBean(Single.class, () -> new Single(recorded(work))).start();
  }

  private Work recorded(Work work) {
    return delivery -> {
      work.handle(delivery);
      calls.add(delivery.value());
    };
  }

  private void send(Delivery<String> delivery) {
    service.template().convertAndSend(target, delivery.value());
  }

  private void stallAfterConnecting(RabbitTemplate template) throws IOException {
    template.convertAndSend(target, "connects");
    client.take(target, 1);
    ofSpring.stall();
  }

  private void cut() {
    ofSpring.cut(FaultProxy.Cut.RESET);
    ofSpring.unstall();
  }

  private void awaitOutcome(String outcome, int count) {
    Messaging messaging = service.context.getBean(Messaging.class);
    eventually().until(() -> Readings.count(messaging, "consumer.messages", outcome) == count);
  }

  @ParameterizedTest
  @CsvSource({
    "PLAIN, false",
    "PLAIN, true",
    "ACKNOWLEDGES, false",
    "ACKNOWLEDGES, true",
    "DISCARDS, false",
    "DISCARDS, true",
    "BATCH, false",
    "BATCH, true",
    "TEMPLATE_IS_NO_BEAN, false",
    "REPLACED_POST_PROCESSORS, false",
    "PUBLISHER_CONNECTION, false"
  })
  void callsGoOnDuringAStall_andComeAgainAfterItsReset(Variant variant, boolean ordered)
      throws Exception {
    if (ordered) {
      order();
    }
    Work forward =
        delivery -> {
          template(variant).convertAndSend(target, delivery.value());
          if (variant == Variant.ACKNOWLEDGES) {
            delivery.ack();
          } else if (variant == Variant.DISCARDS) {
            delivery.discard("forwarded");
          }
        };
    if (variant == Variant.BATCH) {
      service.withBean(Batches.class, () -> new Batches(recorded(forward))).start();
    } else {
      start(forward);
    }
    stallAfterConnecting(template(variant));
    client.send(queue, ALL);
    awaitCalls(ALL.size());
    cut();

    List<String> arrived = client.takeEach(target, ALL);
    if (ordered) {
      assertThat(arrived).isEqualTo(ALL);
    }
    awaitOutcome(variant == Variant.DISCARDS ? "discarded" : "acknowledged", ALL.size());
    assertThat(client.count(queue + ".rejected")).isZero();
  }

  private CachingConnectionFactory springsFactory() {
    return service.context.getBean(CachingConnectionFactory.class);
  }

  /** Spring gives a channel that is in use a new connection, and creates no other channel there. */
  @ParameterizedTest
  @CsvSource({"PLAIN, false", "PUBLISHER_CONNECTION, false", "PLAIN, true"})
  void callsComeAgain_ifTheConnectionOfAReopenedChannelIsLost(Variant variant, boolean recovers)
      throws Exception {
    service.with("spring.rabbitmq.dynamic=false");
    start(delivery -> template(variant).convertAndSend(target, delivery.value()));
    springsFactory().getRabbitConnectionFactory().setAutomaticRecoveryEnabled(recovers);
    springsFactory().getRabbitConnectionFactory().setNetworkRecoveryInterval(10);
    template(variant)
        .execute(
            channel -> {
              ofSpring.cut(FaultProxy.Cut.RESET);
              eventually().until(() -> !channel.isOpen());
              eventually().ignoreExceptions().until(() -> channel.messageCount(target) == 0);
              return null;
            });
    stallAfterConnecting(template(variant));
    client.send(queue, ALL);
    awaitCalls(ALL.size());
    cut();

    client.takeEach(target, ALL);
  }

  @Test
  void connectionsThatCloseAfterEachSend_repeatNothing() throws Exception {
    service.with("spring.rabbitmq.cache.connection.mode=connection");
    start(
        delivery -> {
          send(delivery);
          springsFactory().resetConnection();
        });
    client.send(queue, numbers(10));

    awaitOutcome("acknowledged", 10);
    assertThat(client.take(target, 10)).isEqualTo(numbers(10));
    assertThat(calls).isEqualTo(numbers(10));
  }

  private RabbitTemplate template(Variant variant) {
    RabbitTemplate bean = service.template();
    bean.setUsePublisherConnection(variant == Variant.PUBLISHER_CONNECTION);
    if (variant == Variant.REPLACED_POST_PROCESSORS) {
      bean.setBeforePublishPostProcessors(message -> message);
    }
    return variant == Variant.TEMPLATE_IS_NO_BEAN
        ? new RabbitTemplate(bean.getConnectionFactory())
        : bean;
  }

  @Test
  void orderedMessageThatSendsNothing_returnsWithAnEarlierOneThatHasSent() throws Exception {
    order();
    start(
        delivery -> {
          if (delivery.value().equals("create")) {
            send(delivery);
          }
        });
    stallAfterConnecting(service.template());
    client.send(queue, List.of("create", "delete"));
    awaitCalls(2);
    eventually()
        .untilAsserted(
            () -> assertThat(service.health()).contains("does not respond on Spring's connection"));
    cut();

    awaitCalls(4);
    assertThat(calls).containsExactly("create", "delete", "create", "delete");
  }

  /** Returning the messages would end the only consumer, and so delete the queue. */
  @Test
  void autoDeleteQueue_survivesTheLossOfSpringsConnection() throws Exception {
    String temporary = queue + ".temporary";
    client.channel.queueDeclare(temporary, true, false, true, null);
    service =
        closeLater(new ListenerService(ofSpring.port(), false))
            .with("queue=" + temporary, "floatvalve.uri=" + broker.uri());
    start(this::send);
    stallAfterConnecting(service.template());
    client.send(temporary, List.of("a"));
    awaitCalls(1);
    cut();

    awaitOutcome("acknowledged", 1);
    client.send(temporary, List.of("b"));
    eventually().until(() -> calls.contains("b"));
  }

  @Test
  void callsThatSendNothing_doNotDependOnSpringsConnection() throws Exception {
    start(delivery -> {});
    stallAfterConnecting(service.template());
    try {
      client.send(queue, ALL);

      awaitOutcome("acknowledged", ALL.size());
    } finally {
      ofSpring.unstall();
    }
  }

  @Test
  void ack_doesNotWaitForTheEndOfALongCall() throws Exception {
    var job = new CountDownLatch(1);
    start(
        delivery -> {
          send(delivery);
          delivery.ack();
          job.await();
        });
    try {
      client.send(queue, List.of("a"));

      awaitOutcome("acknowledged", 1);
    } finally {
      job.countDown();
    }
  }

  @Test
  void connectionWithoutAFreeChannel_repeatsNothing() throws Exception {
    service.with("spring.rabbitmq.requested-channel-max=1", "spring.rabbitmq.dynamic=false");
    start(this::send);
    client.send(queue, ALL);

    awaitOutcome("acknowledged", ALL.size());
    assertThat(client.takeEach(target, ALL)).isEqualTo(ALL);
    assertThat(calls).isEqualTo(ALL);
  }
}
