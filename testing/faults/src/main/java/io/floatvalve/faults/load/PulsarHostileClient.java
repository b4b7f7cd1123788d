package io.floatvalve.faults.load;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.faults.ledger.Messages;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.TypedMessageBuilder;

/** The {@link HostileClient} for Pulsar. */
final class PulsarHostileClient implements HostileClient {
  private static final int TIMEOUT_SECONDS = 10;
  private static final int LARGE_CHARS = 300_000;

  /** Properties that only Floatvalve or Pulsar's client should set. */
  private static final List<String> RESERVED_PROPERTIES =
      List.of(
          "floatvalve-attempts",
          "floatvalve-deliver-at",
          "floatvalve-origin-topic",
          "floatvalve-origin-id",
          "floatvalve-content-type",
          "floatvalve-message-id",
          "floatvalve-correlation-id",
          "floatvalve-priority",
          "floatvalve-ttl",
          "floatvalve-type-x-floatvalve-attempts",
          "x-floatvalve-attempts",
          "x-floatvalve-reason",
          // Pulsar's client sets these when it retries a message.
          "RECONSUMETIMES",
          "DELAY_TIME",
          "REAL_TOPIC",
          "ORIGIN_MESSAGE_ID");

  private final PulsarClient client;
  private final Producer<byte[]> producer;

  PulsarHostileClient(PulsarClient client) throws PulsarClientException {
    this.client = client;
    producer =
        client
            .newProducer()
            .topic(LoadSetup.SOURCE)
            .enableBatching(false)
            .sendTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS)
            .create();
  }

  @Override
  public Kind publish(int message, int variant) {
    TypedMessageBuilder<byte[]> next =
        producer
            .newMessage()
            .value(new byte[message % 3])
            .property(Messages.NUMBER_HEADER, Integer.toString(message));
    switch (variant % 11) {
      case 0 -> RESERVED_PROPERTIES.forEach(name -> next.property(name, "2147483647"));
      case 1 -> RESERVED_PROPERTIES.forEach(name -> next.property(name, "-9223372036854775809"));
      case 2 ->
          RESERVED_PROPERTIES.forEach(name -> next.property(name, "\u001b[31m\r\nERROR\u2028"));
      case 3 -> RESERVED_PROPERTIES.forEach(name -> next.property(name, ""));
      case 4 -> next.property("odd", "list 9:x").property("floatvalve-type-odd", "list");
      case 5 ->
          next.property("odd", "9".repeat(LARGE_CHARS)).property("floatvalve-type-odd", "decimal");
      case 6 -> next.property("large", "x".repeat(LARGE_CHARS));
      case 7 -> next.key("");
      case 8 -> next.keyBytes(new byte[] {0, -1}).orderingKey(new byte[0]);
      case 9 -> next.value(null);
      default -> next.eventTime(Long.MAX_VALUE);
    }
    try {
      next.send();
      return Kind.CONFIRMED;
    } catch (PulsarClientException e) {
      return Kind.UNKNOWN;
    }
  }

  @Override
  public void close() {
    try {
      client.close();
    } catch (PulsarClientException e) {
      System.out.println("cannot close the client that publishes the hostile messages: " + e);
    }
  }
}
