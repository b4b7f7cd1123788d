package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowingConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Properties of a publisher whose effect shows while the broker's confirms do not arrive. */
@NeedsRabbit
final class PublisherPropertiesTest {
  private final String queue = "invoices-" + UUID.randomUUID();
  private final RabbitNode broker;
  private final FaultProxy proxy;

  PublisherPropertiesTest(RabbitNode broker) throws IOException {
    this.broker = broker;
    proxy = broker.openProxy();
  }

  @AfterEach
  void closeProxy() {
    proxy.close();
  }

  private void withoutConfirms(String settings, ThrowingConsumer<Publisher<byte[]>> test) {
    String prefix = "floatvalve.publishers." + queue + ".";
    new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
        .withPropertyValues(
            "floatvalve.uri=" + broker.uri().replace(":" + broker.port(), ":" + proxy.port()),
            "floatvalve.fail-on-unused-properties=false")
        .withPropertyValues(
            Stream.of(settings.split(" ")).map(prefix::concat).toArray(String[]::new))
        .run(
            context -> {
              Messaging messaging = watch(context.getBean(Messaging.class));
              messaging.declare(queue);
              var publisher = messaging.publisher(queue).timeout(Duration.ofMinutes(2)).open();
              // This first message shows that the channel is open.
              publisher.publishAsync(new byte[1]).join();
              proxy.stall(Direction.FROM_BROKER);
              try {
                test.accept(publisher);
              } finally {
                proxy.unstall();
              }
            });
  }

  /** Waits until the queue has this many messages after the first one, and gets no more. */
  private void awaitStored(int messages) {
    try (var direct = RabbitMessaging.create(broker.uri())) {
      eventually()
          .during(Duration.ofMillis(200))
          .until(
              () -> direct.withChannel(c -> c.messageCount(queue)),
              stored -> stored == 1 + messages);
    }
  }

  private static List<CompletableFuture<PublishOutcome>> publish(
      Publisher<byte[]> publisher, int messages) {
    return Stream.generate(() -> publisher.publishAsync(new byte[1024])).limit(messages).toList();
  }

  @Test
  void maxInFlight_limitsWhatReachesTheBroker() {
    withoutConfirms(
        "max-in-flight=3",
        publisher -> {
          publish(publisher, 10);
          awaitStored(3);
          proxy.unstall();
          awaitStored(10);
        });
  }

  @Test
  void messageAboveTheMemoryLimit_isNotSent_ifTheCallerMayNotBlock() {
    withoutConfirms(
        "memory-limit=3KB block-if-queue-full=false",
        publisher -> {
          var outcomes = publish(publisher, 4);
          proxy.unstall();

          assertThat(outcomes)
              .extracting(each -> each.join().kind())
              .containsExactly(Kind.CONFIRMED, Kind.CONFIRMED, Kind.CONFIRMED, Kind.NOT_SENT);
          assertThat(((NotSent) outcomes.get(3).join()).reason()).isEqualTo(Reason.QUEUE_FULL);
        });
  }

  @ParameterizedTest
  @CsvSource({"true, CONFIRMED, 2", "false, UNKNOWN, 1"})
  void resendUnconfirmed_decidesWhatFollowsALostConnection(boolean resend, Kind kind, int stored) {
    withoutConfirms(
        "resend-unconfirmed=" + resend,
        publisher -> {
          var outcome = publisher.publishAsync(new byte[1]);
          awaitStored(1);
          proxy.cut(FaultProxy.Cut.RESET);
          proxy.unstall();

          assertThat(outcome.join().kind()).isEqualTo(kind);
          awaitStored(stored);
        });
  }

  @Test
  void failFast_rejectsMessagesAfterATimeoutWithoutConfirms() {
    withoutConfirms(
        "timeout=200ms fail-fast=true",
        publisher ->
            eventually()
                .until(
                    () ->
                        publisher.publishAsync(new byte[1]).getNow(null) instanceof NotSent rejected
                            && rejected.detail().contains("failFast")));
  }

  @Test
  void bestEffort_blocksNoCaller() {
    withoutConfirms(
        "best-effort=true memory-limit=1MB",
        publisher ->
            assertThat(
                    Stream.generate(() -> publisher.publishAsync(new byte[600_000]))
                        .limit(3)
                        .toList()
                        .get(2)
                        .getNow(null))
                .isInstanceOfSatisfying(
                    NotSent.class,
                    each -> assertThat(each.reason()).isEqualTo(PublishOutcome.Reason.QUEUE_FULL)));
  }

  @Test
  void timeout_endsTheWaitForAConfirm() {
    withoutConfirms(
        "timeout=500ms",
        publisher -> {
          long start = System.nanoTime();

          assertThat(publisher.publishAsync(new byte[1]))
              .succeedsWithin(Duration.ofMinutes(1))
              .isInstanceOf(PublishOutcome.Unconfirmed.class);
          assertThat(Duration.ofNanos(System.nanoTime() - start))
              .isGreaterThan(Duration.ofMillis(300));
        });
  }
}
