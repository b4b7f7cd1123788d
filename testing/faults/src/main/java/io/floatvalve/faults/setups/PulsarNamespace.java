package io.floatvalve.faults.setups;

import static io.floatvalve.faults.broker.Broker.SUBSCRIPTION;
import static io.floatvalve.faults.broker.PulsarBroker.PRODUCE_AND_CONSUME;
import static java.util.Objects.requireNonNull;

import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarRest;
import io.floatvalve.testkit.PulsarStats;
import io.floatvalve.testkit.PulsarTokens;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.PulsarClient;

/** What an operator does to the namespace of an episode. */
final class PulsarNamespace {

  private static final Pattern EVICTIONS =
      Pattern.compile(
          "pulsar_storage_backlog_quota_exceeded_evictions_total\\{.*topic=\"([^\"]+)\".*} [1-9]");
  private static final String PRODUCE = "[\"produce\"]";

  final String source;
  final String deadLetters;
  final String role;
  final PulsarDeletions deletions;
  private final String name;
  private final PulsarBroker broker;
  private final PulsarRest rest;
  private final PulsarSetup setup;

  PulsarNamespace(String episode, PulsarBroker broker, PulsarSetup setup) {
    this.name = "public/" + episode;
    this.broker = broker;
    this.rest = broker.rest;
    this.setup = setup;
    deletions = new PulsarDeletions(setup.ttlSeconds);
    source = "persistent://" + name + "/orders";
    deadLetters = source + "-dead";
    role = setup.access == PulsarSetup.Access.SUPERUSER ? PulsarTokens.ROOT : episode;
  }

  void create() {
    rest.createNamespace(name);
    setPolicies();
    broker.createTopic(source, setup.partitions);
    if (setup.creation == PulsarSetup.Creation.OFF_WITH_PREPARED_TOPICS) {
      broker.createTopic(source + "-" + SUBSCRIPTION + "-RETRY", 0);
      broker.createTopic(deadLetters, 0);
    }
    switch (setup.access) {
      case SUPERUSER -> {}
      case NAMESPACE -> set("permissions/" + role, PRODUCE_AND_CONSUME);
      case CONSUME_ONLY -> {
        set("permissions/" + role, "[\"consume\"]");
        grant(source, PRODUCE);
      }
      case TOPIC_ONLY -> grant(source, PRODUCE_AND_CONSUME);
    }
  }

  private void setPolicies() {
    if (setup.deletesMessages()) {
      // For `readEverything`. Subscriptions lose their messages all the same.
      broker.retainEverything(name);
    }
    if (setup.ttlSeconds > 0) {
      set("messageTTL", Integer.toString(setup.ttlSeconds));
    }
    if (setup.delays != null) {
      set(
          "delayedDelivery",
          setup.delays == PulsarSetup.Delays.OFF
              ? "{\"active\":false,\"tickTime\":1000}"
              : "{\"active\":true,\"tickTime\":1000,\"maxDeliveryDelayInMillis\":100}");
    }
    if (setup.quota != null) {
      set("backlogQuota", "{\"limitSize\":2000,\"policy\":\"" + setup.quota + "\"}");
    }
    if (setup.creation != null) {
      set(
          "autoTopicCreation",
          setup.creation == PulsarSetup.Creation.PARTITIONED
              ? "{\"allowAutoTopicCreation\":true,\"topicType\":\"partitioned\",\"defaultNumPartitions\":2}"
              : "{\"allowAutoTopicCreation\":false}");
    }
    if (setup.compatibility != null) {
      setCompatibility(setup.compatibility);
    }
    if (setup.oneSubscriptionType) {
      set("subscriptionTypesEnabled", "[\"" + setup.type + "\"]");
    }
  }

  void allowSchemaUpdates(boolean allow) {
    set("isAllowAutoUpdateSchema", Boolean.toString(allow));
  }

  void removeQuota() {
    if (setup.quota != null) {
      rest.send("DELETE", "namespaces/" + name + "/backlogQuota", "");
    }
  }

