package io.floatvalve.rabbitmq.internal.connection;

import io.floatvalve.internal.util.HttpProbe;
import io.floatvalve.rabbitmq.internal.address.Endpoint;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Ends an attempt to connect to the management port. That server silently waits for the rest of an
 * HTTP request, so the attempt would only time out.
 */
final class ManagementPortCheck {
  static final String PROBLEM =
      "this port answers HTTP, so it is probably the management port. Use the port for AMQP, by"
          + " default 5672, or 5671 with TLS";

  private static final Duration PROBE_TIME = Duration.ofSeconds(2);
  private static final Executor WHEN_SLOW =
      CompletableFuture.delayedExecutor(3, TimeUnit.SECONDS, Runnable::run);

  private volatile boolean ended;
  private volatile boolean found;

  /** Opens a connection of its own, but only if the attempt takes unusually long. */
  void start(
      Endpoint endpoint, ClientFactory factory, String connectionName, AbortableSocket attempt) {
    Runnable probe =
        () -> {
          if (HttpProbe.answers(factory.tls(connectionName), endpoint.socketAddress(), PROBE_TIME)
              && !ended) {
            found = true;
            attempt.abort();
          }
        };
    WHEN_SLOW.execute(
        () -> {
          if (!ended) {
            Threads.start("floatvalve-rabbit-probe", probe);
          }
        });
  }

  void end() {
    ended = true;
  }

  boolean hasFound() {
    return found;
  }
}
