package io.floatvalve.faults.setups;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.pulsar.PulsarMessaging;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.TypedMessageBuilder;

/** A publisher of Floatvalve, and plain producers beside it. */
final class PulsarProducers implements AutoCloseable {
  private final PulsarSetup setup;
  private final Ledger ledger;
  private final Map<PulsarOrder.Writer, Producer<Object>> plain = new ConcurrentHashMap<>();
  private final Publisher<Object> publisher;
  private final List<CompletableFuture<?>> outcomes = new ArrayList<>();

  PulsarProducers(
      PulsarClient client,
      PulsarMessaging messaging,
      String topic,
      PulsarSetup setup,
      Ledger ledger)
      throws PulsarClientException {
    this.setup = setup;
    this.ledger = ledger;
    if (setup.twoVersions) {
      addProducer(client, topic, PulsarOrder.Writer.PLAIN_WITH_OLD_SCHEMA);
    }
    addProducer(client, topic, PulsarOrder.Writer.PLAIN);
    publisher =
        messaging.publisher(topic, PulsarOrder.schema(setup, PulsarOrder.Writer.FLOATVALVE)).open();
  }

  private void addProducer(PulsarClient client, String topic, PulsarOrder.Writer writer)
      throws PulsarClientException {
    plain.put(
        writer,
        client
            .newProducer(PulsarOrder.schema(setup, writer))
            .topic(topic)
            .enableBatching(setup.batchSize > 1)
            .batchingMaxMessages(setup.batchSize)
            .batchingMaxPublishDelay(20, TimeUnit.MILLISECONDS)
            .create());
  }

  /** Does not wait for the broker. */
  void publish(PulsarOrder order) {
    Producer<Object> producer = plain.get(order.writer());
    CompletableFuture<Boolean> outcome =
        producer == null ? publishOurs(order) : publishPlain(producer, order);
    outcomes.add(
        outcome.thenAccept(
            confirmed -> {
              if (confirmed) {
                ledger.confirmed(order.number());
              } else {
                ledger.count(
                    producer == null ? "not confirmed" : "not confirmed to the plain producer");
              }
            }));
  }

  private CompletableFuture<Boolean> publishOurs(PulsarOrder order) {
    PulsarOrder.Content content = order.content();
    return publisher
        .publishAsync(
            PulsarOrder.value(setup, order.writer(), requireNonNull(content.price())),
            message -> {
              message.headers(headers(order));
              if (content.key() != null) {
                message.key(content.key());
              }
              if (content.eventTime() > 0) {
                message.timestamp(Instant.ofEpochMilli(content.eventTime()));
              }
            })
        .thenApply(outcome -> outcome instanceof PublishOutcome.Confirmed);
  }

  private CompletableFuture<Boolean> publishPlain(Producer<Object> producer, PulsarOrder order) {
    PulsarOrder.Content content = order.content();
    TypedMessageBuilder<Object> message = producer.newMessage().properties(headers(order));
    message.value(
        content.price() == null ? null : PulsarOrder.value(setup, order.writer(), content.price()));
    if (content.key() != null) {
      message.key(content.key());
    }
    if (content.orderingKey() != null) {
      message.orderingKey(content.orderingKey().getBytes(UTF_8));
    }
    if (content.eventTime() > 0) {
      message.eventTime(content.eventTime());
    }
    return message.sendAsync().handle((id, failure) -> failure == null);
  }

  private static Map<String, String> headers(PulsarOrder order) {
    return Map.of(
        PulsarOrder.NUMBER,
        Integer.toString(order.number()),
        PulsarOrder.CUSTOMER,
        requireNonNull(order.content().customer()));
  }

  boolean haveAllOutcomes() {
    return outcomes.stream().allMatch(CompletableFuture::isDone);
  }

  @Override
  public void close() throws PulsarClientException {
    publisher.close();
    for (Producer<Object> producer : plain.values()) {
      producer.close();
    }
  }
}
