package io.floatvalve.compatibility;

import static io.floatvalve.compatibility.Programs.CURRENT;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.concurrent.TimeUnit.MINUTES;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.net.ConnectException;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The current code and 0.6.0 read the mark of a message that was handed over without a call. */
@Timeout(value = 10, unit = MINUTES)
final class Format10Test {
  private static final String RELEASE = "3a4eede2";
  private static final String HANDED_OVER = "ffffffff\\p{XDigit}{8}@\\d+";
  private static final Programs programs = new Programs(RELEASE, HandedOverReader.class);

  private final String source = "orders-" + UUID.randomUUID();

  @TempDir Path folder;

  @ParameterizedTest
  @ValueSource(strings = {RELEASE, CURRENT})
  @NeedsRabbit
  void messagesThatWereHandedOver_areHandledAsFirstAttempts(String reader, RabbitNode node)
      throws Exception {
    handOverInAnOutage(node);

    programs.run(reader, HandedOverReader.class, folder, node.uri(), source, folder.toString());
  }

  /** The plain client stands for another instance. It returns its messages when it closes. */
  private void handOverInAnOutage(RabbitNode node) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    CountDownLatch called = new CountDownLatch(1);
    List<String> marks = new CopyOnWriteArrayList<>();
    try (Connection plain = factory.newConnection();
        Orders orders = Orders.declare(Storage.DEFAULT_QUEUE, node.uri(), source);
        Publisher<byte[]> publisher = orders.messaging().publisher(source).open()) {
      HandedOverReader.IDS.forEach(id -> publisher.publish(Orders.message(id)));
      MessageConsumer failing =
          orders
              .consumer(source)
              .concurrency(1)
              .prefetch(HandedOverReader.IDS.size())
              .backOffOn(ConnectException.class)
              .start(
                  delivery -> {
                    called.countDown();
                    throw new ConnectException("the database is down");
                  });
      try (failing) {
        called.await();
        Channel channel = plain.createChannel();
        channel.basicQos(1);
        channel.basicConsume(source, false, (tag, delivery) -> {}, tag -> {});
        channel.basicQos(HandedOverReader.IDS.size());
        channel.basicConsume(
            source + ".retry",
            false,
            (tag, retry) ->
                marks.add("" + retry.getProperties().getHeaders().get("x-floatvalve-refusal")),
            tag -> {});
        eventually().until(() -> marks.stream().anyMatch(each -> each.matches(HANDED_OVER)));
      }
    }
  }
}
