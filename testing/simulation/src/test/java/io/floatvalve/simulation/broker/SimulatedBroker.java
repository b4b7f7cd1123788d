package io.floatvalve.simulation.broker;

import io.floatvalve.Message;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.time.World;
import io.floatvalve.test.MemoryQueues;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Queues in memory behind a network and a disk that can be slow. All times are simulated seconds.
 * The monitor of this object guards the state of the whole package.
 *
 * <p>Each behaviour that it imitates has a test on a real broker:
 *
 * <ul>
 *   <li>A round trip, and slow confirms: {@code MissingConfirmContract.lateConfirms_…}
 *   <li>A slow link: {@code LongJobContract.listThatTakesLonger…}
 *   <li>A stall, in which nothing is lost: {@code PublisherRecoveryContract.stalledNetwork_…}
 *   <li>A lost connection, after which Pulsar's client sends its messages again: {@code
 *       PublisherRecoveryContract.publisher_reconnects…}
 *   <li>A lost connection, after which messages are delivered again in their order: {@code
 *       ConsumerRecoveryContract.connectionLoss_…}
 *   <li>The consumer timeout, which counts a delivery: {@code
 *       ConsumerTimeoutTest.consumer_pausesBeforeTheDeliveryLimit}, and {@code
 *       hangingMessageWithoutAnId_…}, which {@code HungCallTest} repeats here
 *   <li>A full queue, which nacks: {@code PublisherIncidentsTest.nackedMessage_…}
 *   <li>A frozen partition, while the others keep confirming: {@code TwoBrokersTest.frozenBroker_…}
 *   <li>A quota, which confirms a burst at once and then pauses the connection: {@code
 *       QuotaTest.burstOfAPlainClient_…} in {@code sdk-pulsar}
 *   <li>Several consumers, each up to its prefetch: {@code PrefetchContract.prefetch_isLimited_…}
 * </ul>
 */
public final class SimulatedBroker implements AutoCloseable {
  /** Whose client the publishers imitate. Consumers always behave as on RabbitMQ. */
  public enum Style {
    /** Messages are sent and confirmed in groups. A cut ends the channel. */
    RABBITMQ,
    /** Messages are confirmed one by one. After a cut, the client sends them again. */
    PULSAR
  }

  /** Runs what the broker does, and calls the listeners as the clients' threads do. */
  private final ScheduledThreadPoolExecutor thread =
      new ScheduledThreadPoolExecutor(1, new ThreadPoolExecutor.DiscardPolicy());

  final MemoryQueues queues = new MemoryQueues(thread);
  private final List<Instance> instances = new ArrayList<>();
  private final Map<String, Quota> quotas = new HashMap<>();
  private final Map<Integer, Double> frozenUntil = new HashMap<>();
  private double messagesPerSecond = 30_000;
  private long heap = 2L << 30;
  private double confirmDelay;
  private double busyUntil;
  Style style = Style.RABBITMQ;
  int partitions = 1;
  boolean full;
  QueueRules rules = QueueRules.USUAL;
  private int consumerTimeouts;
  private int mostDeliveriesAtATimeout;

  /** The subscribed consumers. If there is a single active consumer, it is the first one. */
  final List<ConsumerLink> subscribed = new ArrayList<>();

  public SimulatedBroker style(Style style) {
    this.style = style;
    return this;
  }

  /** Must be called before the first consumer starts. */
  public SimulatedBroker rules(QueueRules rules) {
    this.rules = rules;
    return this;
  }

  /** Sets how many partitions each destination has. They confirm independently of each other. */
  public SimulatedBroker partitions(int partitions) {
    this.partitions = partitions;
    return this;
  }

  /** Sets the heap that the publishers of later instances share. */
  public SimulatedBroker heapOfInstances(int megabytes) {
    heap = (long) megabytes << 20;
    return this;
  }

  /** Starts an instance of the application, with a network of its own. */
  public Instance connect() {
    return connect(MessagingSettings.DEFAULTS);
  }

  public synchronized Instance connect(MessagingSettings settings) {
    Instance instance = new Instance(new Network(this), settings, heap, new AtomicLong());
    instances.add(instance);
    return instance;
  }

  /** Stores a message without a publisher. */
  public void store(String queue, Message message) {
    queues.store(queue, message);
  }

  /** Returns the messages of a queue that are not acknowledged, also its retries. */
  public List<Message> messages(String queue) {
    return queues.messages(queue);
  }

  /** Returns the highest delivery count of a message that a consumer timeout has requeued. */
  public synchronized int mostDeliveriesAtATimeout() {
    return mostDeliveriesAtATimeout;
  }

  public synchronized int consumerTimeouts() {
    return consumerTimeouts;
  }

  void countTimeout(int mostDeliveries) {
    consumerTimeouts++;
    mostDeliveriesAtATimeout = Math.max(mostDeliveriesAtATimeout, mostDeliveries);
  }

  /** Delays the confirms of the messages that arrive from now on, as a slow disk does. */
  public synchronized void delayConfirms(double seconds) {
    confirmDelay = seconds;
  }

  /** Sets how fast the broker stores. Unlike a quota, this lets no burst pass. */
  public synchronized void setSpeed(double messagesPerSecond) {
    this.messagesPerSecond = messagesPerSecond;
  }

  /** Lets a partition confirm nothing for a time. */
  public synchronized void freeze(int partition, double seconds) {
    frozenUntil.put(partition, World.seconds() + seconds);
  }

  /** Sets whether the queues are full, so that the broker nacks all messages of publishers. */
  public synchronized void setFull(boolean full) {
    this.full = full;
  }

  /** Limits how many messages all publishers together can send to a queue in a second. */
  public synchronized void setQuota(String queue, double messagesPerSecond) {
    quotas.put(queue, new Quota(messagesPerSecond));
  }

  /** Returns until when the broker reads no more from a connection that has sent a message. */
  double chargeQuota(String queue) {
    Quota quota = quotas.get(queue);
    return quota == null ? 0 : quota.charge(World.seconds());
  }

  /** Returns when a message that arrives now is confirmed. */
  double confirmTime(int partition) {
    busyUntil = Math.max(busyUntil, World.seconds()) + 1 / messagesPerSecond;
    return Math.max(busyUntil + confirmDelay, frozenUntil.getOrDefault(partition, 0.0));
  }

  void runAt(double time, Runnable task) {
    long nanos = (long) Math.ceil((time - World.seconds()) * 1e9);
    var unused = thread.schedule(() -> runOrFail(task), nanos, TimeUnit.NANOSECONDS);
  }

  /** The executor would hide an exception. */
  private static void runOrFail(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException | Error e) {
      Thread.currentThread()
          .getUncaughtExceptionHandler()
          .uncaughtException(Thread.currentThread(), e);
    }
  }

  @Override
  public void close() {
    instances.forEach(each -> each.close(Duration.ZERO));
    queues.close();
    thread.shutdownNow();
  }

  /** A token bucket that holds one second, and can go into debt. */
  private static final class Quota {
    private final double perSecond;
    private double paidUntil = -1;

    Quota(double perSecond) {
      this.perSecond = perSecond;
    }

    double charge(double now) {
      paidUntil = Math.max(paidUntil, now - 1) + 1 / perSecond;
      return paidUntil;
    }
  }
}
