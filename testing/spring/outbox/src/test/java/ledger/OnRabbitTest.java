package ledger;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.transaction.support.TransactionTemplate;

@NeedsRabbit
final class OnRabbitTest {
  private final String queue = "receipts-" + UUID.randomUUID();

  private static List<String> drain(RabbitNode broker, String queue) throws Exception {
    var factory = new ConnectionFactory();
    factory.setUri(broker.uri());
    try (var connection = factory.newConnection();
        Channel channel = connection.createChannel()) {
      List<String> all = new ArrayList<>();
      for (GetResponse next; (next = channel.basicGet(queue, true)) != null; ) {
        all.add(new String(next.getBody(), UTF_8));
      }
      return all;
    }
  }

  @Test
  void jobThatCommitsAndExits_hasPublished(RabbitNode broker) throws Exception {
    List<String> texts = IntStream.range(0, 100).mapToObj(String::valueOf).toList();

    try (Log log = Log.open()) {
      Setups.onJdbc()
          .withPropertyValues("floatvalve.uri=" + broker.uri())
          .run(
              context -> {
                var messaging = context.getBean(Messaging.class);
                messaging.declare(queue);
                var receipts =
                    context
                        .getBean(Outbox.class)
                        .open(messaging.publisher(queue, Codec.text()).keyedBy(text -> "one"));
                context
                    .getBean(TransactionTemplate.class)
                    .executeWithoutResult(status -> receipts.publishAll(texts));
              });

      assertThat(log.lines())
          .noneMatch(each -> each.contains("database") || each.contains("close"));
    }
    assertThat(drain(broker, queue)).isEqualTo(texts);
  }

  static class Forwarder {
    final AtomicInteger calls = new AtomicInteger();
    volatile Runnable first;
    volatile Runnable later;

    @FloatvalveListener(value = "${payments}", inbox = true)
    void forward(String payment) {
      (calls.incrementAndGet() == 1 ? first : later).run();
    }
  }

  @Test
  void commit_waitsForWhatATemplateHasSent(RabbitNode broker) throws Exception {
    String payments = queue + "-payments";
    try (FaultProxy proxy = FaultProxy.to(broker.host(), broker.port());
        var sender = RabbitMessaging.create(broker.uri())) {
      sender.declare(queue);
      sender.declare(payments);
      Setups.onJdbc()
          .withPropertyValues("floatvalve.uri=" + broker.uri(), "payments=" + payments)
          .withBean(
              CachingConnectionFactory.class,
              () -> new CachingConnectionFactory(proxy.host(), proxy.port()))
          .withBean(Forwarder.class)
          .run(
              context -> {
                var template = new RabbitTemplate(context.getBean(CachingConnectionFactory.class));
                var forwarder = context.getBean(Forwarder.class);
                forwarder.later = () -> template.convertAndSend(queue, "receipt");
                forwarder.first =
                    () -> {
                      // Opens the channels, while the broker can still answer.
                      template.convertAndSend("nowhere", "");
                      proxy.stall(FaultProxy.Direction.TO_BROKER);
                      template.convertAndSend(queue, "lost");
                      proxy.cut(FaultProxy.Cut.RESET);
                      proxy.unstall();
                    };

                sender.publisher(payments, Codec.text()).identifiedBy(id -> id).open().publish("a");

                eventually()
                    .untilAsserted(() -> assertThat(drain(broker, queue)).contains("receipt"));
              });
    }
  }
}
