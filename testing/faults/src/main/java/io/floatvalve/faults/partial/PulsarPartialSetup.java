package io.floatvalve.faults.partial;

import static io.floatvalve.faults.broker.Broker.SUBSCRIPTION;
import static io.floatvalve.faults.broker.PulsarBroker.PRODUCE_AND_CONSUME;
import static java.util.Objects.requireNonNull;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;

/** The topics of a service, in a namespace without automatic creation. */
final class PulsarPartialSetup implements PartialSetup<PulsarMessaging>, AutoCloseable {

  private static final String RETRY = "-" + SUBSCRIPTION + "-RETRY";

  private enum Failure {
    TOPIC_DELETED,
    TOPIC_FORBIDDEN,
    RETRY_TOPIC_FORBIDDEN,
    SLOW_ANSWERS
  }

  private final String role;
  private final PulsarBroker broker;
  private final PulsarClient plain;
  private final FaultProxy proxy;
  private final Ledger ledger;
  private final Failure failure;
  private final boolean oneList;
  private final int partitions;
  private final String affected;
  private final List<Part> topics = new ArrayList<>();
  private final Map<Part, Producer<byte[]>> producers = new ConcurrentHashMap<>();

  PulsarPartialSetup(
      String name,
      PulsarBroker broker,
      PulsarClient plain,
      FaultProxy proxy,
      Draw draw,
      Ledger ledger) {
    this.role = name;
    this.broker = broker;
    this.plain = plain;
    this.proxy = proxy;
    this.ledger = ledger;
    failure = draw.oneOf("failure", List.of(Failure.values()));
    oneList = draw.chance("topic list", 0.7);
    partitions = draw.oneOf("partitions", List.of(0, 0, 2));
    int count = draw.oneOf("topics", List.of(2, 3));
    String prefix = "persistent://public/" + name + "/orders-";
    affected = prefix + draw.random().nextInt(count);
    for (int i = 0; i < count; i++) {
      boolean deleted = affected.equals(prefix + i) && failure == Failure.TOPIC_DELETED;
      boolean forbidden = affected.equals(prefix + i) && failure == Failure.TOPIC_FORBIDDEN;
      var storage = deleted ? Part.Storage.DELETED : Part.Storage.DURABLE;
      topics.add(new Part(prefix + i, !deleted && !forbidden, storage));
    }
  }

  @Override
  public List<List<Part>> consumers() {
    return oneList ? List.of(topics) : topics.stream().map(List::of).toList();
  }

  @Override
  public void prepare() throws PulsarClientException {
    broker.rest.createNamespace("public/" + role);
    broker.setPolicy("public/" + role, "autoTopicCreation", "{\"allowAutoTopicCreation\":false}");
    if (failure == Failure.TOPIC_DELETED) {
      // The permissions of a topic are deleted with it, which would make it a forbidden one.
      broker.setPolicy("public/" + role, "permissions/" + role, PRODUCE_AND_CONSUME);
    }
    for (Part topic : topics) {
      create(topic.name(), partitions);
      create(topic.name() + RETRY, 0);
      if (topic.healthy()) {
        producers.put(topic, plain.newProducer().topic(topic.name()).create());
      }
    }
  }

  private void create(String topic, int partitions) {
    broker.createTopic(topic, partitions);
    grant(topic);
  }

  private void grant(String topic) {
    broker.rest.send("POST", permissions(topic), PRODUCE_AND_CONSUME);
  }

  /** The broker checks the permission when a client comes back after the unload. */
  private void forbid(String topic) {
    broker.rest.send("DELETE", permissions(topic), "");
    broker.rest.unloadTopic(topic);
  }

  private String permissions(String topic) {
    return topic.replace(":/", "") + "/permissions/" + role;
  }

  @Override
  public PulsarMessaging connect() {
    return PulsarBroker.through(proxy, role).build();
  }

  @Override
  public PublisherBuilder<byte[]> publisher(PulsarMessaging service, Part part) {
    return service.publisher(part.name());
  }

  @Override
  public ConsumerBuilder<byte[]> consumer(PulsarMessaging service, List<Part> parts) {
    return service
        .consumer(parts.stream().map(Part::name).toList(), Schema.BYTES)
        .subscription(SUBSCRIPTION);
  }

  @Override
  public CompletableFuture<Boolean> publishPlainly(Part part, int number) {
    return PulsarBroker.send(requireNonNull(producers.get(part)), number)
        .handle((id, problem) -> problem == null);
  }

  @Override
  public Duration fail() {
    switch (failure) {
      case TOPIC_DELETED -> broker.rest.deleteTopic(affected);
      case TOPIC_FORBIDDEN -> forbid(affected);
      case RETRY_TOPIC_FORBIDDEN -> forbid(affected + RETRY);
      case SLOW_ANSWERS -> proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(1_200));
    }
    return Duration.ofSeconds(45);
  }

  @Override
  public void repair() {
    switch (failure) {
      case TOPIC_DELETED -> create(affected, partitions);
      case TOPIC_FORBIDDEN -> grant(affected);
      case RETRY_TOPIC_FORBIDDEN -> grant(affected + RETRY);
      case SLOW_ANSWERS -> proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ZERO);
    }
  }

  @Override
  public void readRest() throws PulsarClientException {
    if (ledger.missing().isEmpty()) {
      return;
    }
    for (String topic : broker.topics("public/" + role)) {
      broker.drain(
          plain, topic, (payload, headers) -> ledger.found("the backlog", payload, headers));
    }
  }

  @Override
  public void close() throws PulsarClientException {
    for (Producer<byte[]> producer : producers.values()) {
      producer.close();
    }
  }
}
