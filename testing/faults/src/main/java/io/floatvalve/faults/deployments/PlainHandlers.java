package io.floatvalve.faults.deployments;

import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/**
 * The threads of an instance that uses the plain client. Each key has one of them, and a failed
 * message is tried again in place, so the instance never returns a message before it closes.
 */
final class PlainHandlers {
  private static final int THREADS = 16;

  interface ClientCall {
    void run() throws IOException;
  }

  private final Deployment deployment;
  private final Work work;
  private final int instance;
  private final List<ExecutorService> threads =
      Stream.generate(Executors::newSingleThreadExecutor).limit(THREADS).toList();
  private final ExecutorService receiver = Executors.newSingleThreadExecutor();
  private final AtomicInteger unfinished = new AtomicInteger();
  private volatile boolean stopped;

  PlainHandlers(Deployment deployment, Work work, int instance) {
    this.deployment = deployment;
    this.work = work;
    this.instance = instance;
  }

  /** Calls {@code receive} until the instance stops, whenever few messages are unfinished. */
  void repeatWhileFewerThan(int messages, ClientCall receive) {
    receiver.execute(
        () -> {
          try {
            while (!stopped) {
              if (unfinished.get() < messages) {
                receive.run();
              } else {
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
              }
            }
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
  }

  synchronized void submit(Work.Item item, ClientCall acknowledge) {
    int hash =
        switch (deployment.order()) {
          case NONE -> item.number();
          case ALL -> 0;
          case BY_KEY -> deployment.keyOf(item.number()).hashCode();
        };
    int used = deployment.style() == Deployment.Style.PULL ? 1 : THREADS;
    if (!stopped) {
      unfinished.incrementAndGet();
      threads.get(Math.floorMod(hash, used)).execute(() -> handle(item, acknowledge));
    }
  }

  private void handle(Work.Item item, ClientCall acknowledge) {
    try {
      while (!stopped) {
        if (work.call(instance, List.of(item))) {
          acknowledge.run();
          return;
        }
        LockSupport.parkNanos(Deployment.RETRY_DELAY.toNanos());
      }
    } catch (IOException | ShutdownSignalException e) {
      LoggerFactory.getLogger(PlainHandlers.class).debug("The broker will repeat a message", e);
    } finally {
      unfinished.decrementAndGet();
    }
  }

  /** Starts no further call, and waits for the running ones. */
  void stop() throws InterruptedException {
    synchronized (this) {
      stopped = true;
    }
    for (ExecutorService each : Stream.concat(Stream.of(receiver), threads.stream()).toList()) {
      each.shutdown();
      if (!each.awaitTermination(1, TimeUnit.MINUTES)) {
        throw new IllegalStateException("a call of the plain client does not end");
      }
    }
  }
}
