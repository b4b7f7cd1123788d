package io.floatvalve.pulsar.internal.client;

import io.floatvalve.internal.base.Daemons;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Closes Pulsar clients, without the 2 seconds for which their network threads would idle. */
public final class ClientCloser {
  private static final Logger LOG = LoggerFactory.getLogger(ClientCloser.class);

  /** The client's own closing still has tasks for these threads. */
  private static final long IDLE_MILLIS = 150;

  private static final long LONGEST_MILLIS = 15_000;

  private ClientCloser() {}

  /** Ends the connections at once, so producers and consumers must have been closed before. */
  public static void close(
      List<PulsarClient> clients, SharedTimer timer, ClientSettings settings, Duration timeout) {
    List<CompletableFuture<Void>> closing = new ArrayList<>();
    for (PulsarClient each : clients) {
      if (!settings.sharesThreads()) {
        shortenIdleTime(each);
      }
      closing.add(each.closeAsync());
    }
    try {
      CompletableFuture.allOf(closing.toArray(CompletableFuture[]::new))
          .thenRunAsync(timer::stop, ClientCloser::inBackground)
          .get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      shutDownInBackground(clients, timer);
    } catch (ExecutionException | TimeoutException e) {
      shutDownInBackground(clients, timer);
    }
  }

  /**
   * The first request to end the threads sets their idle time. This needs reflection, because the
   * package of Netty depends on whether the client is shaded.
   */
  private static void shortenIdleTime(PulsarClient client) {
    try {
      Method threads = client.getClass().getMethod("eventLoopGroup");
      threads
          .getReturnType()
          .getMethod("shutdownGracefully", long.class, long.class, TimeUnit.class)
          .invoke(threads.invoke(client), IDLE_MILLIS, LONGEST_MILLIS, TimeUnit.MILLISECONDS);
    } catch (ReflectiveOperationException | RuntimeException e) {
      LOG.debug("this version of Pulsar's client needs 2 s to close", e);
    }
  }

  private static void shutDownInBackground(List<PulsarClient> clients, SharedTimer timer) {
    inBackground(
        () -> {
          clients.forEach(ClientCloser::shutDown);
          timer.stop();
        });
  }

  private static void inBackground(Runnable task) {
    Daemons.named("floatvalve-pulsar-close", task).start();
  }

  private static void shutDown(PulsarClient client) {
    try {
      client.shutdown();
    } catch (PulsarClientException | RuntimeException e) {
      LOG.debug("closing a Pulsar client failed: {}", ClientErrors.describe(e));
    }
  }
}
