package async;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.IntStream;

/** A source queue with messages, and a destination that rejects them because it is full. */
final class FullQueue implements AutoCloseable, Interceptor {
  static final List<String> MESSAGES = IntStream.range(0, 100).mapToObj(i -> "m" + i).toList();

  final String source = "source-" + UUID.randomUUID();
  final String destination = "full-" + UUID.randomUUID();
  final Messaging messaging;
  final Publisher<String> out;

  private final Set<String> nacked = ConcurrentHashMap.newKeySet();
  private final Connection plain;
  private final Channel channel;

  FullQueue(RabbitNode node) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    plain = factory.newConnection();
    channel = plain.createChannel();
    channel.confirmSelect();
    channel.queueDeclare(source, true, false, false, null);
    channel.queueDeclare(
        destination,
        true,
        false,
        false,
        Map.of("x-max-length", MESSAGES.size(), "x-overflow", "reject-publish"));
    for (String each : MESSAGES) {
      channel.basicPublish("", source, null, each.getBytes(UTF_8));
      channel.basicPublish("", destination, null, new byte[0]);
    }
    channel.waitForConfirmsOrDie();
    messaging = RabbitMessaging.builder().uri(node.uri()).interceptor(this).build();
    out = messaging.publisher(destination, Codec.text()).open();
  }

  @Override
  public CompletableFuture<PublishOutcome> publish(
      String queue, Message message, Function<Message, CompletableFuture<PublishOutcome>> next) {
    return next.apply(message)
        .whenComplete(
            (outcome, failure) -> {
              if (outcome instanceof PublishOutcome.Nacked) {
                nacked.add(new String(message.payload(), UTF_8));
              }
            });
  }

  void emptyAfterEachMessageWasRejected() throws IOException {
    eventually().untilAsserted(() -> assertThat(nacked).hasSameElementsAs(MESSAGES));
    channel.queuePurge(destination);
  }

  void assertThatAllArrive() throws IOException {
    Set<String> arrived = ConcurrentHashMap.newKeySet();
    channel.basicConsume(
        destination,
        true,
        (tag, each) -> arrived.add(new String(each.getBody(), UTF_8)),
        tag -> {});
    eventually().untilAsserted(() -> assertThat(arrived).hasSameElementsAs(MESSAGES));
  }

  void assertThatNoneIsLost() throws IOException {
    emptyAfterEachMessageWasRejected();
    assertThatAllArrive();
  }

  @Override
  public void close() throws IOException {
    try (plain) {
      messaging.close();
    }
  }
}
