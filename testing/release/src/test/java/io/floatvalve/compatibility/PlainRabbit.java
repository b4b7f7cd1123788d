package io.floatvalve.compatibility;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Reads and writes queues with amqp-client. */
@SuppressWarnings("JavaUtilDate") // the type that RabbitMQ's client uses for timestamps
final class PlainRabbit implements PlainClient {
  /** A quorum queue adds these when it delivers a message. No release has stored them. */
  private static final Set<String> DELIVERY_COUNTS = Set.of("x-delivery-count", "x-acquired-count");

  private final RabbitNode node;
  private final Connection connection;
  private final Channel channel;

  PlainRabbit(RabbitNode node) throws Exception {
    this.node = node;
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    connection = factory.newConnection();
    channel = connection.createChannel();
    channel.confirmSelect();
  }

  @Override
  public String uri() {
    return node.uri();
  }

  @Override
  public String retriesOf(String source) {
    return source + ".retry";
  }

  /** AMQP cannot show the arguments of a queue, so this needs a node that has {@code ctl}. */
  @Override
  public List<Destination> describe(String source) {
    JsonNode bindings = list("list_bindings", "source_name", "destination_name", "routing_key");
    Set<String> names = Set.of(source, retriesOf(source), source + ".dead");
    Map<String, Destination> found = new TreeMap<>();
    for (JsonNode queue : list("list_queues", "name", "arguments")) {
      String name = queue.get("name").asString();
      if (names.contains(name)) {
        found.put(name, new Destination(name, argumentsOf(queue), replaysOf(name, bindings)));
      }
    }
    return List.copyOf(found.values());
  }

  private @Nullable Exchange replaysOf(String queue, JsonNode bindings) {
    for (JsonNode binding : bindings) {
      String exchange = binding.get("source_name").asString();
      if (exchange.startsWith(queue) && binding.get("destination_name").asString().equals(queue)) {
        return describeExchange(exchange, binding.get("routing_key").asString());
      }
    }
    return null;
  }

  private Exchange describeExchange(String name, String key) {
    JsonNode found =
        list("list_exchanges", "name", "type", "durable", "auto_delete")
            .valueStream()
            .filter(each -> each.get("name").asString().equals(name))
            .findAny()
            .orElseThrow();
    return new Exchange(
        name,
        found.get("type").asString(),
        found.get("durable").asBoolean(),
        found.get("auto_delete").asBoolean(),
        key);
  }

  private JsonNode list(String... command) {
    Stream<String> all = Stream.concat(Stream.of(command), Stream.of("-q", "--formatter", "json"));
    return JsonMapper.shared().readTree(node.ctl(all.toArray(String[]::new)));
  }

  /** {@code rabbitmqctl} prints an argument as its name, its type and its value. */
  private static Map<String, Object> argumentsOf(JsonNode queue) {
    Map<String, Object> arguments = new TreeMap<>();
    for (JsonNode argument : queue.get("arguments")) {
      JsonNode value = argument.get(2);
      arguments.put(
          argument.get(0).asString(),
          switch (argument.get(1).asString()) {
            case "longstr" -> value.asString();
            case "bool" -> value.asBoolean();
            case "signedint" -> value.asInt();
            case "long" -> value.asLong();
            default -> throw new IllegalStateException("unknown type in " + argument);
          });
    }
    return AmqpTables.toJson(arguments);
  }

  /** A quorum queue with a single active consumer does not allow {@code basic.get}. */
  @Override
  public List<Stored> take(String queue) throws Exception {
    long ready = channel.messageCount(queue);
    if (ready == 0) {
      return List.of();
    }
    List<Delivery> received = new CopyOnWriteArrayList<>();
    String tag = channel.basicConsume(queue, true, (own, next) -> received.add(next), own -> {});
    eventually().until(() -> received.size() >= ready);
    channel.basicCancel(tag);
    return received.stream().map(each -> stored(queue, each)).toList();
  }

