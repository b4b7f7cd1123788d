package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumes queues that another client has declared. */
@NeedsRabbit
@Timeout(120)
class ForeignQueueTest {
  private static final Map<String, Object> SINGLE_ACTIVE =
      Map.of(
          "x-single-active-consumer", true, "x-max-length", 100_000, "x-dead-letter-exchange", "");

  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void singleActiveConsumer_usesAllHandlers_andIsHealthy(String type) throws Exception {
    String queue = fixture.queue(type, SINGLE_ACTIVE);
    fixture.publish(queue, 0, 100);
    CountDownLatch running = new CountDownLatch(16);

    fixture
        .messaging
        .consumer(queue)
        .concurrency(16)
        .start(
            delivery -> {
              running.countDown();
              running.await();
            });

    assertThat(running.await(30, TimeUnit.SECONDS)).isTrue();
    assertThat(findings(fixture.messaging)).doesNotContain("restricted");
  }

  @ParameterizedTest
  @CsvSource({"classic,false", "quorum,false", "quorum,true", "stream,false"})
  void blockedKey_doesNotStopTheOthers(String type, boolean singleActive) throws Exception {
    String queue = fixture.queue(type, singleActive ? SINGLE_ACTIVE : Map.of());

    assertOtherKeysPass(fixture, queue, type);
  }

  private static ConsumerFixture asUserWhoMayOnlyRead() {
    RabbitNode node = RabbitNode.sharedProcess();
    String user = ConsumerFixture.newName("reader");
    node.eval(
        """
        B = fun erlang:list_to_binary/1,
        User = B("%s"),
        rabbit_auth_backend_internal:add_user(User, User, B("t")),
        rabbit_auth_backend_internal:set_permissions(User, B("/"), B("^$"), B("^$"), B(".*"), B("t")).
        """
            .formatted(user));
    String uri = "amqp://" + user + ":" + user + "@" + node.host() + ":" + node.port();
    return new ConsumerFixture(node, RabbitMessaging.builder().uri(uri));
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void orderedConsumer_doesNotStart_ifItCannotSeeASingleActiveConsumer(String type)
      throws Exception {
    try (ConsumerFixture reader = asUserWhoMayOnlyRead()) {
      String queue = reader.queue(type);
      reader.publish(queue, 0, 1);

      assertThatThrownBy(() -> reader.messaging.consumer(queue).ordered().pull())
          .hasMessageContainingAll(queue, "permission to configure", "assumeSingleConsumer()");

      assertThat(reader.consumers(queue)).isZero();
      assertThat(reader.receiveAll(queue)).singleElement().matches(ForeignQueueTest::isNew);
    }
  }

  @Test
  void unorderedConsumer_starts_ifItCannotSeeTheSingleActiveConsumer() throws Exception {
    try (ConsumerFixture reader = asUserWhoMayOnlyRead()) {
      String queue = reader.queue("quorum", SINGLE_ACTIVE);
      reader.publish(queue, 0, 1);
      CountDownLatch handled = new CountDownLatch(1);

      reader.messaging.consumer(queue).declareRetryQueues(false).start(each -> handled.countDown());

      assertThat(handled.await(30, TimeUnit.SECONDS)).isTrue();
      assertThat(findings(reader.messaging)).doesNotContain("order-not-kept");
    }
  }

  private static boolean isNew(GetResponse message) {
    return !message.getEnvelope().isRedeliver();
  }

  @Test
  void blockedKey_doesNotStopTheOthers_ifTheUserMayOnlyRead() throws Exception {
    try (ConsumerFixture reader = asUserWhoMayOnlyRead()) {
      for (String type : List.of("classic", "quorum", "stream")) {
        assertOtherKeysPass(reader, reader.queue(type), type);
      }
      assertOtherKeysPass(reader, reader.queue("quorum", SINGLE_ACTIVE), "quorum");
    }
  }

  private static void assertOtherKeysPass(ConsumerFixture on, String queue, String type)
      throws Exception {
    int each = type.equals("quorum") ? 60 : 400; // a quorum queue keeps its prefetch of 64
    CountDownLatch others = new CountDownLatch(each);
    List<Integer> blocked = new CopyOnWriteArrayList<>();
    AtomicInteger started = new AtomicInteger();
    AtomicInteger redelivered = new AtomicInteger();
    var builder = on.messaging.consumer(queue);
    (type.equals("stream") ? builder.streamOffset("next") : builder)
        .assumeSingleConsumer()
        .orderedBy(
            message -> "key " + Integer.parseInt(ConsumerFixture.text(message.payload())) % 2)
        .start(
            delivery -> {
              started.incrementAndGet();
              redelivered.addAndGet(delivery.redelivered() ? 1 : 0);
              if (number(delivery) % 2 == 0) {
                others.await();
                blocked.add(number(delivery) / 2);
              } else if (number(delivery) > 0) {
                others.countDown();
              }
            });
    // A stream delivers only what is published after the consumer has subscribed.
    eventually()
        .until(
            () -> {
              on.publish(queue, -1, 0);
              return started.get() > 0;
            });

    on.publish(queue, 0, 2 * each);

    eventually()
        .alias(queue)
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() -> assertThat(others.getCount()).isZero());
    eventually().until(() -> blocked.size() >= each);
    assertThat(blocked).isEqualTo(IntStream.range(0, each).boxed().toList());
    assertThat(redelivered).hasValue(0);
  }

  @Test
  void streamOffsetHeader_doesNotMakeAQueueAStream() throws Exception {
    String queue = fixture.queue("quorum");
    BasicProperties header =
        new BasicProperties.Builder().headers(Map.of("x-stream-offset", 7L)).build();
    for (int i = 0; i < 8; i++) {
      fixture.publish(queue, header, new byte[0]);
    }
    CountDownLatch running = new CountDownLatch(8);
    CountDownLatch later = new CountDownLatch(1);
    try (FaultProxy proxy = fixture.node.openProxy();
        ConsumerFixture cut = new ConsumerFixture(fixture.node, through(fixture.node, proxy))) {
      cut.messaging
          .consumer(queue)
          .start(
              delivery -> {
                (delivery.value().length == 0 ? running : later).countDown();
                running.await();
              });
      assertThat(running.await(30, TimeUnit.SECONDS)).isTrue();

      proxy.cut(FaultProxy.Cut.RESET);
      fixture.publish(queue, 0, 1);

      assertThat(later.await(30, TimeUnit.SECONDS)).isTrue();
    }
  }
}
