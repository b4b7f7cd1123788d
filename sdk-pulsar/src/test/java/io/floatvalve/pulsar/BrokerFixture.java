package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveListener;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.pulsar.internal.client.ClientSettings;
import io.floatvalve.pulsar.internal.partition.SubscriptionSettings;
import io.floatvalve.pulsar.internal.partition.TopicHistory;
import io.floatvalve.testkit.FailureReport;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.ClientBuilder;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;

/**
 * Opens consumers whose connections go through a proxy, which records the network traffic. Also
 * publishes messages for them with Pulsar's client.
 */
public final class BrokerFixture implements AutoCloseable {
  public static final Duration TIMEOUT = Duration.ofSeconds(60);

  static final Duration CLOSE_TIMEOUT = Duration.ofMillis(100);

  /**
   * By default, a declaration, {@code open} and {@code start} return after 5 seconds, and continue
   * in the background. A new JVM or broker on a busy machine can need longer for its first request.
   */
  private static final Timeouts TIMEOUTS =
      Timeouts.DEFAULTS.withOpen(Duration.ofSeconds(30)).withStartup(TIMEOUT);

  private static final AtomicLong NAMES = new AtomicLong(System.currentTimeMillis());

  final PulsarTap tap = new PulsarTap();
  final FaultProxy proxy;
  final PulsarBroker broker;
  final RecordingListener listener = new RecordingListener();
  // These clients are never closed, because closing a client takes seconds.
  private static final Map<String, PulsarClient> CLIENTS = new HashMap<>();
  private final PulsarClient pulsarClient;
  private final List<ReceiveLink> links = new ArrayList<>();

  BrokerFixture(PulsarNode node) throws Exception {
    this(node, true);
  }

  BrokerFixture(PulsarNode node, boolean resizable) throws Exception {
    proxy = node.openProxy().tap(tap);
    ClientSettings settings = through(proxy);
    broker = resizable ? new PulsarBroker(settings) : new PulsarBroker(settings, false);
    pulsarClient = pulsarClient(node);
  }

  public static synchronized PulsarClient pulsarClient(PulsarNode node) throws IOException {
    String url = node.serviceUrl(); // some tests use a separate node
    PulsarClient existing = CLIENTS.get(url);
    if (existing == null) {
      existing = PulsarClient.builder().serviceUrl(url).build();
      CLIENTS.put(url, existing);
    }
    return existing;
  }

  static String namespaceWithoutTopicCreation(PulsarNode node) {
    String name = "public/strict-" + NAMES.incrementAndGet();
    node.rest().createNamespace(name);
    node.rest()
        .send(
            "POST",
            "namespaces/" + name + "/autoTopicCreation",
            "{\"allowAutoTopicCreation\":false}");
    return "persistent://" + name;
  }

  /** Returns a new {@code tenant/namespace} whose topics are created with or without partitions. */
  static String namespaceThatCreates(PulsarNode node, boolean partitioned) {
    String name = "public/" + topic("creating");
    node.rest().createNamespace(name);
    if (partitioned) {
      node.rest()
          .send(
              "POST",
              "namespaces/" + name + "/autoTopicCreation",
              "{\"allowAutoTopicCreation\":true,\"topicType\":\"partitioned\",\"defaultNumPartitions\":2}");
    }
    return name;
  }

  /** Also lists partitioned topics that have none of their partitions yet. */
  static String topicsOf(PulsarNode node, String namespace) {
    return node.rest().send("GET", "persistent/" + namespace, "")
        + node.rest().send("GET", "persistent/" + namespace + "/partitioned", "");
  }

  public static ClientSettings at(String serviceUrl) {
    return new ClientSettings(serviceUrl, null, settings -> {});
  }

  static ClientSettings through(FaultProxy proxy) {
    return through(proxy, settings -> {});
  }

  static ClientSettings through(FaultProxy proxy, Consumer<ClientBuilder> settings) {
    return new ClientSettings(
        "pulsar://" + proxy.host() + ":" + proxy.port(),
        null,
        settings.andThen(client -> client.listenerName(PulsarNode.listenerName(proxy.port()))));
  }