  private static Stored stored(String queue, Delivery message) {
    Map<String, Object> headers = AmqpTables.toJson(message.getProperties().getHeaders());
    headers.keySet().removeAll(DELIVERY_COUNTS);
    return new Stored(queue, new String(message.getBody(), UTF_8), fieldsOf(message), headers);
  }

  private static Map<String, Object> fieldsOf(Delivery message) {
    BasicProperties properties = message.getProperties();
    Map<String, Object> fields = new TreeMap<>();
    fields.put("exchange", message.getEnvelope().getExchange());
    fields.put("routingKey", message.getEnvelope().getRoutingKey());
    fields.put("messageId", properties.getMessageId());
    fields.put("appId", properties.getAppId());
    fields.put("type", properties.getType());
    fields.put("contentType", properties.getContentType());
    fields.put("contentEncoding", properties.getContentEncoding());
    fields.put("correlationId", properties.getCorrelationId());
    fields.put("replyTo", properties.getReplyTo());
    fields.put("expiration", properties.getExpiration());
    fields.put("priority", properties.getPriority());
    fields.put("deliveryMode", properties.getDeliveryMode());
    fields.put("timestamp", properties.getTimestamp());
    fields.values().removeIf(Objects::isNull);
    return AmqpTables.toJson(fields);
  }

  @Override
  public void create(Destination queue) throws IOException {
    channel.queueDeclare(queue.name(), true, false, false, AmqpTables.fromJson(queue.settings()));
    Exchange replays = queue.replays();
    if (replays != null) {
      channel.exchangeDeclare(
          replays.name(), replays.type(), replays.durable(), replays.autoDelete(), null);
      channel.queueBind(queue.name(), replays.name(), replays.key());
    }
  }

  @Override
  public void put(Stored message, Duration shift) throws Exception {
    Map<String, Object> fields = AmqpTables.fromJson(message.fields());
    String exchange = (String) fields.get("exchange");
    String key = (String) fields.get("routingKey");
    if (!exchange.isEmpty()) {
      channel.queueBind(message.in(), exchange, key);
    }
    BasicProperties properties =
        propertiesOf(fields).headers(shifted(message.headers(), shift)).build();
    channel.basicPublish(exchange, key, properties, message.payload().getBytes(UTF_8));
    channel.waitForConfirmsOrDie(60_000);
  }

  private static BasicProperties.Builder propertiesOf(Map<String, Object> fields) {
    return new BasicProperties.Builder()
        .messageId((String) fields.get("messageId"))
        .appId((String) fields.get("appId"))
        .type((String) fields.get("type"))
        .contentType((String) fields.get("contentType"))
        .contentEncoding((String) fields.get("contentEncoding"))
        .correlationId((String) fields.get("correlationId"))
        .replyTo((String) fields.get("replyTo"))
        .expiration((String) fields.get("expiration"))
        .priority((Integer) fields.get("priority"))
        .deliveryMode((Integer) fields.get("deliveryMode"))
        .timestamp((Date) fields.get("timestamp"));
  }

  private static Map<String, Object> shifted(Map<String, Object> recorded, Duration shift) {
    Map<String, Object> headers = AmqpTables.fromJson(recorded);
    headers.computeIfPresent("x-floatvalve-due", (name, due) -> (Long) due + shift.toMillis());
    for (String mark : List.of("x-floatvalve-refusal", "x-floatvalve-first-outage-failure")) {
      headers.computeIfPresent(mark, (name, value) -> PlainClient.shiftMark(value, shift));
    }
    if (headers.get("x-floatvalve-send") instanceof byte[] send && send.length == 2 * Long.BYTES) {
      ByteBuffer bytes = ByteBuffer.wrap(send);
      bytes.putLong(Long.BYTES, bytes.getLong(Long.BYTES) + shift.toMillis());
    }
    return headers;
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
