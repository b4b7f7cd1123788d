package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Counts the broker's answers during a start, on connections that are already in use. */
@NeedsRabbit
final class RoundTripsTest extends TopologyFixture {
  private final FaultProxy tapped;
  private final AmqpTap tap;
  private final RabbitMessaging service;

  RoundTripsTest(RabbitNode node) throws IOException {
    super(node);
    tapped = node.openProxy();
    tap = AmqpTap.on(tapped);
    service = ConsumerFixture.through(node, tapped).build();
    service.declare(queue + "-first");
    service.publisher(queue + "-first").open();
    tap.clear();
  }

  @AfterEach
  void close() {
    service.close();
    tapped.close();
  }

  private void declareAll() {
    service.declareExchange(exchange, "topic");
    service.declare(queue);
    service.bind(queue, exchange, "key");
  }

  private List<String> answers() {
    return tap.events(each -> each.direction() == FaultProxy.Direction.FROM_BROKER).stream()
        .map(AmqpTap.Event::method)
        .filter(each -> each.endsWith("-ok"))
        .toList();
  }

  @Test
  void declarations_takeOneEach_andAPublisherTakesTwo() throws Exception {
    declareAll();
    assertThat(answers()).hasSize(3);

    service.exchangePublisher(exchange, "key", Codec.text()).open().publish("confirmed");

    assertThat(answers()).hasSize(5);
    assertThat(broker.stored(queue)).hasSize(1);
  }

  @Test
  void consumer_asksOnceForItsQueue_withoutWaitingForItsChannel() {
    declareAll();
    tap.clear();
    tapped.stall(FaultProxy.Direction.FROM_BROKER);

    var started = CompletableFuture.runAsync(() -> service.consumer(queue).start(delivery -> {}));
    eventually()
        .until(
            () ->
                !tap.methods("channel.open").isEmpty() && !tap.methods("queue.declare").isEmpty());
    tapped.unstall();
    started.join();

    assertThat(tap.methods("queue.declare"))
        .as("one shows that the queue works, and one that it has the declared settings")
        .filteredOn(each -> queue.equals(each.arguments().get("queue")))
        .hasSize(2);
  }

  @Test
  void rejectedDeclarations_disturbNoOther() throws Exception {
    declareAll();

    var rejected =
        CompletableFuture.runAsync(
            () -> {
              for (int i = 0; i < 10; i++) {
                assertThatThrownBy(() -> service.declareExchange(exchange, "fanout"))
                    .hasMessageContaining("inequivalent");
                assertThatThrownBy(
                        () ->
                            service
                                .exchangePublisher(exchange + "-missing", "", Codec.text())
                                .open())
                    .hasMessageContaining("NOT_FOUND");
              }
            });
    for (int i = 0; i < 10; i++) {
      service.bind(queue, exchange, "key" + i);
      service.exchangePublisher(exchange, "key" + i, Codec.text()).open().publish("routed");
    }
    rejected.join();

    assertThat(broker.stored(queue)).hasSize(10);
  }
}