  /** Returns a builder that differs from the default only in how long a start waits. */
  static PulsarMessaging.Builder patientBuilder() {
    return new MessagingBuilder().timeouts(Timeouts.DEFAULTS.withStartup(TIMEOUT));
  }

  /** Returns a builder whose {@code close()} hardly waits for handlers or the broker. */
  static PulsarMessaging.Builder builder(String serviceUrl) {
    MessagingBuilder builder = new MessagingBuilder();
    builder.closeTimeout(CLOSE_TIMEOUT);
    // These timeouts come second, so that the close of a single consumer still waits 30 seconds.
    return builder.timeouts(TIMEOUTS).serviceUrl(serviceUrl).onEvent(FailureReport.eventListener());
  }

  public static PulsarMessaging.Builder builder(FaultProxy proxy) {
    return builder("pulsar://" + proxy.host() + ":" + proxy.port())
        .client(client -> client.listenerName(PulsarNode.listenerName(proxy.port())));
  }

  static PulsarMessaging messaging(PulsarNode node) {
    return watch(builder(node.serviceUrl()).build());
  }

  static PulsarMessaging messaging(FaultProxy proxy) {
    return watch(builder(proxy).build());
  }

  /** For tests in which a declaration, {@code open} or {@code start} returns without an answer. */
  static PulsarMessaging impatientMessaging(FaultProxy proxy) {
    var builder = (MessagingBuilder) builder(proxy);
    return watch(builder.timeouts(TIMEOUTS.withStartup(Timeouts.DEFAULTS.startup())).build());
  }

  static PulsarMessaging messagingWithAdmin(PulsarNode node) {
    return watch(builder(node.serviceUrl()).adminUrl(node.adminUrl()).build());
  }

  /** Returns a topic name that no other test uses. */
  public static String topic(String what) {
    return what + "-" + NAMES.incrementAndGet();
  }

  /** Like {@link #topic}, but also creates it, because a publisher does not. */
  static String newTopic(PulsarNode node, String what) {
    String topic = topic(what);
    node.rest().createTopic(topic);
    return topic;
  }

  static SubscriptionSettings subscription() {
    return subscription(settings -> {});
  }

  static SubscriptionSettings subscription(Consumer<ConsumerBuilder<?>> settings) {
    return type(null, settings);
  }

  static SubscriptionSettings type(SubscriptionType type) {
    return type(type, settings -> {});
  }

  static SubscriptionSettings type(
      @Nullable SubscriptionType type, Consumer<ConsumerBuilder<?>> settings) {
    return new SubscriptionSettings(
        type,
        SubscriptionInitialPosition.Earliest,
        null,
        SubscriptionSettings.custom(settings),
        null,
        new TopicHistory());
  }

  static ReceiveRequest request(
      String topic, Ordering ordering, SubscriptionSettings nativeSettings) {
    return new ReceiveRequest(
        List.of(Address.topic(topic)),
        "s",
        ordering,
        4,
        4,
        1000,
        32 << 20,
        32 << 20,
        () -> 32 << 20,
        List.of(Duration.ofMillis(200)),
        null,
        1,
        nativeSettings,
        Duration.ofSeconds(30));
  }

