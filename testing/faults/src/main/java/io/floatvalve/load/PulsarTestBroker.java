package io.floatvalve.load;

import io.floatvalve.Event;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTokens;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionType;

/** Starts a Pulsar broker for the load tests. */
final class PulsarTestBroker implements TestBroker {
  static final String NAMESPACE = "public/default";
  private static final Pattern TOPIC = Pattern.compile("persistent://" + NAMESPACE + "/([^\"]+)");
  static final String RETRY = SOURCE + "-" + SUBSCRIPTION + "-RETRY";

  /** The role of the publishers and consumers. */
  static final String ROLE = "application";

  static final Duration TOKEN_VALIDITY = Duration.ofDays(1);

  private static final int RECEIVE_MILLIS = 500;

  /**
   * After this many calls of {@code receive} without a message, the test stops waiting for the
   * remaining messages. The number is high, because retries are delayed and the broker may be busy.
   */
  private static final int MAX_EMPTY_RECEIVES = 60;

  private final PulsarNode node;
  private final FaultProxy proxy;
  private volatile Duration tokenValidity = TOKEN_VALIDITY;

  PulsarTestBroker(String... moreSettings) {
    List<String> settings = new ArrayList<>(PulsarTokens.settings());
    // A client without a token has all permissions.
    settings.add("anonymousUserRole=" + PulsarTokens.ROOT);
    settings.addAll(List.of(moreSettings));
    node = PulsarNode.start(settings);
    proxy = node.openProxy();
    // Keep acknowledged messages, since the broker must deliver them again after a reset of the
    // cursor.
    node.rest()
        .send(
            "POST",
            "namespaces/" + NAMESPACE + "/retention",
            "{\"retentionTimeInMinutes\":-1,\"retentionSizeInMB\":-1}");
    grantPermissions(ROLE);
  }

  @Override
  public void createQueues(EpisodeSettings settings) {
    topics().forEach(node.rest()::deleteTopic);
    node.rest().createTopic(SOURCE);
    node.rest().createSubscriptionFromFirst(SOURCE, SUBSCRIPTION);
  }

  @Override
  public HostileClient connectHostileClient() throws PulsarClientException {
    return new PulsarHostileClient(node.serviceUrl());
  }

  @Override
  public String address() {
    return "pulsar://" + proxy.host() + ":" + proxy.port();
  }

  @Override
  public void resetConnections() {
    proxy.cut(FaultProxy.Cut.RESET);
  }

  @Override
  public int connections() {
    return proxy.connections();
  }

  /** Gives a role the permissions to publish and to consume. */
  void grantPermissions(String role) {
    node.rest().send("POST", permissions(role), "[\"produce\",\"consume\"]");
  }

  static String permissions(String role) {
    return "namespaces/" + NAMESPACE + "/permissions/" + role;
  }

  @Override
  public Messaging connect(Consumer<Event> listener) {
    return PulsarMessaging.builder()
        .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
        .client(client -> client.listenerName(PulsarNode.listenerName(proxy.port())))
        .token(() -> PulsarTokens.issue(ROLE, tokenValidity))
        .onEvent(listener)
        .build();
  }

  /**
   * Sets how long the next tokens are valid. {@link Messaging} uses a new token for each
   * connection.
   */
  void setTokenValidity(Duration validity) {
    tokenValidity = validity;
  }

  @Override
  public List<Fault> faults(MessageRecords records, Random random) {
    return new PulsarFaults(this, node, proxy, records, random).all();
  }

  /** Connects as an operator, without the proxy. No fault closes this connection. */
  PulsarClient connectDirectly() throws PulsarClientException {
    return PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
  }

  Set<String> topics() {
    String json = node.rest().send("GET", "persistent/" + NAMESPACE, "");
    return TOPIC.matcher(json).results().map(found -> found.group(1)).collect(Collectors.toSet());
  }

  /**
   * Receives, records and acknowledges the unacknowledged messages of all subscriptions. Returns
   * whether the broker has delivered all of them.
   */
  boolean read(
      PulsarClient client, String topic, MessageRecords.Place place, MessageRecords records)
      throws PulsarClientException {
    boolean empty = true;
    for (String subscription : node.rest().topicStats(topic).names("subscriptions")) {
      if (backlog(topic, subscription) == 0) {
        continue;
      }
      try (var consumer =
          client
              .newConsumer()
              .topic(topic)
              .subscriptionName(subscription)
              .subscriptionType(SubscriptionType.Shared)
              .subscribe()) {
        int emptyReceives = 0;
        while (emptyReceives < MAX_EMPTY_RECEIVES
            && (emptyReceives == 0 || backlog(topic, subscription) > 0)) {
          Message<byte[]> next = consumer.receive(RECEIVE_MILLIS, TimeUnit.MILLISECONDS);
          if (next == null) {
            emptyReceives++;
          } else {
            emptyReceives = 0;
            byte[] payload = next.getValue();
            records.recordFound(
                MessageNumber.of(payload == null ? new byte[0] : payload, next.getProperties()),
                place);
            consumer.acknowledge(next);
          }
        }
        empty &= emptyReceives < MAX_EMPTY_RECEIVES;
      }
    }
    return empty;
  }

  private long backlog(String topic, String subscription) {
    return node.rest().topicStats(topic).number("subscriptions", subscription, "msgBacklog");
  }

  @Override
  public void readQueues(MessageRecords records) throws PulsarClientException {
    try (PulsarClient client = connectDirectly()) {
      for (String topic : topics()) {
        boolean dead = topic.equals(DEAD_LETTERS);
        var place = dead ? MessageRecords.Place.DEAD_LETTERS : MessageRecords.Place.QUEUE;
        if (!read(client, topic, place, records)) {
          System.out.println("the broker has not delivered all messages of the topic " + topic);
        }
      }
    }
  }

  @Override
  public void close() {
    proxy.close();
    node.close();
  }
}
