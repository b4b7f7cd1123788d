package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The first of two nodes accepts connections, and never answers. */
@NeedsRabbit
final class SilentNodeTest {
  /** Each of these calls has its own connection. They run together, because each takes 10 s. */
  @Test
  void firstCalls_waitForTheSecondNode(RabbitNode node) throws Exception {
    String queue = ConsumerFixture.newName("silent");
    new PlainClient(node).withChannel(c -> c.queueDeclare(queue, true, false, false, null));
    try (FaultProxy silent = node.openProxy().stall();
        RabbitMessaging messaging =
            RabbitMessaging.builder()
                .uri(node.uri().replace(":" + node.port(), ":" + silent.port()), node.uri())
                .build()) {
      List<CompletableFuture<Long>> counts =
          Stream.<Supplier<Long>>of(
                  () -> messaging.withChannel(channel -> channel.messageCount(queue)),
                  () -> messaging.readyMessages(queue),
                  () -> messaging.deadLetters(queue).forEach(each -> {}))
              .map(call -> CompletableFuture.supplyAsync(call, task -> new Thread(task).start()))
              .toList();

      assertThat(counts).allSatisfy(each -> assertThat(each.join()).isZero());
    }
  }
}
