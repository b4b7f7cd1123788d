package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Unlike that of a publisher, the default timeout of a requester is not restarted by confirms. */
@NeedsRabbit
final class RequestDeadlineTest extends TopologyFixture {
  RequestDeadlineTest(RabbitNode node) {
    super(node);
  }

  /** The link carries one request a second, so about 30 are sent within the timeout. */
  @Test
  void requestThatHasTimedOut_isNotSentLater() throws Exception {
    messaging.declare(RabbitQueue.classic(queue));
    try (var requester = messaging.requester(queue, Codec.bytes(), Codec.bytes()).open()) {
      proxy.rate(Direction.TO_BROKER, 100_000);

      var replies =
          Stream.generate(() -> requester.requestAsync(new byte[100_000])).limit(150).toList();

      eventually()
          .until(() -> replies.stream().allMatch(CompletableFuture::isCompletedExceptionally));
      proxy.unlimited(Direction.TO_BROKER);
    }

    assertThat(broker.stored(queue).size()).isBetween(1, 100);
  }
}
