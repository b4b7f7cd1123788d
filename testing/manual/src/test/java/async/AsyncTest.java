package async;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Runs the Java code of {@code docs/async.md} while the destination is full. */
@NeedsRabbit
final class AsyncTest {
  private final AtomicBoolean running = new AtomicBoolean(true);
  private FullQueue full;
  private Messaging messaging;
  private String queue;
  private Publisher<String> out;

  @BeforeEach
  void open(RabbitNode node) throws Exception {
    full = new FullQueue(node);
    messaging = full.messaging;
    queue = full.source;
    out = full.out;
  }

  @AfterEach
  void close() throws Exception {
    running.set(false);
    full.close();
  }

  @Test
  void handlerWithAFuture_losesNothing() throws Exception {
    messaging
        .consumer(queue, Codec.text())
        .concurrency(100)
        .startNonBlocking(delivery -> billAsync(delivery.value()).orTimeout(10, SECONDS));

    full.assertThatNoneIsLost();
  }

  private CompletableFuture<?> billAsync(String order) {
    return out.publishAsync(order).thenAccept(PublishOutcome::orThrow);
  }

  @Test
  @SuppressWarnings("FutureReturnValueIgnored") // the consumer looks after the future
  void relay_losesNothing() throws Exception {
    messaging.consumer(queue, Codec.text()).start(delivery -> out.publishAsync(delivery.value()));

    full.assertThatNoneIsLost();
  }

  @Test
  void publishInALaterStep_losesNothing() throws Exception {
    messaging
        .consumer(queue, Codec.text())
        .startNonBlocking(delivery -> priceAsync(delivery.value()).thenCompose(out::publishAsync));

    full.assertThatNoneIsLost();
  }

  private static CompletableFuture<String> priceAsync(String order) {
    return CompletableFuture.supplyAsync(() -> order);
  }

  @Test
  void chain_failsIfEitherMessageIsRejected() {
    var free = messaging.publisher(queue, Codec.text()).open();

    assertThatThrownBy(chain(out, free, "1")::join).hasCauseInstanceOf(PublishException.class);
    assertThatThrownBy(chain(free, out, "2")::join).hasMessageContaining("nacked (refused)");
    assertThat(chain(free, free, "3").join()).isInstanceOf(PublishOutcome.Confirmed.class);
  }

  private static CompletableFuture<?> chain(
      Publisher<String> orders, Publisher<String> events, String order) {
    return orders
        .publishAsync(order)
        .thenApply(PublishOutcome::orThrow)
        .thenCompose(confirmed -> events.publishAsync("placed " + order))
        .thenApply(PublishOutcome::orThrow);
  }

  @Test
  void flux_losesNothing_andStops() throws Exception {
    var ended = CompletableFuture.runAsync(this::runFlux);

    full.assertThatNoneIsLost();
    running.set(false);
    ended.join();
  }

  private void runFlux() {
    try (var consumer = messaging.consumer(queue, Codec.text()).pull()) {
      Flux<Delivery<String>> deliveries =
          Mono.fromCallable(() -> consumer.poll(Duration.ofSeconds(1)))
              .subscribeOn(Schedulers.boundedElastic())
              .repeat(running::get);
      deliveries.flatMap(this::forward, 16).blockLast();
    }
  }

  Mono<Boolean> forward(Delivery<String> delivery) {
    return Mono.fromFuture(() -> out.publishAsync(delivery.value()))
        .map(PublishOutcome::orThrow)
        .map(confirmed -> delivery.ack())
        .onErrorResume(failure -> Mono.fromCallable(delivery::retry));
  }

  private static Publisher<String> openForEventLoop(Messaging messaging, String queue) {
    var orders =
        messaging
            .publisher(queue, Codec.text())
            .blockIfQueueFull(false)
            .timeout(Duration.ofSeconds(5))
            .open();
    return orders;
  }

  Mono<Integer> place(Publisher<String> orders, String order) {
    return Mono.fromFuture(() -> orders.publishAsync(order))
        .map(PublishOutcome::orThrow)
        .thenReturn(202)
        .onErrorReturn(PublishException.class, 503);
  }

  @Test
  void eventLoop_acceptsOnlyWhatIsStored() throws Exception {
    var orders = openForEventLoop(messaging, full.destination);
    Mono<List<Integer>> responses =
        Flux.fromIterable(FullQueue.MESSAGES)
            .flatMap(order -> place(orders, order).subscribeOn(Schedulers.single()))
            .collectList();

    assertThat(responses.block()).containsOnly(503);
    full.emptyAfterEachMessageWasRejected();
    assertThat(responses.block()).containsOnly(202);
    full.assertThatAllArrive();
  }

  @Test
  void eventLoop_doesNotWaitForASilentBroker(RabbitNode node) throws Exception {
    try (var proxy = node.openProxy();
        var distant = RabbitMessaging.create("amqp://" + proxy.host() + ":" + proxy.port())) {
      var orders = openForEventLoop(distant, queue);
      proxy.stall();

      var outcomes =
          Flux.range(0, 12_000)
              .map(number -> orders.publishAsync("m" + number))
              .subscribeOn(Schedulers.single())
              .collectList()
              .block();

      proxy.unstall();
      assertThat(outcomes)
          .anyMatch(
              each ->
                  each.join() instanceof PublishOutcome.NotSent notSent
                      && notSent.reason() == PublishOutcome.Reason.QUEUE_FULL);
    }
  }
}
