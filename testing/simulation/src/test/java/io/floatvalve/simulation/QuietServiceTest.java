package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.util.Ticker;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A service with few messages does little in between, and still keeps its deadlines. */
final class QuietServiceTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  @Test
  void taskWithoutWork_ticksFourTimesASecondForThreeSeconds() {
    var thread = Executors.newSingleThreadScheduledExecutor();
    var ticker =
        new Ticker(thread, Time.seconds(0.02), Time.seconds(0.25), Time.seconds(60), bug -> {});
    List<Long> ticks = new ArrayList<>();
    ticker.entry(now -> true).start();
    ticker
        .entry(
            now -> {
              ticks.add(now);
              return false;
            })
        .start();
    Time.sleep(30);
    thread.shutdownNow();

    assertThat(ticks).hasSizeBetween(12, 14);
  }

  @ParameterizedTest
  @ValueSource(doubles = {1.0, 1.1, 1.2})
  void callWithoutAConnection_timesOutPunctually(double timeout) {
    var instance = time.broker.connect();
    List<Double> calls = new ArrayList<>();
    instance
        .consumer("orders")
        .handlerTimeout(Time.seconds(timeout))
        .start(
            delivery -> {
              double began = Time.now();
              delivery.ack();
              instance.network.cut(60);
              try {
                Thread.sleep(60_000);
              } finally {
                calls.add(Time.now() - began);
              }
            });
    new Shop(time.broker).publish(1);
    Time.sleep(10);

    assertThat(calls.get(0)).isBetween(timeout - 0.01, timeout + 0.06);
  }

  @Test
  void eventsThatAreSecondsApart_shareAThread() {
    Set<Thread> threads = new HashSet<>();
    var instance =
        time.broker.connect(
            MessagingSettings.DEFAULTS.plusListener(event -> threads.add(Thread.currentThread())));
    instance.consumer("orders").start(delivery -> {});
    for (int i = 0; i < 5; i++) {
      instance.network.cut(1);
      Time.sleep(5);
    }

    assertThat(threads).hasSize(1);
  }
}
