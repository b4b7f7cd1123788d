package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.NullArguments;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The commands for queues, exchanges and bindings, and their effect after a reconnect. */
@NeedsRabbit(ownProcess = true)
class TopologyTest extends TopologyFixture {

  TopologyTest(RabbitNode node) {
    super(node);
  }

  /** Returns when the application has restored its topology on a new connection. */
  private void reconnect() throws Exception {
    String marker = newName("marker");
    messaging.declare(RabbitQueue.classic(marker));
    duringOutage(c -> c.queueDelete(marker));
    awaitRestored(marker);
  }

  private void awaitRestored(String name) {
    eventually().ignoreExceptions().until(() -> messaging.readyMessages(name) == 0);
  }

  @Test
  void exchange_hasItsFlagsAndArguments_alsoWhenRestored() throws Exception {
    RabbitExchange plain = RabbitExchange.of(exchange, "topic");
    messaging.declare(
        plain.nonDurable().autoDelete().internal().argument("alternate-exchange", "other"));
    assertThatThrownBy(() -> messaging.declare(plain)).hasMessageContainingAll(exchange, "durable");

    loseQueueAndExchange();

    awaitAccepted(c -> c.exchangeDeclarePassive(exchange));
    awaitAccepted(
        c ->
            c.exchangeDeclare(
                exchange, "topic", false, true, true, Map.of("alternate-exchange", "other")));
  }

