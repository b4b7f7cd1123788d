package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Publishing and republishing while confirms are late, or the broker reads slowly. */
@NeedsRabbit
final class SlowNetworkTest extends TopologyFixture {
  SlowNetworkTest(RabbitNode node) {
    super(node);
    messaging.declare(RabbitQueue.classic(queue));
  }

  @Test
  void firstBurst_isConfirmed_withATimeoutOfEightRoundTrips() throws Exception {
    var publisher = messaging.publisher(queue).timeout(Duration.ofSeconds(16)).open();
    proxy.delay(Direction.FROM_BROKER, Duration.ofSeconds(2));

    var outcomes = Stream.generate(() -> publisher.publishAsync(new byte[1])).limit(1_000).toList();

    assertThat(outcomes)
        .map(each -> each.join().kind())
        .containsOnly(PublishOutcome.Kind.CONFIRMED);
    proxy.delay(Direction.FROM_BROKER, Duration.ZERO);
    assertThat(broker.stored(queue)).hasSize(1_000);
  }

  @Test
  void closeWithManyWaitingRetries_duplicatesNone_withATimeoutOfTenRoundTrips() throws Exception {
    messaging.publisher(queue).open().publishAll(Collections.nCopies(1_500, new byte[1]));
    messaging.consumer(queue).retryDelays(Duration.ofMinutes(10)).start(Delivery::retry);
    eventually().until(() -> Readings.count(messaging, "consumer.messages", "retried") == 1_500);
    eventually().until(() -> broker.withChannel(c -> c.messageCount(queue + ".retry")) == 0);
    proxy.delay(Direction.FROM_BROKER, Duration.ofSeconds(1));

    messaging.close(Duration.ofSeconds(10));

    eventually().until(() -> proxy.connections() == 0);
    eventually().until(() -> broker.withChannel(c -> c.messageCount(queue + ".retry")) >= 1_500);
    assertThat(broker.stored(queue + ".retry")).hasSize(1_500);
  }

  @Test
  void repliesWithLateConfirms_exceedTheirUsualLimit() {
    var requests = messaging.publisher(queue).open();
    Stream.generate(() -> requests.publishAsync(new byte[1], each -> each.replyTo("gone")))
        .limit(2_000)
        .toList()
        .forEach(CompletableFuture::join);
    AtomicInteger calls = new AtomicInteger();
    messaging
        .consumer(queue)
        .prefetch(2_000)
        .startReplying(
            Codec.bytes(),
            request -> {
              proxy.delay(Direction.FROM_BROKER, Duration.ofSeconds(2));
              calls.incrementAndGet();
              return request.value();
            });

    eventually()
        .until(
            () ->
                calls.get() - Readings.count(messaging, "consumer.messages", "acknowledged") > 300);
    proxy.delay(Direction.FROM_BROKER, Duration.ZERO);
  }

  /** The caller writes a small message itself, but never to a socket that may be full. */
  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void publish_endsAfterItsTimeout_whileTheSocketFillsUp() {
    List<Publisher<byte[]>> publishers =
        Stream.generate(() -> messaging.publisher(queue).timeout(Duration.ofMillis(300)).open())
            .limit(4)
            .toList();
    proxy.stall(Direction.TO_BROKER);

    for (int i = 0; i < publishers.size(); i++) {
      Publisher<byte[]> publisher = publishers.get(i);
      byte[] payload = new byte[i < 3 ? 15_000_000 : 1];
      assertThatThrownBy(() -> publisher.publish(payload))
          .isInstanceOfSatisfying(
              PublishException.class,
              thrown ->
                  assertThat(thrown.unconfirmed().get(0).reason())
                      .isEqualTo(PublishOutcome.Reason.TIMEOUT));
    }

    proxy.cut(FaultProxy.Cut.RESET);
    proxy.unstall();
  }

  @Test
  void listThatTakesLongerThanTheTimeout_isConfirmed_throughAnInterceptor() throws Exception {
    Interceptor copying =
        new Interceptor() {
          @Override
          public CompletableFuture<PublishOutcome> publish(
              String destination,
              Message message,
              Function<Message, CompletableFuture<PublishOutcome>> next) {
            return next.apply(message).copy();
          }
        };
    try (var intercepted = ConsumerFixture.through(node, proxy).interceptor(copying).build()) {
      var publisher = intercepted.publisher(queue).timeout(Duration.ofSeconds(8)).open();
      proxy.rate(Direction.TO_BROKER, 200_000);

      publisher.publishAll(Collections.nCopies(100, new byte[20_000]));
    }

    assertThat(broker.stored(queue)).hasSize(100);
  }
}
