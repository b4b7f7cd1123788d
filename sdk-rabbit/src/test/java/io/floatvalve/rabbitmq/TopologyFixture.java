package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.testkit.FailureReport;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;

/** A connection that a test can interrupt, and unused names for a queue and an exchange. */
abstract class TopologyFixture {
  final RabbitNode node;
  final PlainClient broker;
  final String queue = newName("queue");
  final String exchange = newName("exchange");
  final FaultProxy proxy;
  final RabbitMessaging messaging;

  TopologyFixture(RabbitNode node) {
    this.node = node;
    broker = new PlainClient(node);
    try {
      proxy = node.openProxy();
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
    messaging =
        watch(ConsumerFixture.through(node, proxy).onEvent(FailureReport.eventListener()).build());
  }

  @AfterEach
  void disconnect() {
    messaging.close();
    proxy.close();
  }

  /** Runs commands of a plain client while the application cannot reach the broker. */
  void duringOutage(AmqpConnection.ChannelCommands<Object> commands) throws Exception {
    proxy.refuse();
    proxy.cut(FaultProxy.Cut.RESET);
    broker.withChannel(commands);
    proxy.accept();
  }

  void loseQueueAndExchange() throws Exception {
    duringOutage(c -> List.of(c.queueDelete(queue), c.exchangeDelete(exchange)));
  }

  /** Waits until the broker accepts the commands of a plain client. */
  void awaitAccepted(AmqpConnection.ChannelCommands<Object> commands) {
    eventually().ignoreExceptions().untilAsserted(() -> broker.withChannel(commands));
  }

  void assertNotFound(AmqpConnection.ChannelCommands<Object> commands) {
    assertThatThrownBy(() -> broker.withChannel(commands)).hasStackTraceContaining("NOT_FOUND");
  }

  /** Publishes to the exchange with a plain client until a handler has added the message. */
  void awaitRouted(String key, List<String> handled) {
    eventually()
        .ignoreExceptions()
        .until(
            () ->
                broker.withChannel(
                    c -> {
                      c.basicPublish(exchange, key, null, key.getBytes(UTF_8));
                      return handled.contains(key);
                    }));
  }

  List<String> consume(String name) {
    List<String> handled = new CopyOnWriteArrayList<>();
    messaging.consumer(name, Codec.text()).start(d -> handled.add(d.value()));
    return handled;
  }
}
