package io.floatvalve.benchmarks.incidents;

import io.floatvalve.Codec;
import io.floatvalve.LatencyLog;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Publishes to the instances of {@link Billing} at random times, and causes the incident of its
 * scenario.
 */
final class Run implements AutoCloseable {
  private static final long LIMIT_MICROS = 600_000_000;

  private final Scenario scenario;
  private final Broker broker;
  private final Path folder;
  private final Broker.Queue queue;
  private final Broker.Detour ofPublisher;
  private final Broker.Detour ofConsumer;
  private final Messaging messaging;
  private final Publisher<byte[]> publisher;
  private final Shape shape;
  private final List<BillingProcess> instances = new ArrayList<>();
  private final Map<String, Long> handledMicros = new ConcurrentHashMap<>();
  private final Map<String, Long> confirmMicros = new ConcurrentHashMap<>();
  private long startMicros;

  Run(Scenario scenario, Shape shape, Broker broker, Path folder) throws Exception {
    this.scenario = scenario;
    this.shape = shape;
    this.broker = broker;
    this.folder = folder;
    String name = scenario.name();
    queue = broker.createQueue(name, QueueSettings.DEFAULT);
    ofPublisher = broker.openDetour();
    ofConsumer = broker.openDetour();
    setRoundTrip(scenario == Scenario.DISTANT_BROKER ? 100 : 0);
    messaging = ofPublisher.address().connect();
    if (scenario == Scenario.MISSING_BINDING && messaging instanceof RabbitMessaging rabbit) {
      rabbit.bind(name, "amq.direct", name);
      publisher = rabbit.exchangePublisher("amq.direct", name, Codec.bytes()).name("orders").open();
    } else {
      publisher = messaging.publisher(name).name("orders").open();
    }
    Address address = ofConsumer.address();
    for (int i = 0; i < shape.instances; i++) {
      instances.add(
          new BillingProcess(
              handledMicros,
              name,
              name,
              folder.toString(),
              address.url(),
              Objects.toString(address.listener(), ""),
              shape.name(),
              Integer.toString(i)));
    }
  }

  /** Writes the logs, and a file with the cause and the application's own measurements. */
  void record() throws Exception {
    messaging.logLatencies(folder.resolve("10s"));
    try (LatencyLog fine = LatencyLog.open(folder.resolve("1s"), Duration.ofSeconds(1))) {
      fine.add("orders", publisher::latency);
      startMicros = Order.nowMicros();
      FutureTask<Boolean> incident =
          new FutureTask<>(
              () -> {
                sleepUntil(shape.fromMillis);
                setIncident(true);
                sleepUntil(shape.toMillis);
                setIncident(false);
                return true;
              });
      new Thread(incident).start();
      publish();
      incident.get();
      awaitHandled();
    }
    Files.writeString(
        folder.resolve("truth.properties"),
        "cause=%s\nfrom=%s\nto=%s\n"
                .formatted(scenario.cause, secondOf(shape.fromMillis), secondOf(shape.toMillis))
            + (scenario.affectsOneInstance() && shape == Shape.FLEET
                ? "instance=" + instances.get(0).pid() + "\n"
                : "")
            + (scenario.needsFindings() ? "needsFindings=true\n" : "")
            + (scenario.hasForeignProducer() ? "foreignProducer=true\n" : "")
            + percentiles("orders.publish", confirmMicros.values())
            + percentiles("billing.end_to_end", handledMicros.values()));
  }

  private void publish() throws Exception {
    double millis = 0;
    for (int number = 0; millis < shape.endMillis; number++) {
      sleepUntil(millis);
      publish(new Order(number, startMicros, Order.nowMicros()), shape.isIncident(millis));
      millis +=
          1e3 * ThreadLocalRandom.current().nextExponential() / scenario.perSecond(shape, millis);
    }
    queue.awaitConfirms();
    publisher.flush(Duration.ofMinutes(1));
  }