  @Test
  void removedBindings_areNotRestored() throws Exception {
    messaging.declareExchange(exchange, "headers");
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "all"));
    messaging.bind(queue, exchange, "", Map.of("region", "eu"));
    messaging.bind(queue, exchange, "", Map.of("region", new byte[] {1}));
    messaging.unbind(queue, exchange, "", Map.of("region", new byte[] {1}));
    messaging.unbind(queue, exchange, "all");

    loseQueueAndExchange();
    awaitRestored(queue);

    var publisher = messaging.broadcastPublisher(exchange, "", Codec.text()).open();
    publisher.publish("bound", m -> m.header("region", "eu"));
    publisher.publish("unbound", m -> m.header("region", new byte[] {1}));
    assertThat(broker.stored(queue)).containsExactly("bound");
  }

  @Test
  void deletedQueueAndExchange_areNotRestored() throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitQueue.classic(queue).bind("amq.direct", queue));
    messaging.declare(RabbitQueue.classic(newName("stays")).bind(exchange, "new"));
    messaging.deleteQueue(queue);
    messaging.deleteExchange(exchange);

    reconnect();

    assertNotFound(c -> c.queueDeclarePassive(queue));
    assertNotFound(c -> c.exchangeDeclarePassive(exchange));
    assertThat(messaging.health().findings()).isEmpty();
  }

  @Test
  void temporaryQueue_getsTheChangesMadeDuringAnOutage() throws Exception {
    RabbitQueue temporary = RabbitQueue.temporary("logs");
    messaging.declare(RabbitExchange.of(exchange, "direct").autoDelete());
    messaging.declare(temporary.bind(exchange, "old").bind(exchange, "kept"));
    List<String> handled = consume(temporary.name());

    duringOutage(
        c -> {
          messaging.bind(temporary.name(), exchange, "new");
          messaging.unbind(temporary.name(), exchange, "old");
          return true;
        });

    awaitRouted("new", handled);
    awaitRouted("kept", handled);
    var old = messaging.exchangePublisher(exchange, "old", Codec.text()).open();
    assertThatThrownBy(() -> old.publish("one")).hasMessageContaining("NO_ROUTE");
    assertThat(RabbitQueue.temporary("logs").name())
        .startsWith("logs.")
        .isNotEqualTo(temporary.name());
  }

  @Test
  void bindingBetweenExchanges_isRestored_unlessRemoved() throws Exception {
    String own = newName("own");
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitExchange.of(own, "fanout").autoDelete());
    messaging.declare(RabbitQueue.classic(queue).autoDelete().bind(own, ""));
    for (String key : List.of("reconnected", "deleted", "removed")) {
      messaging.bindExchange(own, exchange, key);
    }
    messaging.unbindExchange(own, exchange, "removed");
    List<String> handled = consume(queue);

    duringOutage(c -> c.exchangeDelete(own));
    awaitRouted("reconnected", handled);
    broker.withChannel(c -> c.queueDelete(queue));
    awaitRouted("deleted", handled);

    var removed = messaging.exchangePublisher(exchange, "removed", Codec.text()).open();
    assertThatThrownBy(() -> removed.publish("one")).hasMessageContaining("NO_ROUTE");
  }

  @Test
  void autoDeleteQueue_isRestoredOnlyForAConsumer() throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitQueue.classic(queue).autoDelete().bind(exchange, "new"));
    List<String> handled = new CopyOnWriteArrayList<>();
    var consumer = messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));
    loseQueueAndExchange();
    awaitRouted("new", handled);

    consumer.close();
    eventually().untilAsserted(() -> assertNotFound(c -> c.queueDeclarePassive(queue)));
    reconnect();

    assertNotFound(c -> c.queueDeclarePassive(queue));
    assertNotFound(c -> c.queueDeclarePassive(queue + ".retry"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"close", "deleteQueue", "unbind"})
  void autoDeleteExchange_isNotRestored_afterItsLastBinding(String how) throws Exception {
    String outer = newName("outer");
    messaging.declare(RabbitExchange.of(outer, "fanout").autoDelete());
    messaging.declare(RabbitExchange.of(exchange, "fanout").autoDelete());
    messaging.bindExchange(exchange, outer, "");
    messaging.declare(RabbitQueue.exclusive(queue).bind(exchange, ""));
    messaging.exchangePublisher(exchange, "", Codec.text()).open().close();

    switch (how) {
      case "close" -> closeConsumerOf(queue);
      case "deleteQueue" -> messaging.deleteQueue(queue);
      default -> messaging.unbind(queue, exchange, "");
    }
    eventually().untilAsserted(() -> assertNotFound(c -> c.exchangeDeclarePassive(outer)));
    reconnect();

    assertNotFound(c -> c.exchangeDeclarePassive(exchange));
    assertNotFound(c -> c.exchangeDeclarePassive(outer));
    assertThat(messaging.health().findings()).isEmpty();
  }

  @Test
  void autoDeleteQueue_isRestoredByALaterConsumer() throws Exception {
    messaging.declare(RabbitExchange.of(exchange, "direct").autoDelete());
    messaging.declare(RabbitQueue.classic(queue).autoDelete().bind(exchange, "new"));
    closeConsumerOf(queue);
    eventually().untilAsserted(() -> assertNotFound(c -> c.exchangeDeclarePassive(exchange)));
    List<String> handled = new CopyOnWriteArrayList<>();

    messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));

    awaitRouted("new", handled);
  }

  @Test
  void autoDeleteExchange_thatAnotherClientHasKept_isRestoredWithALaterBinding() throws Exception {
    String foreign = newName("foreign");
    messaging.declare(RabbitExchange.of(exchange, "direct").autoDelete());
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, "old"));
    broker.withChannel(c -> c.queueDeclare(foreign, true, false, false, null));
    broker.withChannel(c -> c.queueBind(foreign, exchange, "other"));
    messaging.unbind(queue, exchange, "old");
    messaging.bind(queue, exchange, "new");
    List<String> handled = new CopyOnWriteArrayList<>();
    messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));

    loseQueueAndExchange();

    awaitRouted("new", handled);
  }

  /** Closes a consumer that has received a message. */
  private void closeConsumerOf(String name) throws InterruptedException {
    try (var publisher = messaging.publisher(name, Codec.text()).open();
        var consumer = messaging.consumer(name).pull()) {
      publisher.publish("first");
      ConsumerFixture.next(consumer).ack();
    }
  }

  @Test
  void autoDeleteExchange_isRemembered_whileItHasAPublisher() throws Exception {
    messaging.declare(RabbitExchange.of(exchange, "fanout").autoDelete());
    var publisher = messaging.exchangePublisher(exchange, "", Codec.text()).open();
    messaging.declare(RabbitQueue.classic(queue).bind(exchange, ""));
    messaging.unbind(queue, exchange, "");

    messaging.bind(queue, exchange, "");
    publisher.publish("kept");

    assertThat(broker.stored(queue)).containsExactly("kept");
  }

  @Test
  void autoDeleteQueue_isRemembered_whileAnotherConsumerIsOpenOrPaused() throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitQueue.classic(queue).autoDelete().bind(exchange, "new"));
    List<String> handled = new CopyOnWriteArrayList<>();
    var staying = messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));
    awaitRouted("new", handled);
    staying.pause(Duration.ZERO);

    messaging.consumer(queue).pull().close();
    loseQueueAndExchange();
    handled.clear();
    staying.resume();

    awaitRouted("new", handled);
  }

  @Test
  void broadcastWithoutAQueue_isConfirmed() {
    messaging.declareExchange(exchange, "fanout");
    var broadcast = messaging.broadcastPublisher(exchange, "", Codec.text()).open();
    var mandatory = messaging.exchangePublisher(exchange, "", Codec.text()).open();

    broadcast.publish("dropped");

    assertThatThrownBy(() -> mandatory.publish("returned")).hasMessageContaining("NO_ROUTE");
  }

  @Test
  void readyMessages_countsUntilWithChannelPurges() {
    assertThatThrownBy(() -> messaging.readyMessages(queue))
        .isInstanceOf(MessagingException.class)
        .hasMessageContainingAll(queue, "Declare it first");
    messaging.declare(RabbitQueue.classic(queue));
    messaging.publisher(queue, Codec.text()).open().publishAll(List.of("a", "b", "c"));
    assertThat(messaging.readyMessages(queue)).isEqualTo(3);

    int purged = messaging.withChannel(c -> c.queuePurge(queue).getMessageCount());

    assertThat(purged).isEqualTo(3);
    assertThat(messaging.readyMessages(queue)).isZero();
  }

  @Test
  void connectionErrorInWithChannel_sparesExclusiveQueues() {
    messaging.declare(RabbitQueue.exclusive(queue));
    messaging.publisher(queue, Codec.text()).open().publish("kept");

    assertThatThrownBy(() -> messaging.withChannel(c -> c.basicRecover(false)))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("NOT_IMPLEMENTED");

    assertThat(messaging.readyMessages(queue)).isEqualTo(1);
  }

  @Test
  void invalidSettings_areRefused() throws Exception {
    assertThatThrownBy(() -> RabbitQueue.quorum(queue).autoDelete())
        .hasMessageContaining("classic");
    assertThatThrownBy(() -> RabbitQueue.stream(queue).nonDurable())
        .hasMessageContaining("classic");
    NullArguments.assertRefused(RabbitExchange.of(exchange, "topic"), RabbitExchange.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void queueThatAnotherClientDeletes_isRestoredForItsConsumer(boolean quorum) throws Exception {
    messaging.declareExchange(exchange, "fanout");
    messaging.declare(
        (quorum ? RabbitQueue.quorum(queue) : RabbitQueue.classic(queue)).bind(exchange, ""));
    List<String> handled = consume(queue);
    awaitRouted("before", handled);

    broker.withChannel(c -> c.queueDelete(queue));

    awaitRouted("after", handled);
  }
}
