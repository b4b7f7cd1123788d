package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.time.World;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A message that comes alone wakes few threads, and all that depends on a timer is punctual. */
final class LoneMessageTest {
  private static final int MESSAGES = 200;
  private static final double PER_SECOND = 5;
  private static final double TICK = 0.06;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final Shop shop = new Shop(time.broker);

  /** Returns how often these threads run for each message. */
  private static double turnsForEachMessage(String threads, Runnable traffic) {
    Time.sleep(10);
    long before = World.turnsOf(threads);
    traffic.run();
    return (World.turnsOf(threads) - before) / (double) MESSAGES;
  }

  private double turnsOfAConsumer(String threads) {
    shop.service = (instance, message) -> Shop.Answer.doneAfter(0.001);
    shop.start();
    double turns = turnsForEachMessage(threads, () -> shop.publish(MESSAGES, PER_SECOND));
    shop.assertAllHandledOnce();
    return turns;
  }

  @Test
  void receivedMessage_wakesNoTimer() {
    assertThat(turnsOfAConsumer("floatvalve-consumers")).isBetween(0.1, 1.0);
  }

  /** The worker runs twice, because the handler waits for a service. */
  @Test
  void receivedMessage_wakesOneWorker() {
    assertThat(turnsOfAConsumer("floatvalve-handler")).isBetween(2.0, 2.2);
  }

  @Test
  void publishedMessage_wakesNoTimer() {
    Sender sender = new Sender(time.broker);

    double turns =
        turnsForEachMessage(
            "floatvalve-timer", () -> sender.steady((int) PER_SECOND, MESSAGES / PER_SECOND));

    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(MESSAGES);
    assertThat(turns).isBetween(0.1, 1.0);
  }

  @Test
  void messageBesideALongCall_startsAtOnce_alsoIfTheHandlerWasVeryFast() {
    List<Double> starts = new CopyOnWriteArrayList<>();
    time.broker
        .connect()
        .consumer("orders")
        .start(
            delivery -> {
              starts.add(Time.now());
              Time.sleep(starts.size() > 20 ? 5 : 0);
            });
    shop.publish(21, 10);

    double published = Time.now();
    shop.publish(1, 1);

    assertThat(starts.get(21) - published).isLessThan(0.01);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.1, 0.7, 2.9, 3.3, 6})
  void handlerTimeout_isPunctual(double idle) {
    List<Double> calls = new ArrayList<>();
    time.broker
        .connect()
        .consumer("orders")
        .handlerTimeout(Time.seconds(0.1))
        .start(
            delivery -> {
              double began = Time.now();
              try {
                Thread.sleep(60_000);
              } finally {
                calls.add(Time.now() - began);
              }
            });
    Time.sleep(idle);

    shop.publish(1, 1);

    assertThat(calls.get(0)).isBetween(0.09, 0.1 + TICK);
  }

  /** An ordered consumer keeps its retries in memory, where the timer starts them. */
  @ParameterizedTest
  @ValueSource(doubles = {0.1, 0.7, 2.9, 3.3, 6})
  void retry_isPunctual(double idle) {
    List<Double> starts = new ArrayList<>();
    time.broker
        .connect()
        .consumer("orders")
        .orderedBy(Message::key)
        .start(
            delivery -> {
              starts.add(Time.now());
              if (delivery.attempt() == 1) {
                delivery.retryAfter(Time.seconds(0.1));
              }
            });
    Time.sleep(idle);

    shop.publish(1, 1);

    assertThat(starts.get(1) - starts.get(0)).isBetween(0.1, 0.1 + TICK);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.1, 0.7, 2.9, 3.3, 6})
  void publishTimeout_isPunctual(double idle) {
    for (double timeout : List.of(0.1, 2.1)) {
      Sender sender = new Sender(time.broker, each -> each.timeout(Time.seconds(timeout)));
      Time.sleep(idle);
      sender.instance.network.stall(5);

      sender.burst(1);

      assertThat(sender.count(Kind.UNKNOWN)).isOne();
      assertThat(sender.slowestOutcome).isBetween(timeout, timeout + TICK);
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.1, 0.7, 2.9, 3.3, 6})
  void close_waitsOnlyForTheRunningCall(double idle) {
    shop.service = (instance, message) -> Shop.Answer.doneAfter(0.1);
    Instance instance = shop.start();
    Time.sleep(idle);
    double published = Time.now();
    shop.publish(1, 20);

    instance.close();

    assertThat(Time.now() - published).isLessThan(0.11 + TICK);
    assertThat(time.broker.messages("orders")).isEmpty();
  }
}
