package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Declarations on a broker that others use too. */
@NeedsRabbit(ownProcess = true)
class DeclarationsTest extends TopologyFixture {

  DeclarationsTest(RabbitNode node) {
    super(node);
  }

  @Test
  void emptyBroker_getsQueuesExchangesAndBindingsAgain() throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "new"));
    List<String> handled = consume(queue);

    loseQueueAndExchange();

    awaitRouted("new", handled);
  }

  @Test
  void queueDeclaredByName_isRestoredWithoutAConsumer() throws Exception {
    messaging.declare(queue);

    loseQueueAndExchange();

    awaitAccepted(c -> c.queueDeclarePassive(queue));
  }

  @Test
  void bindingToAMissingExchange_isReportedUntilRestored() throws Exception {
    broker.withChannel(c -> c.exchangeDeclare(exchange, "direct"));
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "new"));
    List<String> handled = consume(queue);

    duringOutage(c -> c.exchangeDelete(exchange));
    eventually().until(() -> refusals().toString().contains(exchange));
    broker.withChannel(c -> c.exchangeDeclare(exchange, "direct"));

    awaitRouted("new", handled);
    eventually().until(() -> refusals().isEmpty());
  }

  private List<Health.Finding> refusals() {
    return messaging.health().findings().stream()
        .filter(f -> f.code().equals("declaration-refused"))
        .toList();
  }

  @Test
  void queueReplacedByAnOperator_isBoundAndUsed() throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "new"));
    List<String> handled = consume(queue);

    duringOutage(
        c -> {
          c.queueDelete(queue);
          return c.queueDeclare(queue, true, false, false, Map.of("x-max-length", 100));
        });

    awaitRouted("new", handled);
    assertThat(refusals()).isEmpty();
  }

  @Test
  void bothFormsOfDeclare_acceptTheSameQueue() throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.declare(queue);
    messaging.declare(RabbitQueue.quorum(queue).bind(exchange, "new"));
    messaging.declare(queue);

    messaging.exchangePublisher(exchange, "new", Codec.text()).open().publish("one");

    assertThat(broker.stored(queue)).containsExactly("one");
  }

  @Test
  void nonDurableExchange_isUsedAndRestoredAsItWas() throws Exception {
    broker.withChannel(c -> c.exchangeDeclare(exchange, "fanout", false));
    messaging.declareExchange(exchange, "fanout");

    loseQueueAndExchange();

    awaitAccepted(c -> c.exchangeDeclarePassive(exchange));
    awaitAccepted(c -> c.exchangeDeclare(exchange, "fanout", false));
    assertThatThrownBy(() -> messaging.declareExchange(exchange, "topic"))
        .hasMessageContainingAll(exchange, "'type'", "fanout");
  }

  @Test
  void conflict_namesTheQueueAndTheRemedy_andLosesNothing() throws Exception {
    messaging.declare(RabbitQueue.quorum(queue).argument("x-delivery-limit", 7));
    messaging.publisher(queue, Codec.text()).open().publish("kept");

    assertThatThrownBy(() -> messaging.declare(RabbitQueue.quorum(queue)))
        .isInstanceOf(MessagingException.class)
        .hasMessageContainingAll(queue, "x-delivery-limit", "'7'", "with the settings that it has");
    assertThat(broker.stored(queue)).containsExactly("kept");
  }

  @Test
  void missingPermission_namesTheResourceAndTheRemedy() {
    node.eval(
        "rabbit_auth_backend_internal:add_user(<<\"declarer\">>, <<\"declarer\">>, <<\"t\">>),"
            + " rabbit_auth_backend_internal:set_permissions(<<\"declarer\">>, <<\"/\">>,"
            + " <<\"queue\">>, <<\"queue\">>, <<\"queue\">>, <<\"t\">>).");
    try (var declarer =
        watch(
            RabbitMessaging.builder()
                .uri(node.uri())
                .credentials("declarer", "declarer")
                .build())) {
      assertThatThrownBy(() -> declarer.declareExchange(exchange, "topic"))
          .hasMessageContainingAll(exchange, "declarer", "configure to declare");
      assertThatThrownBy(() -> declarer.declare(RabbitQueue.classic(queue).bind("amq.topic", "a")))
          .hasMessageContainingAll("amq.topic", "read on the exchange");
    }
  }

  @Test
  void valuesThatAmqpCannotCarry_areRefusedAtOnce() {
    RabbitQueue classic = RabbitQueue.classic(queue);

    assertThatThrownBy(() -> classic.argument("x-message-ttl", Duration.ofSeconds(1)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContainingAll("x-message-ttl", "Duration");
    assertThatThrownBy(() -> classic.argument("note", "x".repeat(200_000)))
        .hasMessageContaining("at most");
    assertThatThrownBy(() -> messaging.declare("")).hasMessage("queue must not be empty");
  }
}
