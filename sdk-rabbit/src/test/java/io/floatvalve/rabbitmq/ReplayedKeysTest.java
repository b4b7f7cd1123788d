package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Codec;
import io.floatvalve.DeadLetters;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The routing key of a replayed message, by which a dead-letter exchange may route it later. */
@NeedsRabbit(ownProcess = true)
final class ReplayedKeysTest {
  private final ConsumerFixture f;
  private final String origin = ConsumerFixture.newName("keyed");
  private final String dead;

  ReplayedKeysTest(RabbitNode node) throws Exception {
    f = new ConsumerFixture(node);
    dead = f.queue("classic");
  }

  @BeforeAll
  static void addPolicyAndUser(RabbitNode node) {
    node.eval(
        """
        B = fun erlang:list_to_binary/1,
        Definition = [{B("dead-letter-exchange"), B("amq.direct")}],
        ok = rabbit_policy:set(
          B("/"), B("keyed"), B("-keyed-[0-9]+$"), Definition, 0, B("queues"), B("t")),
        rabbit_auth_backend_internal:add_user(B("replayer"), B("replayer"), B("t")),
        ok = rabbit_auth_backend_internal:set_user_limits(
          B("replayer"), B("{\\"max-channels\\": 10}"), B("t")),
        rabbit_auth_backend_internal:set_permissions(
          B("replayer"), B("/"), B(".*"), B("^amq.default$|[0-9]$"), B(".*"), B("t")).
        """);
  }

  @AfterEach
  void close() {
    f.close();
  }

  /** Lets a consumer of the origin dead-letter one message for each key. */
  private void failWith(List<String> keys) throws Exception {
    f.messaging.declareExchange(origin, "fanout");
    f.messaging.bind(origin, origin, "");
    var publisher = f.messaging.exchangePublisher(origin, "", Codec.text()).open();
    keys.forEach(key -> publisher.publish("order", m -> m.routingKey(key)));
    var consumer = f.messaging.consumer(origin).deadLetter(dead).start(d -> d.deadLetter("bad"));
    eventually().until(() -> f.ready(dead) == keys.size());
    consumer.close();
  }

