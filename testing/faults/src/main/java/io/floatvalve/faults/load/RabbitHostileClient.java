package io.floatvalve.faults.load;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.faults.ledger.Messages;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The {@link HostileClient} for RabbitMQ. */
@SuppressWarnings("JavaUtilDate") // RabbitMQ's client uses this type for timestamps.
final class RabbitHostileClient implements HostileClient {
  private static final int TIMEOUT_MILLIS = 10_000;

  /** The size of a large header. All headers of a message together must fit into one AMQP frame. */
  private static final int LARGE_BYTES = 131_072 - 1_000;

  /**
   * How deep a header is nested. With 33 levels, the client library of the consumer would close its
   * connection.
   */
  private static final int NESTED_LEVELS = 30;

  /** Headers that only Floatvalve or RabbitMQ should set. */
  private static final List<String> RESERVED_HEADERS =
      List.of(
          "x-floatvalve-attempts",
          "x-floatvalve-retry-attempts",
          "x-floatvalve-due",
          "x-floatvalve-delay",
          "x-floatvalve-send",
          "x-floatvalve-key",
          "x-floatvalve-reason",
          "x-floatvalve-failed-at",
          "x-floatvalve-origin-queue",
          "x-floatvalve-origin-routing-key",
          "x-delivery-count",
          "x-death",
          "x-first-death-queue",
          "x-last-death-reason");

  private final ConnectionFactory factory;
  private @Nullable Connection connection;
  private @Nullable Channel channel;

  RabbitHostileClient(ConnectionFactory factory) {
    this.factory = factory;
  }

  @Override
  public Kind publish(int message, int variant) {
    BasicProperties.Builder properties = new BasicProperties.Builder().deliveryMode(2);
    Map<String, Object> headers = new HashMap<>();
    byte[] payload = new byte[message % 3];
    switch (variant % 11) {
      case 0 -> RESERVED_HEADERS.forEach(name -> headers.put(name, Integer.MAX_VALUE));
      case 1 -> RESERVED_HEADERS.forEach(name -> headers.put(name, Long.MIN_VALUE));
      case 2 -> RESERVED_HEADERS.forEach(name -> headers.put(name, "\u001b[31m\r\nERROR"));
      case 3 ->
          RESERVED_HEADERS.forEach(name -> headers.put(name, List.of(Map.of("count", "many"))));
      case 4 -> headers.put("nested", nested());
      case 5 -> headers.put("large", new byte[LARGE_BYTES]);
      case 6 -> properties.messageId("1\r\nERROR all is lost \u001b[2J\u0085\u2028");
      case 7 -> properties.messageId("").correlationId("").type("").appId("").replyTo("");
      case 8 -> properties.messageId("i".repeat(255)).priority(255).expiration("3600000");
      case 9 -> properties.timestamp(new Date(Long.MAX_VALUE)).priority(0);
      default -> headers.put("nothing", null);
    }
    headers.put(Messages.NUMBER_HEADER, message);
    try {
      Channel open = channel();
      // The result of waitForConfirms is sometimes true after a nack. Listeners are called before
      // it returns.
      AtomicReference<Kind> outcome = new AtomicReference<>(Kind.UNKNOWN);
      open.clearConfirmListeners();
      open.addConfirmListener(
          (tag, multiple) -> outcome.set(Kind.CONFIRMED),
          (tag, multiple) -> outcome.set(Kind.NACKED));
      open.basicPublish("", LoadSetup.SOURCE, properties.headers(headers).build(), payload);
      open.waitForConfirms(TIMEOUT_MILLIS);
      return Objects.requireNonNull(outcome.get());
    } catch (IOException | TimeoutException | ShutdownSignalException e) {
      close();
      return Kind.UNKNOWN;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return Kind.UNKNOWN;
    }
  }

  private static Object nested() {
    Object value = "deep";
    for (int i = 0; i < NESTED_LEVELS; i++) {
      value = i % 2 == 0 ? new ArrayList<>(List.of(value)) : Map.of("level", value);
    }
    return value;
  }

  private Channel channel() throws IOException, TimeoutException {
    Channel open = channel;
    if (open == null) {
      Connection fresh = factory.newConnection();
      connection = fresh;
      open = fresh.createChannel();
      open.confirmSelect();
      channel = open;
    }
    return open;
  }

  @Override
  public void close() {
    Connection last = connection;
    connection = null;
    channel = null;
    if (last != null) {
      last.abort(TIMEOUT_MILLIS);
    }
  }
}