  static void block(CountDownLatch end) {
    try {
      end.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  ReceiveLink open(String topic) {
    return open(request(topic, Ordering.NONE, subscription()));
  }

  ReceiveLink openWithoutRetries(String topic) {
    return open(request(topic, Ordering.NONE, type(SubscriptionType.Key_Shared)));
  }

  ReceiveLink open(ReceiveRequest request) {
    ReceiveLink link = broker.openReceive(request, listener);
    links.add(link);
    return link;
  }

  PulsarClient pulsarClient() {
    return pulsarClient;
  }

  /** Sends messages with the numbers {@code from} to {@code to - 1}, without batches. */
  void send(String topic, int from, int to) throws Exception {
    try (Producer<byte[]> producer =
        pulsarClient.newProducer().topic(topic).enableBatching(false).create()) {
      List<CompletableFuture<?>> sent = new ArrayList<>();
      for (int i = from; i < to; i++) {
        sent.add(producer.newMessage().key("k" + i).value(text(i)).sendAsync());
      }
      CompletableFuture.allOf(sent.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);
    }
  }

  /** Sends messages with the numbers {@code from} to {@code to - 1}, in batches. */
  void sendBatches(String topic, int from, int to, int size) throws Exception {
    try (Producer<byte[]> producer =
        pulsarClient
            .newProducer()
            .topic(topic)
            .batcherBuilder(BatcherBuilder.DEFAULT)
            .batchingMaxMessages(size)
            .batchingMaxPublishDelay(1, TimeUnit.MINUTES)
            .create()) {
      List<CompletableFuture<?>> sent = new ArrayList<>();
      for (int i = from; i < to; i++) {
        sent.add(producer.sendAsync(text(i)));
      }
      producer.flush();
      CompletableFuture.allOf(sent.toArray(CompletableFuture[]::new)).get(60, TimeUnit.SECONDS);
    }
  }

  private static byte[] text(int i) {
    return Integer.toString(i).getBytes(UTF_8);
  }

  static int number(Received received) {
    return Integer.parseInt(new String(received.message().payload(), UTF_8));
  }

  /** Returns the builder of a consumer with the subscription {@code s}. */
  static PulsarConsumerBuilder<byte[]> from(PulsarMessaging messaging, String topic) {
    return messaging.consumer(topic).subscription("s");
  }

  static int numberOf(Delivery<?> delivery) {
    return Integer.parseInt(new String(delivery.message().payload(), UTF_8));
  }

  static void send(PulsarNode node, String topic, int from, int to) throws Exception {
    send(node, topic, from, to, 1);
  }

  /**
   * Sends messages with the numbers {@code from} to {@code to - 1}. A {@code size} of 1 means no
   * batches.
   */
  static void send(PulsarNode node, String topic, int from, int to, int size) throws Exception {
    try (Producer<byte[]> producer =
        pulsarClient(node)
            .newProducer()
            .topic(topic)
            .enableBatching(size > 1)
            .batchingMaxMessages(Math.max(2, size))
            .batchingMaxPublishDelay(1, TimeUnit.MINUTES)
            .maxPendingMessages(50_000)
            .create()) {
      for (int i = from; i < to; i++) {
        producer.sendAsync(Integer.toString(i).getBytes(UTF_8));
      }
      producer.flush();
    }
  }

  static long backlog(PulsarNode node, String topic) {
    return node.rest().topicStats(topic).number("subscriptions", "s", "msgBacklog");
  }

  /** Waits for a finding that has this code and contains all these texts. */
  static void awaitFinding(PulsarMessaging messaging, String code, String... texts) {
    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.health().findings())
                    .anySatisfy(
                        each ->
                            assertThat(each.toString()).contains("code=" + code).contains(texts)));
  }

  /** Receives {@code count} messages, and waits for them if necessary. */
  List<Received> receive(ReceiveLink link, int count) throws Exception {
    List<Received> received = new ArrayList<>();
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (received.size() < count) {
      Received next = link.poll();
      if (next != null) {
        received.add(next);
      } else if (!listener.available.tryAcquire(
          Math.max(1, deadline - System.nanoTime()), TimeUnit.NANOSECONDS)) {
        throw new AssertionError(
            "received " + received.size() + " of " + count + ": " + link.observe());
      }
    }
    return received;
  }

  @Override
  public void close() throws IOException {
    try {
      for (ReceiveLink link : links) {
        link.close(Duration.ofSeconds(5));
      }
      broker.close(CLOSE_TIMEOUT);
    } finally {
      proxy.close();
    }
  }

  /** Records what a consumer reports. */
  static final class RecordingListener implements ReceiveListener {
    final Semaphore available = new Semaphore(0);
    final AtomicInteger disconnected = new AtomicInteger();
    final AtomicInteger reconnected = new AtomicInteger();
    final CompletableFuture<String> lost = new CompletableFuture<>();

    @Override
    public void messageAvailable() {
      available.release();
    }

    @Override
    public void disconnected(String detail) {
      disconnected.incrementAndGet();
    }

    @Override
    public void reconnected() {
      reconnected.incrementAndGet();
    }

    @Override
    public void lost(boolean connection, boolean retryable, String detail) {
      lost.complete(detail);
    }
  }
}
