package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.testkit.FaultProxy;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** The network between one service and its broker, with the distance and the trouble of a row. */
final class Network implements Closeable {
  private static final Duration CONFIRM_DELAY = Duration.ofMillis(2_500);

  /** Confirms become late just before the burst that follows a quiet time. */
  private static final int LATE_FROM_MILLIS = 4_600;

  private final Row row;
  private final Broker broker;
  private final Broker.Detour detour;
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final List<Future<?>> changes = new ArrayList<>();
  private final AtomicInteger mostConnections = new AtomicInteger();

  Network(Row row, Broker broker) throws IOException {
    this.row = row;
    this.broker = broker;
    detour = broker.openDetour().withRoundTrip(Duration.ofMillis(row.roundTripMillis));
    detour.proxy().rate(FaultProxy.Direction.TO_BROKER, row.linkBytesPerSecond);
  }

  Address address() {
    return detour.address();
  }

  /** Called when the service has started its work. */
  void start() {
    FaultProxy proxy = detour.proxy();
    var unused =
        timer.scheduleAtFixedRate(
            () -> mostConnections.accumulateAndGet(proxy.connections(), Math::max),
            0,
            50,
            TimeUnit.MILLISECONDS);
    if (row.has(Row.Trouble.LATE_CONFIRMS)) {
      at(LATE_FROM_MILLIS, () -> proxy.delay(FaultProxy.Direction.FROM_BROKER, CONFIRM_DELAY));
    } else if (row.has(Row.Trouble.BROKER_OUTAGE)) {
      at(Row.OUTAGE_START_MILLIS, () -> proxy.refuse().cut(FaultProxy.Cut.RESET));
      at(Row.OUTAGE_END_MILLIS, proxy::accept);
    } else if (row.has(Row.Trouble.STALL)) {
      at(row.stallFromMillis, proxy::stall);
      at(row.stallFromMillis + row.stallMillis, proxy::unstall);
    } else if (row.has(Row.Trouble.ALARM)) {
      at(Row.OUTAGE_START_MILLIS, Executors.callable(() -> broker.setMemoryAlarm(true)));
      at(Row.OUTAGE_END_MILLIS - 500, () -> proxy.cut(FaultProxy.Cut.RESET));
      at(Row.OUTAGE_END_MILLIS, Executors.callable(() -> broker.setMemoryAlarm(false)));
    }
  }

  private void at(int millis, Callable<?> change) {
    changes.add(timer.schedule(change, millis, TimeUnit.MILLISECONDS));
  }

  /** Throws if the trouble could not be caused. */
  void awaitTrouble() throws InterruptedException, ExecutionException {
    for (Future<?> each : changes) {
      each.get();
    }
  }

  long mostConnections() {
    return mostConnections.get();
  }

  @Override
  public void close() {
    timer.shutdownNow();
    detour.close().run();
  }
}