  private void publish(Order order, boolean incident) throws IOException {
    String number = Integer.toString(order.number());
    if (scenario.hasForeignProducer()) {
      queue.publish(null, order.payload());
      confirmMicros.put(number, order.ageMicros());
      return;
    }
    var unused =
        publisher
            .publishAsync(
                order.payload(),
                message -> {
                  if (scenario.hasKeys()) {
                    message.key(scenario.key(incident, ThreadLocalRandom.current()));
                  }
                })
            .thenAccept(
                outcome -> {
                  if (outcome instanceof PublishOutcome.Confirmed) {
                    confirmMicros.put(number, order.ageMicros());
                  }
                });
  }

  private void setIncident(boolean on) throws Exception {
    switch (scenario) {
      case SLOW_NETWORK -> setRoundTrip(on ? 600 : 0);
      case LATE_CONFIRMS ->
          ofPublisher
              .proxy()
              .delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(on ? 2_500 : 0));
      case MISSING_BINDING -> {
        if (on) {
          ((RabbitMessaging) messaging).unbind(scenario.name(), "amq.direct", scenario.name());
        } else {
          ((RabbitMessaging) messaging).bind(scenario.name(), "amq.direct", scenario.name());
        }
      }
      case QUOTA -> queue.limitPublishRate(on ? 10 : 100_000);
      case PAUSED_JVM -> instances.get(0).signal(on ? "STOP" : "CONT");
      case BROKER_RESTART -> {
        if (on) {
          broker.restart(Duration.ofSeconds(3));
        }
      }
      case SERVICE_RESTART -> setStopped(instances, on);
      case INSTANCES_GONE -> setStopped(instances.subList(1, instances.size()), on);
      case ROLLING_RESTART -> {
        if (on) {
          for (BillingProcess each : instances) {
            each.stop();
            each.start();
            Thread.sleep(10_000);
          }
        }
      }
      case CUT_OFF -> {
        if (on) {
          ofConsumer.proxy().refuse().cut(FaultProxy.Cut.RESET);
        } else {
          ofConsumer.proxy().accept();
        }
      }
      default -> {} // The handler and the rate follow the clock.
    }
  }

  private static void setStopped(List<BillingProcess> processes, boolean stopped)
      throws IOException, InterruptedException {
    for (BillingProcess each : processes) {
      if (stopped) {
        each.stop();
      } else {
        each.start();
      }
    }
  }

  private void setRoundTrip(int millis) {
    ofPublisher.withRoundTrip(Duration.ofMillis(millis));
    ofConsumer.withRoundTrip(Duration.ofMillis(millis));
  }

  private void awaitHandled() throws InterruptedException {
    while (!handledMicros.keySet().containsAll(confirmMicros.keySet())) {
      if (Order.nowMicros() - startMicros > LIMIT_MICROS) {
        throw new IllegalStateException(folder + ": some messages were not handled");
      }
      Thread.sleep(500);
    }
  }

  private void sleepUntil(double millis) throws InterruptedException {
    TimeUnit.MICROSECONDS.sleep(startMicros + (long) (1e3 * millis) - Order.nowMicros());
  }

  private long secondOf(int millis) {
    return (startMicros / 1000 + millis) / 1000;
  }

  private static String percentiles(String tag, Collection<Long> micros) {
    List<Double> millis = micros.stream().map(each -> each / 1e3).sorted().toList();
    double p99 = millis.get((int) Math.ceil(0.99 * millis.size()) - 1);
    return "%s.p99=%s\n%s.max=%s\n".formatted(tag, p99, tag, millis.get(millis.size() - 1));
  }

  @Override
  public void close() throws IOException {
    try (messaging) {
      for (BillingProcess each : instances) {
        each.stop();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      instances.forEach(BillingProcess::close);
      ofPublisher.close().run();
      ofConsumer.close().run();
    }
  }
}