  /** Follows the manual's advice for refused dead letters. */
  void acceptDeadLetters() {
    if (topics(true).isEmpty()) {
      broker.createTopic(deadLetters, 0);
    }
    grant(deadLetters, PRODUCE_AND_CONSUME);
    setCompatibility("ALWAYS_COMPATIBLE");
    allowSchemaUpdates(true);
  }

  void unload() {
    for (String topic : broker.topics(name)) {
      recordEvictions(); // unloading resets the counter
      rest.unloadTopic(topic);
    }
  }

  void resetCursor() {
    rest.send("POST", path(source) + "/subscription/" + SUBSCRIPTION + "/resetcursor/0", "");
  }

  /** Lets the policies work for a second. */
  void waitASecond() throws InterruptedException {
    Thread.sleep(1_000);
    if (setup.expires()) {
      expireMessages();
      recordPositions();
    }
  }

  void recordPositions() {
    for (String topic : broker.topics(name)) {
      PulsarStats stats = rest.internalStats(topic);
      if (stats.has("cursors", SUBSCRIPTION)) {
        String[] id = stats.text("cursors", SUBSCRIPTION, "markDeletePosition").split(":", 2);
        var position = new PulsarFrame.Entry(Long.parseLong(id[0]), Long.parseLong(id[1]));
        deletions.recordPosition(topic, position, System.currentTimeMillis());
      }
    }
  }

  void recordEvictions() {
    if (setup.evicts()) {
      EVICTIONS
          .matcher(rest.metrics())
          .results()
          .forEach(found -> deletions.recordEviction(found.group(1)));
    }
  }

  /** Returns all messages of all topics, including acknowledged and deleted ones. */
  List<PulsarStored> readEverything(PulsarClient client) throws IOException, InterruptedException {
    if (setup.oneSubscriptionType) {
      set("subscriptionTypesEnabled", "[\"Exclusive\"]"); // the type of a reader
      Thread.sleep(2_000); // topics learn of a policy in the background
    }
    List<PulsarStored> all = new ArrayList<>();
    for (String topic : broker.topics(name)) {
      try (var reader =
          client.newReader().topic(topic).startMessageId(MessageId.earliest).create()) {
        while (reader.hasMessageAvailable()) {
          all.add(PulsarStored.of(topic, requireNonNull(reader.readNext(1, TimeUnit.MINUTES))));
        }
      }
    }
    return all;
  }

  /** The source comes first, because messages move from there to the retry topic. */
  List<String> topicsWithBacklog() {
    return topics(false).stream()
        .sorted(Comparator.comparing(topic -> topic.contains("-RETRY")))
        .filter(topic -> broker.rest.backlog(topic, SUBSCRIPTION) > 0)
        .toList();
  }

  /** Runs the broker's check of the TTL, which is otherwise due once a minute at most. */
  private void expireMessages() {
    for (String topic : broker.topics(name)) {
      try {
        rest.send(
            "POST",
            path(topic) + "/subscription/" + SUBSCRIPTION + "/expireMessages/" + setup.ttlSeconds,
            "");
      } catch (IllegalStateException e) {
        // The broker answers with an error if no message is old enough.
      }
    }
  }

  /** Returns the partitions of the dead-letter topic, or those of the other topics. */
  List<String> topics(boolean ofDeadLetters) {
    return broker.topics(name).stream()
        .filter(topic -> topic.startsWith(deadLetters) == ofDeadLetters)
        .toList();
  }

  private void setCompatibility(String strategy) {
    rest.send("PUT", "namespaces/" + name + "/schemaCompatibilityStrategy", '"' + strategy + '"');
  }

  private void grant(String topic, String actions) {
    rest.send("POST", path(topic) + "/permissions/" + role, actions);
  }

  private void set(String policy, String json) {
    broker.setPolicy(name, policy, json);
  }

  private static String path(String topic) {
    return topic.replace(":/", "");
  }
}
