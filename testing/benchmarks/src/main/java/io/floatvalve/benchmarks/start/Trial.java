package io.floatvalve.benchmarks.start;

import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.benchmarks.CpuTime;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Recorder;

/** One measurement of one library. Later rounds use the same names, so their queues exist. */
record Trial(Broker broker, boolean floatvalve, String name) {
  private static final Duration ROUND_TRIP = Duration.ofMillis(150);
  private static final int CONSUMERS = 5;
  private static final int TRAFFIC_SECONDS = 4;
  private static final int LIMIT_SECONDS = 60;

  private Service connect(Address address) throws Exception {
    return floatvalve
        ? new Service.OfFloatvalve(address.connect())
        : Service.withPlainClient(address);
  }

  /** Returns the time of one start in round trips, once the connections are open. */
  List<Double> start(boolean withPublisher) throws Exception {
    Broker.Detour detour = broker.openDetour();
    try (Service service = connect(detour.address())) {
      service.consume(name, payload -> {});
      service.publisher(name);
      detour.withRoundTrip(ROUND_TRIP);
      long begin = System.nanoTime();
      for (int i = 0; i < CONSUMERS; i++) {
        service.consume(name + i, payload -> {});
        if (withPublisher) {
          service.publisher(name + i);
        }
      }
      double millis = millisSince(begin);
      detour.withRoundTrip(Duration.ZERO);
      return List.of(millis / CONSUMERS / (double) ROUND_TRIP.toMillis());
    } finally {
      detour.close().run();
    }
  }

  /** Returns the seconds from a cut until each consumer has a new message from its publisher. */
  List<Double> reconnect() throws Exception {
    Broker.Detour detour = broker.openDetour();
    byte[] payload = stamped(System.nanoTime());
    Map<String, Service.Sender> missing = new ConcurrentHashMap<>();
    try (Service service = connect(detour.address())) {
      for (int i = 0; i < CONSUMERS; i++) {
        String queue = name + i;
        service.consume(
            queue,
            received -> {
              if (Arrays.equals(received, payload)) {
                missing.remove(queue);
              }
            });
        missing.put(queue, service.publisher(queue));
      }
      Thread.sleep(500);
      detour.withRoundTrip(ROUND_TRIP).proxy().cut(FaultProxy.Cut.RESET);
      long begin = System.nanoTime();
      while (!missing.isEmpty()) {
        if (millisSince(begin) > 1e3 * LIMIT_SECONDS) {
          throw new TimeoutException("no message has arrived in " + missing.keySet());
        }
        Thread.sleep(50);
        missing.values().forEach(each -> trySend(each, payload));
      }
      detour.withRoundTrip(Duration.ZERO);
      return List.of(millisSince(begin) / 1e3);
    } finally {
      detour.close().run();
    }
  }

  private static void trySend(Service.Sender sender, byte[] payload) {
    try {
      sender.send(payload);
    } catch (IOException | ShutdownSignalException e) {
      // The plain client throws until it has reconnected.
    }
  }

  /** Returns the seconds to connect, publish one message and close. */
  List<Double> shortJob() throws Exception {
    long begin = System.nanoTime();
    try (Service service = connect(broker.address())) {
      service.publisher(name).send(stamped(begin));
    }
    return List.of(millisSince(begin) / 1e3);
  }

  /** Returns the CPU time in percent of a core, and the median milliseconds until the handler. */
  List<Double> traffic(int perSecond) throws Exception {
    Recorder latencies = new Recorder(2);
    Semaphore handled = new Semaphore(0);
    try (Service service = connect(broker.address())) {
      service.consume(
          name,
          payload -> {
            latencies.recordValue(System.nanoTime() - ByteBuffer.wrap(payload).getLong());
            handled.release();
          });
      Service.Sender sender = service.publisher(name);
      sendPaced(sender, perSecond, perSecond, handled);
      latencies.reset();
      CpuTime before = CpuTime.now();
      sendPaced(sender, perSecond, TRAFFIC_SECONDS * perSecond, handled);
      return List.of(
          (double) CpuTime.now().threadNanosSince(before) / (TRAFFIC_SECONDS * 1e7),
          (double) latencies.getIntervalHistogram().getValueAtPercentile(50) / 1e6);
    }
  }

  private static void sendPaced(Service.Sender sender, int perSecond, int count, Semaphore handled)
      throws Exception {
    long begin = System.nanoTime();
    for (int i = 0; i < count; i++) {
      long due = begin + i * 1_000_000_000L / perSecond;
      while (due - System.nanoTime() > 0) {
        LockSupport.parkNanos(due - System.nanoTime());
      }
      sender.send(stamped(due));
    }
    if (!handled.tryAcquire(count, LIMIT_SECONDS, TimeUnit.SECONDS)) {
      throw new TimeoutException("some messages were not handled");
    }
  }

  private static byte[] stamped(long nanos) {
    return ByteBuffer.allocate(100).putLong(nanos).array();
  }

  private static double millisSince(long nanos) {
    return (double) (System.nanoTime() - nanos) / 1e6;
  }
}
