package io.floatvalve.simulation.against;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PullConsumer;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.Time;
import io.floatvalve.simulation.against.DrawnWork.Call;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.QueueRules;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** One or two instances that consume a queue with dead letters. Their load is at most 75 %. */
final class DrawnConsumer extends DrawnService {
  private enum Handler {
    BLOCKING,
    NON_BLOCKING,
    BATCH,
    PULL
  }

  private enum Order {
    UNORDERED,
    KEYED,
    ORDERED
  }

  private enum Incident {
    NONE,
    LOST_CONNECTION,
    RESTART
  }

  private final Handler handler = random.nextInt(4) == 0 ? Handler.BATCH : oneOf(Handler.values());
  private final Order order =
      random.nextBoolean() ? Order.UNORDERED : oneOf(Order.KEYED, Order.KEYED, Order.ORDERED);
  private final int keys = oneOf(10, 100);
  private final int handlers = order == Order.ORDERED ? 1 : oneOf(1, 2, 4, 16, 16);
  private final int instanceCount = order == Order.UNORDERED ? oneOf(1, 1, 2) : 1;
  private final boolean backsOff = handler != Handler.PULL && random.nextBoolean();
  private final Incident incident = random.nextBoolean() ? Incident.NONE : oneOf(Incident.values());
  private final DrawnWork work = new DrawnWork(this, keys, drawSeconds(), order == Order.UNORDERED);

  /** With these delays, an outage outlasts the attempts of a message. */
  private final boolean shortDelays = random.nextBoolean();

  private final int maxOutage = backsOff ? drawMaxOutage() : 0;
  private final boolean timesOut = handler != Handler.PULL && random.nextInt(4) == 0;
  private final boolean sharesLimit =
      limit.kind() != Limit.Kind.NONE && instanceCount > 1 && random.nextInt(4) > 0;

  private final ScheduledThreadPoolExecutor timer =
      new ScheduledThreadPoolExecutor(1, new ThreadPoolExecutor.DiscardPolicy());
  private final List<Instance> instances = new ArrayList<>();
  private final List<Limit.Use> uses = new ArrayList<>();
  private RateLimit[] limits;

  DrawnConsumer(long seed) {
    super(seed, 0.5, 2.0, 10.0, 40.0);
  }

  private double drawSeconds() {
    int lanes = instanceCount * (order == Order.KEYED ? Math.min(handlers, keys / 3) : handlers);
    int messagesPerCall = handler == Handler.BATCH ? 4 : 1;
    return Math.min(20, oneOf(0.05, 0.4, 0.75) * lanes * messagesPerCall / rate);
  }

  /** Returns seconds, or 0 for the default, which an ordered consumer does not have. */
  private int drawMaxOutage() {
    return order == Order.UNORDERED && random.nextInt(4) > 0 ? 0 : oneOf(30, 900);
  }

  @Override
  void play() throws InterruptedException {
    boolean unordered = order == Order.UNORDERED;
    broker.rules(
        new QueueRules(QueueRules.DEFAULT_TIMEOUT, QueueRules.NO_LIMIT, !unordered, unordered));
    for (int i = 0; i < instanceCount; i++) {
      startInstance();
    }
    started = true;
    Thread beside = Time.inBackground(this::causeIncidentOrWatch);
    for (int i = 0; i < MESSAGES; i++) {
      sleepUntil(timeOf(i));
      broker.store("q", message(i).key(work.keyOf(i)).build());
    }
    beside.join();
    Time.within(PATIENCE, () -> work.open().size() == work.openAmong(broker.messages("dead")));
    recordFigures();
    instances.forEach(each -> each.close(Duration.ZERO));
    Time.within(PATIENCE, () -> work.running == 0);
    timer.shutdownNow();
  }

  private void causeIncidentOrWatch() {
    if (incident == Incident.NONE && work.trouble == DrawnWork.Trouble.NONE) {
      watchHealth(instances);
    }
    sleepUntil(steadyTime(MESSAGES / 2));
    if (incident == Incident.LOST_CONNECTION) {
      instances.get(0).network.cut(3);
    } else if (incident == Incident.RESTART) {
      instances.get(0).close(Duration.ofSeconds(30));
      Time.sleep(2);
      startInstance();
    }
  }

  private void recordFigures() {
    long dead = work.openAmong(broker.messages("dead"));
    long stuck = work.openAmong(broker.messages("q"));
    record(Figure.LOST, (double) Math.max(0, work.open().size() - dead - stuck));
    record(Figure.OVERTAKEN, order == Order.UNORDERED ? 0 : work.overtaken(order == Order.KEYED));
    record(Figure.DEAD, (double) dead);
    record(Figure.STUCK, (double) stuck);
    record(Figure.DUPLICATES, work.duplicates);
    record(Figure.CALLS, work.calls);
    recordPercentiles(Figure.WAIT_P50, Figure.WAIT_P95, Arrays.stream(work.waits()));
    uses.forEach(this::recordUse);
  }

