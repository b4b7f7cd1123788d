package io.floatvalve.benchmarks.start;

import io.floatvalve.benchmarks.CpuTime;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import io.floatvalve.testkit.FaultProxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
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

  private Library connect(Address address) throws Exception {
    Usage usage = new Usage().throughExchanges().deadLettersForListeners(true);
    if (floatvalve) {
      return new FloatvalveLibrary(address.connect(), usage);
    }
    return address.isPulsar()
        ? Library.plain(address, usage)
        : DeclaringAmqpClient.connect(address.url());
  }

  /** Returns the time of one start in round trips, once the connections are open. */
  List<Double> start(boolean withPublisher) throws Exception {
    Broker.Detour detour = broker.openDetour();
    try (Library service = connect(detour.address())) {
      service.listen(name, number -> {});
      service.openSender(name);
      detour.withRoundTrip(ROUND_TRIP);
      long begin = System.nanoTime();
      for (int i = 0; i < CONSUMERS; i++) {
        service.listen(name + i, number -> {});
        if (withPublisher) {
          service.openSender(name + i);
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
    int fresh = ThreadLocalRandom.current().nextInt(); // Earlier rounds may have left messages.
    Map<String, Library.Sender> missing = new ConcurrentHashMap<>();
    try (Library service = connect(detour.address())) {
      for (int i = 0; i < CONSUMERS; i++) {
        String queue = name + i;
        service.listen(
            queue,
            received -> {
              if (received == fresh) {
                missing.remove(queue);
              }
            });
        missing.put(queue, service.openSender(queue));
      }
      Thread.sleep(500);
      detour.withRoundTrip(ROUND_TRIP).proxy().cut(FaultProxy.Cut.RESET);
      long begin = System.nanoTime();
      while (!missing.isEmpty()) {
        if (millisSince(begin) > 1e3 * LIMIT_SECONDS) {
          throw new TimeoutException("no message has arrived in " + missing.keySet());
        }
        Thread.sleep(50);
        missing.values().forEach(each -> send(each, fresh));
      }
      detour.withRoundTrip(Duration.ZERO);
      return List.of(millisSince(begin) / 1e3);
    } finally {
      detour.close().run();
    }
  }

  /** Does not wait for the confirm. */
  private static void send(Library.Sender sender, int number) {
    var unused = sender.sendAsync(number);
  }

  /** Returns the seconds to connect, publish one message and close. */
  List<Double> shortJob() throws Exception {
    long begin = System.nanoTime();
    try (Library service = connect(broker.address())) {
      send(service.openSender(name), micros(begin));
    }
    return List.of(millisSince(begin) / 1e3);
  }

  /** Returns the CPU time in percent of a core, and the median milliseconds until the handler. */
  List<Double> traffic(int perSecond) throws Exception {
    Recorder latencies = new Recorder(2);
    Semaphore handled = new Semaphore(0);
    try (Library service = connect(broker.address())) {
      service.listen(
          name,
          due -> {
            latencies.recordValue(Integer.toUnsignedLong(micros(System.nanoTime()) - due));
            handled.release();
          });
      Library.Sender sender = service.openSender(name);
      sendPaced(sender, perSecond, perSecond, handled);
      latencies.reset();
      CpuTime before = CpuTime.now();
      sendPaced(sender, perSecond, TRAFFIC_SECONDS * perSecond, handled);
      return List.of(
          (double) CpuTime.now().threadNanosSince(before) / (TRAFFIC_SECONDS * 1e7),
          (double) latencies.getIntervalHistogram().getValueAtPercentile(50) / 1e3);
    }
  }

  private static void sendPaced(Library.Sender sender, int perSecond, int count, Semaphore handled)
      throws Exception {
    long begin = System.nanoTime();
    for (int i = 0; i < count; i++) {
      long due = begin + i * 1_000_000_000L / perSecond;
      while (due - System.nanoTime() > 0) {
        LockSupport.parkNanos(due - System.nanoTime());
      }
      send(sender, micros(due));
    }
    if (!handled.tryAcquire(count, LIMIT_SECONDS, TimeUnit.SECONDS)) {
      throw new TimeoutException("some messages were not handled");
    }
  }

  /** Returns a time as the number of a message. It overflows, which leaves differences right. */
  private static int micros(long nanos) {
    return (int) TimeUnit.NANOSECONDS.toMicros(nanos);
  }

  private static double millisSince(long nanos) {
    return (double) (System.nanoTime() - nanos) / 1e6;
  }
}
