package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.QueueRules;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Handlers publish, settle their message before the confirm has arrived, and go on. */
@SuppressWarnings("FutureReturnValueIgnored") // the consumer looks after these futures
final class EarlyAckTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  private final List<Integer> handled = new ArrayList<>();
  private Instance instance;
  private Publisher<String> out;

  enum Form {
    PLAIN,
    ORDERED,
    BATCH;

    MessageConsumer start(ConsumerBuilder<String> in, Consumer<Delivery<String>> handler) {
      return switch (this) {
        case PLAIN -> in.start(handler::accept);
        case ORDERED -> in.ordered().start(handler::accept);
        case BATCH -> in.startBatch(5, Duration.ofMillis(10), all -> all.forEach(handler));
      };
    }
  }

  private ConsumerBuilder<String> consumerOf(int messages) {
    for (int i = 0; i < messages; i++) {
      time.broker.store("in", Message.of(Integer.toString(i).getBytes(StandardCharsets.UTF_8)));
    }
    instance = time.broker.connect();
    instance.network.setRoundTrip(0.02);
    out = instance.publisher("out", Codec.text()).open();
    return instance.consumer("in", Codec.text());
  }

  private void publish(Delivery<String> delivery) {
    handled.add(number(delivery.message()));
    out.publishAsync(delivery.value());
  }

  private void publishAndAck(Delivery<String> delivery) {
    publish(delivery);
    delivery.ack();
  }

  private static int number(Message message) {
    return Integer.parseInt(new String(message.payload(), StandardCharsets.UTF_8));
  }

  private static List<Integer> upTo(int count) {
    return IntStream.range(0, count).boxed().toList();
  }

  private List<Integer> stored(String queue) {
    return time.broker.messages(queue).stream().map(EarlyAckTest::number).toList();
  }

  private void assertEachPassedOnce(int messages) {
    assertThat(handled).containsExactlyInAnyOrderElementsOf(upTo(messages));
    assertThat(stored("out")).containsExactlyInAnyOrderElementsOf(upTo(messages));
    assertThat(stored("in")).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void jobThatOutlastsTheConsumerTimeout_runsOnce(Form form) {
    time.broker.rules(new QueueRules(10, QueueRules.NO_LIMIT, false, true));

    form.start(
        consumerOf(1),
        delivery -> {
          publishAndAck(delivery);
          Time.sleep(25);
        });

    Time.sleep(60);
    assertEachPassedOnce(1);
    assertThat(time.broker.consumerTimeouts()).isZero();
  }

  @Test
  void nonBlockingJobThatOutlastsTheConsumerTimeout_runsOnce() {
    time.broker.rules(new QueueRules(10, QueueRules.NO_LIMIT, false, true));

    consumerOf(1)
        .startNonBlocking(
            delivery -> {
              publishAndAck(delivery);
              return CompletableFuture.runAsync(() -> Time.sleep(25), Time::inBackground);
            });

    Time.sleep(60);
    assertEachPassedOnce(1);
    assertThat(time.broker.consumerTimeouts()).isZero();
  }

  @ParameterizedTest
  @EnumSource
  void handlerThatClosesItsConsumer_keepsItsAck(Form form) {
    time.broker.delayConfirms(1);
    var self = new CompletableFuture<MessageConsumer>();

    self.complete(
        form.start(
            consumerOf(1),
            delivery -> {
              publishAndAck(delivery);
              self.join().close();
            }));

    Time.sleep(5);
    assertEachPassedOnce(1);
  }

  @ParameterizedTest
  @EnumSource
  void handlerThatClosesMessaging_keepsItsAck(Form form) {
    time.broker.delayConfirms(1);

    form.start(
        consumerOf(1),
        delivery -> {
          publishAndAck(delivery);
          instance.close();
        });

    Time.sleep(5);
    assertEachPassedOnce(1);
  }

  @ParameterizedTest
  @EnumSource
  void retryInAFinallyBlock_doesNotUndoAckOrDiscard(Form form) {
    List<Boolean> settled = new ArrayList<>();
    List<Boolean> retried = new ArrayList<>();

    form.start(
        consumerOf(10),
        delivery -> {
          try {
            publish(delivery);
            boolean even = number(delivery.message()) % 2 == 0;
            settled.add(even ? delivery.ack() : delivery.discard("passed on"));
          } finally {
            retried.add(delivery.retry());
          }
        });

    Time.sleep(10);
    assertEachPassedOnce(10);
    assertThat(settled).containsOnly(true);
    assertThat(retried).containsOnly(false);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void batchThatThrows_doesNotRepeatWhatItHasAcknowledged(boolean ordered) {
    time.broker.delayConfirms(1);
    var in = consumerOf(10);

    (ordered ? in.ordered() : in)
        .startBatch(
            10,
            Duration.ofSeconds(1),
            batch -> {
              for (Delivery<String> each : batch) {
                if (number(each.message()) == 6 && each.attempt() == 1) {
                  throw new IllegalStateException("caused by the test");
                }
                publishAndAck(each);
              }
            });

    Time.sleep(30);
    assertEachPassedOnce(10);
  }

  /** A round trip for each batch takes 0.8 s in all, and one for each message 40 s. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void orderedBatchThatSettlesEachMessage_needsNoRoundTripForEach(boolean discards) {
    consumerOf(2_000)
        .ordered()
        .startBatch(
            50,
            Duration.ofMillis(10),
            batch -> {
              for (Delivery<String> each : batch) {
                publish(each);
                boolean unused = discards ? each.discard("passed on") : each.ack();
              }
            });

    assertThat(Time.within(1.5, () -> time.broker.messages("in").isEmpty())).isTrue();
    out.close();
    assertThat(stored("out")).isEqualTo(upTo(2_000));
  }

  /** Both the handler and the later steps of its future can run on an event loop. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void ackOfANonBlockingHandler_doesNotBlock(boolean onAnotherThread) {
    time.broker.delayConfirms(1);
    Executor loop = onAnotherThread ? Time::inBackground : Runnable::run;
    List<Double> blocked = new ArrayList<>();

    consumerOf(10)
        .startNonBlocking(
            delivery -> {
              publish(delivery);
              return CompletableFuture.runAsync(() -> blocked.add(secondsOf(delivery::ack)), loop);
            });

    Time.sleep(15);
    assertEachPassedOnce(10);
    assertThat(blocked).hasSize(10).allMatch(seconds -> seconds < 0.01);
  }

  private static double secondsOf(Runnable call) {
    double start = Time.now();
    call.run();
    return Time.now() - start;
  }
}