  // --- the application ---

  private void startInstance() {
    if (uses.isEmpty() || !sharesLimit) {
      limits = limit.create();
      uses.add(new Limit.Use(limit));
    }
    Instance instance = broker.connect();
    instance.network.setRoundTrip(roundTrip);
    instances.add(instance);
    Limit.Use use = uses.get(uses.size() - 1);
    ConsumerBuilder<byte[]> builder = configure(instance.consumer("q").rateLimit(limits));
    switch (handler) {
      case BLOCKING -> builder.start(each -> call(List.of(each), use));
      case NON_BLOCKING -> builder.startNonBlocking(each -> callLater(each, use));
      case BATCH -> builder.startBatch(20, Duration.ofMillis(200), all -> call(all, use));
      case PULL -> {
        PullConsumer<byte[]> source = builder.pull();
        for (int i = 0; i < handlers; i++) {
          Time.inBackground(() -> pollUntilClosed(source, use));
        }
      }
    }
  }

  private ConsumerBuilder<byte[]> configure(ConsumerBuilder<byte[]> builder) {
    if (order == Order.ORDERED) {
      builder.ordered();
    } else if (handler != Handler.PULL) {
      builder.concurrency(handlers);
    }
    if (order == Order.KEYED) {
      builder.orderedBy(Message::key);
    }
    if (backsOff) {
      builder.backOffOn(RejectedExecutionException.class, TimeoutException.class);
    }
    if (maxOutage > 0) {
      builder.maxOutage(Duration.ofSeconds(maxOutage));
    }
    if (shortDelays) {
      builder.retryDelays(Time.seconds(1), Time.seconds(2), Time.seconds(4), Time.seconds(8));
    }
    if (timesOut) {
      builder.handlerTimeout(Time.seconds(timeout()));
    }
    return builder.deadLetter("dead");
  }

  private Call start(List<? extends Delivery<?>> deliveries, Limit.Use use) {
    use.add(Time.now(), deliveries.stream().<Message>map(Delivery::message).toList());
    Call call = work.start(deliveries);
    return timesOut && call.fails() ? new Call(timeout() + 0.5, true, List.of()) : call;
  }

  /** Only the calls that fail take longer, and they ignore the interrupt. */
  private double timeout() {
    return work.longestGoodCall() + 0.5;
  }

  private void call(List<? extends Delivery<?>> deliveries, Limit.Use use) {
    Call call = start(deliveries, use);
    Time.sleep(call.seconds());
    end(call);
  }

  private CompletableFuture<Void> callLater(Delivery<?> delivery, Limit.Use use) {
    Call call = start(List.of(delivery), use);
    long nanos = Time.seconds(call.seconds()).toNanos();
    return CompletableFuture.runAsync(
        () -> end(call),
        task -> {
          var unused = timer.schedule(task, nanos, TimeUnit.NANOSECONDS);
        });
  }

  private void end(Call call) {
    work.end(call);
    if (call.fails()) {
      throw new RejectedExecutionException();
    }
  }

  private void pollUntilClosed(PullConsumer<?> source, Limit.Use use) {
    try {
      while (true) {
        Delivery<?> delivery = source.poll(Duration.ofMinutes(10));
        if (delivery != null) {
          handlePulled(delivery, use);
        }
      }
    } catch (InterruptedException | MessagingException e) {
      // The consumer is closed. If that is too early, its messages count as stuck.
    }
  }

  private void handlePulled(Delivery<?> delivery, Limit.Use use) {
    try {
      call(List.of(delivery), use);
      delivery.ack();
    } catch (RejectedExecutionException e) {
      delivery.retry();
    }
  }

  private String describeSettings() {
    return (backsOff ? ", backOffOn" : "")
        + (maxOutage > 0 ? ", maxOutage " + maxOutage + " s" : "")
        + (shortDelays ? ", short delays" : "")
        + (timesOut ? ", handlerTimeout" : "");
  }

  @Override
  public String toString() {
    return "%s, %d x %d %s%s, %s%s, %s%s"
        .formatted(
            order == Order.KEYED ? keys + " keys" : words(order),
            instanceCount,
            handlers,
            words(handler),
            describeSettings(),
            describeTraffic(),
            sharesLimit ? " (shared)" : "",
            work,
            incident == Incident.NONE ? "" : ", " + words(incident));
  }
}
