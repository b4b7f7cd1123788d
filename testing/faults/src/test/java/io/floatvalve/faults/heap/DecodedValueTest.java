package io.floatvalve.faults.heap;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.SingleConsumer;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A failed message frees its decoded value before the broker confirms its retry or dead letter. */
final class DecodedValueTest {
  enum Kind {
    HANDLER,
    BATCH,
    PULL,
    ORDERED
  }

  private final String queue = "orders-" + UUID.randomUUID();
  private final CompletableFuture<WeakReference<byte[]>> value = new CompletableFuture<>();

  @ParameterizedTest
  @EnumSource
  @NeedsRabbit
  void rabbit_freesTheValueOfAFailedMessage(Kind kind, RabbitNode node) throws Exception {
    try (FaultProxy proxy = node.openProxy();
        Messaging messaging =
            RabbitMessaging.create(
                node.uri().replace(node.host() + ":" + node.port(), "127.0.0.1:" + proxy.port()))) {
      messaging.declare(queue);
      assertValueIsFreed(messaging, proxy, kind);
    }
  }

  @ParameterizedTest
  @EnumSource
  @NeedsPulsar
  void pulsar_freesTheValueOfAFailedMessage(Kind kind, PulsarNode node) throws Exception {
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging =
            PulsarMessaging.builder()
                .serviceUrl("pulsar://127.0.0.1:" + proxy.port())
                .client(client -> client.listenerName(PulsarNode.listenerName(proxy.port())))
                .build()) {
      messaging.declareSubscription(queue, "s");
      assertValueIsFreed(messaging, proxy, kind);
    }
  }

  private void assertValueIsFreed(Messaging messaging, FaultProxy proxy, Kind kind)
      throws Exception {
    try (var publisher = messaging.publisher(queue).open()) {
      publisher.publish(Message.builder(new byte[100]).key("k").build());
    }
    CompletableFuture<Void> started = new CompletableFuture<>();
    Consumer<Delivery<byte[]>> fail =
        delivery -> {
          started.join();
          proxy.stall(Direction.FROM_BROKER);
          delivery.retry();
          value.complete(new WeakReference<>(delivery.value()));
        };
    ConsumerBuilder<byte[]> consumer =
        messaging.consumer(queue).subscription("s").retryDelays(Duration.ofMinutes(5));
    switch (kind) {
      case HANDLER -> consumer.start(fail::accept);
      case BATCH -> consumer.startBatch(2, Duration.ofMillis(1), all -> all.forEach(fail));
      case ORDERED ->
          SingleConsumer.assume(consumer)
              .orderedBy(Message::key)
              .deadLetter(queue + "-dead")
              .maxAttempts(1)
              .start(fail::accept);
      case PULL -> {
        started.complete(null);
        fail.accept(consumer.pull().poll(Duration.ofMinutes(1)));
      }
    }
    started.complete(null);
    try {
      eventually().until(value::isDone);
      int collections = 0;
      while (value.join().get() != null && ++collections <= 10) {
        Thread.sleep(100L * collections); // in all, too short for a timeout to free the message
        System.gc();
      }
      assertThat(value.join().get()).isNull();
    } finally {
      proxy.unstall();
    }
  }
}
