package io.floatvalve.faults.broker;

import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarRest;
import io.floatvalve.testkit.PulsarTokens;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionType;

/** A Pulsar broker, and what an operator and a plain client do with it. */
public final class PulsarBroker implements Broker {
  public static final String PRODUCE_AND_CONSUME = "[\"produce\",\"consume\"]";
  public static final Duration TOKEN_VALIDITY = Duration.ofDays(1);

  private static final Pattern TOPIC = Pattern.compile("persistent://[^\"]+/orders[^\"]*");
  private static final int RECEIVE_MILLIS = 300;

  /** The number is high, because retries are delayed and the broker may be busy. */
  private static final int MAX_EMPTY_RECEIVES = 100;

  public final PulsarNode node;
  public final PulsarRest rest;
  private final List<PulsarClient> sharedClients = new ArrayList<>();

  private PulsarBroker(PulsarNode node) {
    this.node = node;
    rest = node.rest();
  }

  public static PulsarBroker start(String... settings) {
    return new PulsarBroker(PulsarNode.start(List.of(settings)));
  }

  public static PulsarBroker start(List<String> settings, String... jvmOptions) {
    return new PulsarBroker(PulsarNode.start(settings, List.of(jvmOptions)));
  }

  /** Starts a broker that checks permissions. A client without a token has all of them. */
  public static PulsarBroker startWithTokens(
      int proxies, List<String> settings, String... jvmOptions) {
    List<String> all = new ArrayList<>(PulsarTokens.settings());
    all.add("anonymousUserRole=" + PulsarTokens.ROOT);
    all.addAll(settings);
    return new PulsarBroker(PulsarNode.startWithProxies(proxies, all, List.of(jvmOptions)));
  }

  /**
   * Starts a broker for episodes that run side by side. The two lowest bits of the seed switch off
   * features that a namespace cannot change.
   */
  public static PulsarBroker startShared(long seed, int episodes, int proxiesOfEpisode) {
    List<String> settings = new ArrayList<>();
    settings.add("subscriptionRedeliveryTrackerEnabled=" + ((seed & 1) == 0));
    settings.add("acknowledgmentAtBatchIndexLevelEnabled=" + ((seed & 2) == 0));
    System.out.println("Broker: " + String.join(", ", settings));
    settings.add("backlogQuotaCheckIntervalInSeconds=1");
    settings.add("numHttpServerThreads=" + (8 + 2 * episodes)); // the broker also calls itself
    return startWithTokens(episodes * proxiesOfEpisode, settings, "-Xmx1g");
  }

  @Override
  public String name() {
    return "Pulsar";
  }

  @Override
  public String address() {
    return node.serviceUrl();
  }

  public static String address(FaultProxy proxy) {
    return "pulsar://" + proxy.host() + ":" + proxy.port();
  }

  @Override
  public PulsarMessaging connect() {
    return PulsarMessaging.create(address());
  }

  /** Returns a builder whose connections all pass the proxy with this address. */
  public static PulsarMessaging.Builder through(String proxy) {
    String listener = PulsarNode.listenerName(URI.create(proxy).getPort());
    return PulsarMessaging.builder()
        .serviceUrl(proxy)
        .client(client -> client.listenerName(listener));
  }

  public static PulsarMessaging.Builder through(FaultProxy proxy, String role) {
    return through(address(proxy)).token(() -> PulsarTokens.issue(role, TOKEN_VALIDITY));
  }

  /** Returns a plain client that uses no proxy. The caller closes it. */
  public PulsarClient connectPlainly() throws PulsarClientException {
    return PulsarClient.builder().serviceUrl(address()).build();
  }

  /** Returns a plain client that is closed with the broker. */
  public PulsarClient newSharedClient() throws PulsarClientException {
    PulsarClient client = connectPlainly();
    sharedClients.add(client);
    return client;
  }

  public static CompletableFuture<MessageId> send(Producer<byte[]> producer, int number) {
    return producer
        .newMessage()
        .properties(Messages.headers(number))
        .value(Messages.payload(number))
        .sendAsync();
  }

  /** Creates a topic with the subscription of the application. */
  public void createTopic(String topic, int partitions) {
    if (partitions > 0) {
      rest.createPartitionedTopic(topic, partitions);
    } else {
      rest.createTopic(topic);
    }
    try {
      rest.createSubscriptionFromFirst(topic, SUBSCRIPTION);
    } catch (IllegalStateException e) {
      // A running consumer can create the subscription first.
      if (!rest.topicStats(topic).has("subscriptions", SUBSCRIPTION)) {
        throw e;
      }
    }
  }

  public void setPolicy(String namespace, String policy, String json) {
    rest.send("POST", "namespaces/" + namespace + "/" + policy, json);
  }

  /** Keeps acknowledged and expired messages, for readers and for a reset of the cursor. */
  public void retainEverything(String namespace) {
    setPolicy(namespace, "retention", "{\"retentionTimeInMinutes\":-1,\"retentionSizeInMB\":-1}");
  }

  /** Returns the full names of the topics and partitions whose names begin with "orders". */
  public List<String> topics(String namespace) {
    String json = rest.send("GET", "persistent/" + namespace, "");
    return TOPIC.matcher(json).results().map(found -> found.group()).toList();
  }

  /** Drains all subscriptions of a topic. Returns whether they are empty afterwards. */
  public boolean drain(PulsarClient client, String topic, Reader reader)
      throws PulsarClientException {
    Consumer<Message<byte[]>> record =
        message ->
            reader.read(
                Objects.requireNonNullElse(message.getValue(), new byte[0]),
                message.getProperties());
    boolean empty = true;
    for (String subscription : rest.topicStats(topic).names("subscriptions")) {
      var builder = client.newConsumer().subscriptionType(SubscriptionType.Shared);
      empty &= drain(builder, topic, subscription, record);
    }
    return empty;
  }

  /** Records and acknowledges a backlog. Returns whether the broker has delivered all of it. */
  public <T> boolean drain(
      ConsumerBuilder<T> builder,
      String topic,
      String subscription,
      Consumer<? super Message<T>> record)
      throws PulsarClientException {
    if (rest.backlog(topic, subscription) == 0) {
      return true;
    }
    try (var consumer = builder.topic(topic).subscriptionName(subscription).subscribe()) {
      for (int empty = 0; empty < MAX_EMPTY_RECEIVES; empty++) {
        for (Message<T> next;
            (next = consumer.receive(RECEIVE_MILLIS, TimeUnit.MILLISECONDS)) != null; ) {
          empty = 0;
          record.accept(next);
          consumer.acknowledge(next);
        }
        if (rest.backlog(topic, subscription) == 0) {
          return true;
        }
      }
      return false;
    }
  }

  @Override
  public void close() {
    try (node) {
      sharedClients.forEach(client -> client.closeAsync().orTimeout(1, TimeUnit.MINUTES).join());
    }
  }
}