  private void rejectAll(int count) throws Exception {
    eventually().until(() -> f.ready(origin) == count);
    f.broker.withChannel(
        channel -> {
          for (int i = 0; i < count; i++) {
            long tag = channel.basicGet(origin, false).getEnvelope().getDeliveryTag();
            channel.basicReject(tag, false);
          }
          return channel.messageCount(origin);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void policy_deadLettersAReplayedMessageByItsKey(String type) throws Exception {
    String other = f.queue("classic");
    List<String> keys = new ArrayList<>(List.of(other));
    IntStream.range(0, 60).forEach(i -> keys.add(origin + ".key" + i));
    f.declare(origin, type, Map.of());
    keys.forEach(key -> f.messaging.bind(dead, "amq.direct", key));
    failWith(keys);

    for (int round = 0; round < 2; round++) {
      assertThat(f.messaging.deadLetters(dead).replay()).isEqualTo(keys.size());
      rejectAll(keys.size());
      eventually().untilAsserted(() -> assertThat(f.ready(dead)).isEqualTo(keys.size()));
    }

    assertThat(f.ready(other)).isZero();
  }

  @Test
  void plainConsumer_canRepublishAReplayedMessageToItsEnvelope() throws Exception {
    f.declare(origin, "classic", Map.of());
    failWith(List.of(origin + ".key"));
    f.messaging.deadLetters(dead).replay();
    Envelope envelope = f.receiveAll(origin).get(0).getEnvelope();

    f.broker.withChannel(
        channel -> {
          channel.basicPublish(envelope.getExchange(), envelope.getRoutingKey(), null, new byte[0]);
          return true;
        });

    eventually().until(() -> f.ready(origin) == 1);
    f.delete(origin);
    eventually()
        .untilAsserted(
            () ->
                assertThatThrownBy(
                        () ->
                            f.broker.withChannel(
                                c -> c.exchangeDeclarePassive(envelope.getExchange())))
                    .hasStackTraceContaining("NOT_FOUND"));
  }

  @Test
  void chosenQueue_getsTheKey_unlessThatOnlyNamedTheOrigin() throws Exception {
    String other = f.queue("classic");
    String chosen = f.queue("classic");
    f.declare(origin, "classic", Map.of());
    failWith(List.of(other, origin));

    f.messaging.deadLetters(dead).replayTo(chosen).replay();

    assertThat(f.receiveAll(chosen))
        .map(each -> each.getEnvelope().getRoutingKey())
        .containsExactlyInAnyOrder(other, chosen);
  }

  @Test
  void userWithoutAnExchange_losesTheNameOfAnotherQueueOnlyIfNothingShowsARisk() throws Exception {
    String other = f.queue("classic");
    f.declare(origin, "classic", Map.of());
    f.messaging.bind(dead, "amq.direct", other);
    f.messaging.bind(dead, "amq.direct", origin);
    failWith(List.of(other, other));
    f.messaging.deadLetters(dead).limit(1).replay();
    rejectAll(1);
    eventually().until(() -> f.ready(dead) == 2);
    List<String> warnings = new ArrayList<>();
    var listener =
        new DeadLetters.Listener() {
          @Override
          public void warning(String text) {
            warnings.add(text);
          }
        };

    try (var narrow =
        RabbitMessaging.create("amqp://replayer:replayer@" + f.node.host() + ":" + f.node.port())) {
      DeadLetters letters = narrow.deadLetters(dead).listener(listener);
      assertThatThrownBy(letters::replay)
          .hasMessageContainingAll("Replayed 1", "not 1 more", ".floatvalve-replay", "replayTo");
      eventually().until(() -> f.ready(dead) == 1);
      assertThat(letters.replayTo(origin).replay()).isOne();
    }

    assertThat(warnings).filteredOn(each -> each.contains("routing key")).hasSize(1);
    assertThat(f.ready(origin)).isEqualTo(2);
    assertThat(f.ready(other)).isZero();
  }

  @Test
  void userWithoutAnExchange_replaysManyKeysWithinALimitOnChannels() throws Exception {
    f.declare(origin, "classic", Map.of("x-dead-letter-exchange", "amq.fanout"));
    failWith(IntStream.range(0, 150).mapToObj(i -> origin + ".key" + i).toList());

    try (FaultProxy proxy = FaultProxy.to(f.node.host(), f.node.port());
        var narrow =
            RabbitMessaging.create(
                "amqp://replayer:replayer@" + proxy.host() + ":" + proxy.port())) {
      proxy.delay(FaultProxy.Direction.TO_BROKER, Duration.ofMillis(4));
      assertThat(narrow.deadLetters(dead).replay()).isEqualTo(150);
    }

    assertThat(f.ready(origin)).isEqualTo(150);
  }

  @Test
  void replayThatSpringRepublishes_returnsToItsQueueWithItsKey() throws Exception {
    List<String> keys = List.of(origin + ".key", f.queue("classic"));
    f.declare(origin, "classic", Map.of());
    failWith(keys);
    f.messaging.deadLetters(dead).replay();
    for (GetResponse each : f.receiveAll(origin)) {
      Map<String, Object> headers = new HashMap<>(each.getProps().getHeaders());
      headers.put("x-exception-message", "cannot bill");
      headers.put("x-original-exchange", each.getEnvelope().getExchange());
      headers.put("x-original-routingKey", each.getEnvelope().getRoutingKey());
      f.publish(dead, new BasicProperties.Builder().headers(headers).build(), each.getBody());
    }

    assertThat(f.messaging.deadLetters(dead).replay()).isEqualTo(2);

    assertThat(f.receiveAll(origin))
        .map(each -> each.getEnvelope().getRoutingKey())
        .containsExactlyInAnyOrderElementsOf(keys);
  }
}
