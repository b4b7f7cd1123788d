package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessageHandler;
import io.floatvalve.PullConsumer;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Two threads close or pause at once, as a shutdown hook and a framework do. */
final class ConcurrentCloseTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker;
  private MessageConsumer consumer;

  private void start(Instance instance, String queue, int calls, MessageHandler<byte[]> handler) {
    for (int i = 0; i < calls; i++) {
      broker.store(queue, Message.of(new byte[1]));
    }
    consumer = instance.consumer(queue).concurrency(calls).start(handler);
    Time.sleep(0.5);
  }

  private static CompletableFuture<Boolean> closeInBackground(Instance instance) {
    var complete = CompletableFuture.supplyAsync(() -> instance.close(MINUTE), Time::inBackground);
    Time.sleep(0.1);
    return complete;
  }

  @Test
  void consumerThatIsClosedWhileItsMessagingCloses_waitsForItsHandlers() {
    Instance instance = broker.connect();
    start(instance, "q", 8, each -> Time.sleep(5));
    var complete = closeInBackground(instance);

    consumer.close();

    assertThat(broker.messages("q")).isEmpty();
    assertThat(complete.join()).isTrue();
  }

  @Test
  void messaging_reportsNoSuccess_ifTheCloseOfAConsumerHasGivenUpMeanwhile() {
    Instance instance =
        broker.connect(MessagingSettings.DEFAULTS.withCloseTimeout(Time.seconds(1)));
    start(instance, "q", 8, each -> Time.sleep(5));
    var complete = closeInBackground(instance);

    consumer.close();

    assertThat(complete.join()).isFalse();
    assertThat(broker.messages("q")).hasSize(8);
  }

  @Test
  void secondCloseOfAPullConsumer_waitsUntilItsChannelIsClosed() throws Exception {
    Instance instance =
        broker.connect(MessagingSettings.DEFAULTS.withCloseTimeout(Time.seconds(0.1)));
    broker.store("q", Message.of(new byte[1]));
    PullConsumer<byte[]> source = instance.consumer("q").pull();
    var delivery = source.poll(MINUTE);
    instance.network.stall(0.8);
    delivery.ack();
    Time.inBackground(source::close);
    Time.sleep(0.3);

    source.close();

    assertThat(broker.messages("q")).isEmpty();
  }

  /** The time decides which of the two waiting threads first sees that the other call has ended. */
  @ParameterizedTest
  @ValueSource(doubles = {2.01, 2.035})
  void close_waitsForAHandlerThatPausesItsConsumer(double secondsOfTheOtherCall) {
    Instance instance = broker.connect();
    AtomicInteger calls = new AtomicInteger();
    start(
        instance,
        "q",
        2,
        each -> {
          if (calls.incrementAndGet() == 1) {
            Time.sleep(secondsOfTheOtherCall);
          } else {
            Time.sleep(0.125);
            consumer.pause(MINUTE);
            Time.sleep(1);
          }
        });

    assertThat(instance.close(MINUTE)).isTrue();

    assertThat(broker.messages("q")).isEmpty();
  }

  @Test
  void handlerThatCloses_waitsForOneThatPauses() {
    AtomicInteger calls = new AtomicInteger();
    start(
        broker.connect(),
        "q",
        2,
        each -> {
          if (calls.incrementAndGet() == 1) {
            Time.sleep(2);
            each.ack();
            consumer.close();
          } else {
            Time.sleep(1);
            consumer.pause(MINUTE);
            Time.sleep(1);
          }
        });

    Time.sleep(5);

    assertThat(broker.messages("q")).isEmpty();
  }

  @Test
  void handlersOfTwoConsumersThatPauseTheMessaging_doNotWaitForEachOther() {
    Instance instance = broker.connect();
    List<Boolean> paused = new ArrayList<>();
    MessageHandler<byte[]> handler =
        each -> {
          Time.sleep(2);
          paused.add(instance.pause(MINUTE));
        };
    start(instance, "a", 1, handler);
    start(instance, "b", 1, handler);

    Time.sleep(3);

    assertThat(paused).containsExactly(true, true);
  }

  @Test
  void handlerThatClosesTheMessaging_alsoClosesItsOwnConsumer() {
    Instance instance = broker.connect();

    start(
        instance,
        "orders",
        1,
        each -> {
          each.ack();
          instance.close();
        });

    assertThat(instance.explain()).contains("closed").doesNotContain("orders");
  }

  /** The Javadoc of {@link MessageConsumer} advises these two calls. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void stepOfAHandlersFuture_canStopItsConsumerWithoutWaitingForItself(boolean closes) {
    Runnable stop =
        closes ? () -> new Thread(consumer::close).start() : () -> consumer.pause(Duration.ZERO);
    Instance instance = broker.connect();
    var out = instance.publisher("out").open();
    consumer =
        instance
            .consumer("q")
            .concurrency(1)
            .startNonBlocking(each -> out.publishAsync(each.value()).thenRun(stop));

    for (int i = 0; i < 2; i++) {
      broker.store("q", Message.of(new byte[1]));
      Time.sleep(1);
    }

    assertThat(broker.messages("out")).hasSize(1);
    assertThat(broker.messages("q")).hasSize(1);
  }
}
