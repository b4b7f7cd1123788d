package io.floatvalve.benchmarks;

import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import org.apache.pulsar.client.api.ClientBuilder;
import org.apache.pulsar.client.api.PulsarClient;

/** Compares Floatvalve with Pulsar's client in the cases in which Pulsar's client is fastest. */
final class PulsarCases implements AutoCloseable {
  /** A measured case. One run takes about two seconds. */
  enum Case {
    PUBLISH_SINGLE("Publishing 1 KB without batches", 30_000, 1_024, false),
    PUBLISH_BATCHES("Publishing 100 B in batches", 300_000, 100, true),
    CONSUME_SLOW_NETWORK(
        "Consuming 1 KB without batches, 4 partitions, 20 ms round-trip time",
        30_000,
        1_024,
        false),
    CONSUME_BATCHES("Consuming 100 B in batches, 4 partitions", 300_000, 100, true);

    final String title;
    final int messages;
    final int size;
    final boolean batches;

    Case(String title, int messages, int size, boolean batches) {
      this.title = title;
      this.messages = messages;
      this.size = size;
      this.batches = batches;
    }

    boolean consumes() {
      return this == CONSUME_SLOW_NETWORK || this == CONSUME_BATCHES;
    }
  }

  private static final int PARTITIONS = 4;
  private static final Duration NETWORK_DELAY = Duration.ofMillis(10);

  private final PulsarNode node = PulsarNode.start();
  private final int rounds;
  private int topics;

  PulsarCases(int rounds) {
    this.rounds = rounds;
  }

  void run(Case what) throws Exception {
    if (what != Case.CONSUME_SLOW_NETWORK) {
      compareClients(what, node.serviceUrl(), "");
      return;
    }
    try (FaultProxy proxy = node.openProxy()) {
      proxy.delay(Direction.TO_BROKER, NETWORK_DELAY).delay(Direction.FROM_BROKER, NETWORK_DELAY);
      String url = "pulsar://" + proxy.host() + ":" + proxy.port();
      compareClients(what, url, PulsarNode.PROXY_LISTENER);
    }
  }

  private void compareClients(Case what, String url, String listener) throws Exception {
    ClientBuilder settings = PulsarClient.builder().serviceUrl(url);
    PulsarMessaging.Builder builder = PulsarMessaging.builder().serviceUrl(url);
    if (!listener.isEmpty()) {
      settings.listenerName(listener);
      builder.client(client -> client.listenerName(listener));
    }
    try (Client plain = new PlainPulsar(settings, what.batches);
        PulsarMessaging messaging = builder.build()) {
      Client floatvalve =
          new FloatvalveClient(
              messaging,
              topic ->
                  messaging
                      .publisher(topic)
                      .configureProducer(producer -> producer.enableBatching(what.batches)));
      Comparison<Client> comparison =
          new Comparison<Client>("Pulsar's client", plain).add("Floatvalve", floatvalve);
      if (what.consumes()) {
        String topic = filledTopic(what);
        comparison.measureClients(rounds, client -> consume(client, topic, what));
      } else {
        comparison.measureClients(rounds, client -> publish(client, what));
      }
      comparison.print(what.title);
    }
  }

  private Progress publish(Client client, Case what) throws Exception {
    String topic = "case-" + topics++;
    node.rest().createTopic(topic);
    Progress progress = new Progress(what.messages, 0);
    client.publish(topic, new byte[what.size], progress);
    node.rest().deleteTopic(topic);
    return progress;
  }

  /**
   * Creates a topic with the messages that each run consumes. A subscription without consumers
   * prevents the broker from deleting the messages after the first run.
   */
  private String filledTopic(Case what) throws Exception {
    String topic = "case-" + topics++;
    node.rest().createPartitionedTopic(topic, PARTITIONS);
    node.rest().createSubscription(topic, "unused");
    try (Client publisher =
        new PlainPulsar(PulsarClient.builder().serviceUrl(node.serviceUrl()), what.batches)) {
      publisher.publish(topic, new byte[what.size], new Progress(what.messages, 0));
    }
    return topic;
  }

  private Progress consume(Client client, String topic, Case what) throws Exception {
    node.rest().createSubscriptionFromFirst(topic, Client.SUBSCRIPTION);
    Progress progress = new Progress(what.messages, 0);
    client.consume(topic, progress);
    String path = "persistent/public/default/" + topic + "/subscription/";
    String unused = node.rest().send("DELETE", path + Client.SUBSCRIPTION + "?force=true", "");
    return progress;
  }

  @Override
  public void close() {
    node.close();
  }
}
