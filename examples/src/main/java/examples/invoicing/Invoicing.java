package examples.invoicing;

import io.floatvalve.Messaging;
import io.floatvalve.Outages;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;

/**
 * Stores an invoice in PostgreSQL for each order that arrives from RabbitMQ or Pulsar. The file
 * {@code examples/README.md} lists its environment variables.
 */
public final class Invoicing {
  private static final int HANDLERS = 8;

  private Invoicing() {}

  public static void main(String[] args) throws Exception {
    String brokerUri = required("BROKER_URI");
    var invoices = new Invoices(required("DATABASE_URL"), HANDLERS);
    Messaging messaging =
        brokerUri.startsWith("pulsar")
            ? PulsarMessaging.create(brokerUri)
            : RabbitMessaging.create(brokerUri);
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(
                () -> {
                  messaging
                      .close(); // waits for the running handlers, which still need the database
                  invoices.close();
                }));
    try {
      start(messaging, invoices);
    } catch (IOException | RuntimeException e) {
      System.err.println("The service cannot start: " + e);
      System.exit(1); // a consumer that has started would keep the process alive
    }
  }

  private static void start(Messaging messaging, Invoices invoices) throws IOException {
    messaging.logLatencies(
        Path.of(optional("LATENCY_FOLDER", "latency")), Duration.ofSeconds(1), 100_000_000);
    messaging.declare("invoicing");
    messaging
        .consumer("invoicing", JsonCodec.of(Order.class))
        .subscription("invoices") // only Pulsar needs it
        .concurrency(HANDLERS)
        .backOffOn(Outages.database()) // orders wait for the database,
        .maxOutage(Duration.ofHours(2)) // and use no attempts for two hours
        .retryDelays(Duration.ofMillis(200), Duration.ofSeconds(1))
        .maxAttempts(3)
        .deadLetter("invoicing.dead")
        .start(delivery -> invoices.store(delivery.value()));

    int port = Integer.parseInt(optional("HEALTH_PORT", "8080"));
    HealthEndpoint.start(
        new InetSocketAddress(optional("HEALTH_HOST", "127.0.0.1"), port), messaging);
  }

  private static String required(String name) {
    return Objects.requireNonNull(System.getenv(name), "Set the environment variable " + name);
  }

  private static String optional(String name, String otherwise) {
    return System.getenv().getOrDefault(name, otherwise);
  }
}
