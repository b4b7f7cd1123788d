package io.floatvalve.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.TypedMessageBuilder;
import org.apache.pulsar.client.impl.MessageImpl;

/** Reads and writes topics with Pulsar's client. Not thread-safe. */
final class PlainPulsar implements PlainClient {
  private static final String SUBSCRIPTION = "billing";

  private final PulsarNode node;
  private final PulsarClient client;

  /** A producer takes the publish time from the clock of its client. */
  private volatile Instant publishTime = Instant.now();

  PlainPulsar(PulsarNode node) throws IOException {
    this.node = node;
    InstantSource time = () -> publishTime;
    Clock clock = time.withZone(ZoneOffset.UTC);
    client = PulsarClient.builder().serviceUrl(node.serviceUrl()).clock(clock).build();
  }

  @Override
  public String uri() {
    return node.serviceUrl();
  }

  @Override
  public String retriesOf(String source) {
    return source + "-" + SUBSCRIPTION + "-RETRY";
  }

  @Override
  public List<Destination> describe(String source) {
    String topics = node.rest().send("GET", "persistent/public/default", "");
    return Stream.of(source, retriesOf(source), source + ".dead")
        .filter(topic -> topics.contains("/" + topic + "\""))
        .map(topic -> new Destination(topic, Map.of("subscriptions", subscriptionsOf(topic)), null))
        .toList();
  }

  private List<String> subscriptionsOf(String topic) {
    return node.rest().topicStats(topic).names("subscriptions").stream().sorted().toList();
  }

  /** The consumer is exclusive, and the broker delays no message for such a consumer. */
  @Override
  public List<Stored> take(String topic) throws IOException {
    List<Stored> messages = new ArrayList<>();
    try (Consumer<byte[]> consumer =
        client
            .newConsumer()
            .topic(topic)
            .subscriptionName(SUBSCRIPTION)
            .acknowledgmentGroupTime(0, SECONDS)
            .isAckReceiptEnabled(true)
            .subscribe()) {
      while (node.rest().backlog(topic, SUBSCRIPTION) > 0) {
        Message<byte[]> next = consumer.receive(1, SECONDS);
        if (next != null) {
          String payload = new String(next.getData(), UTF_8);
          Map<String, Object> properties = new TreeMap<>(next.getProperties());
          messages.add(new Stored(topic, payload, fieldsOf(next), properties));
          consumer.acknowledge(next);
        }
      }
    }
    return messages;
  }

  /** Only the client's own class shows the time of a delayed delivery. */
  private static Map<String, Object> fieldsOf(Message<byte[]> message) {
    Map<String, Object> fields = new TreeMap<>();
    fields.put("key", message.getKey());
    fields.put("publishTime", message.getPublishTime());
    fields.put("eventTime", message.getEventTime());
    fields.put("deliverAt", ((MessageImpl<byte[]>) message).getDeliverAtTime());
    fields.values().removeIf(each -> each == null || each.equals(0L));
    return fields;
  }

  @Override
  public void create(Destination topic) {
    node.rest().createTopic(topic.name());
    for (Object subscription : (List<?>) topic.settings().get("subscriptions")) {
      node.rest().createSubscription(topic.name(), subscription.toString());
    }
  }

  @Override
  public void put(Stored stored, Duration shift) throws IOException {
    Map<String, Object> fields = stored.fields();
    publishTime = Instant.ofEpochMilli((Long) fields.get("publishTime")).plus(shift);
    try (Producer<byte[]> producer =
        client.newProducer().topic(stored.in()).enableBatching(false).create()) {
      TypedMessageBuilder<byte[]> message =
          producer
              .newMessage()
              .properties(shifted(stored.headers(), shift))
              .value(stored.payload().getBytes(UTF_8));
      if (fields.get("key") instanceof String key) {
        message.key(key);
      }
      if (fields.get("eventTime") instanceof Long time) {
        message.eventTime(time);
      }
      if (fields.get("deliverAt") instanceof Long time) {
        message.deliverAt(time + shift.toMillis());
      }
      message.send();
    }
  }

  private static Map<String, String> shifted(Map<String, Object> recorded, Duration shift) {
    Map<String, String> properties = new TreeMap<>();
    recorded.forEach((name, value) -> properties.put(name, value.toString()));
    for (String millis : List.of("floatvalve-origin-time", "floatvalve-deliver-at")) {
      properties.computeIfPresent(
          millis, (name, time) -> Long.toString(Long.parseLong(time) + shift.toMillis()));
    }
    for (String mark : List.of("floatvalve-refusal", "floatvalve-first-outage-failure")) {
      properties.computeIfPresent(mark, (name, value) -> PlainClient.shiftMark(value, shift));
    }
    return properties;
  }

  @Override
  public void close() throws IOException {
    client.close();
  }
}
