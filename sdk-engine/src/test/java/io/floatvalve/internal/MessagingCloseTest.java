package io.floatvalve.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.internal.consume.FakeConsumeBroker;
import io.floatvalve.internal.consume.SimulatedMessaging;
import io.floatvalve.internal.publish.FakePublishBroker;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.ReceiveSession;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * A {@code Messaging} waits for running handlers and callbacks before it closes. A handler or
 * callback that closes it must not cause a deadlock.
 */
@Timeout(60)
final class MessagingCloseTest {
  private static final Duration MINUTES = Duration.ofMinutes(5);

  /** Combines the simulated brokers for publishers and for consumers. */
  private record FakeBrokers(FakePublishBroker publishing, FakeConsumeBroker consuming)
      implements Broker {
    FakeBrokers() {
      this(new FakePublishBroker(), new FakeConsumeBroker());
    }

    @Override
    public String describe() {
      return "a simulated broker";
    }

    @Override
    public PublishLink openPublish(PublishRequest request, PublishLink.Listener listener) {
      return publishing.openPublish(request, listener);
    }

    @Override
    public ReceiveSession newReceiveSession() {
      return consuming.newReceiveSession();
    }

    @Override
    public void close(Duration timeout) {
      consuming.close(timeout);
    }
  }

  private final FakeBrokers broker = new FakeBrokers();
  private final Messaging messaging = new SimulatedMessaging(broker, MessagingSettings.DEFAULTS);
  private final CountDownLatch closed = new CountDownLatch(2);

  private void closeMessaging() {
    boolean unused = messaging.close(MINUTES);
    closed.countDown();
  }

  private void awaitClosed() throws InterruptedException {
    assertThat(closed.await(20, TimeUnit.SECONDS)).isTrue();
  }

  @Test
  void closeInTwoHandlers_doesNotDeadlock() throws Exception {
    CyclicBarrier bothRunning = new CyclicBarrier(2);
    // Each handler calls close while the handler of the other consumer is running.
    for (String queue : new String[] {"a", "b"}) {
      messaging
          .consumer(queue)
          .start(
              delivery -> {
                int unused = bothRunning.await();
                closeMessaging();
              });
    }

    broker.consuming.publish(2);

    awaitClosed();
  }

  @Test
  void closeInTwoCallbacks_doesNotDeadlock() throws Exception {
    CyclicBarrier bothRunning = new CyclicBarrier(2);
    Publisher<byte[]> publisher = messaging.publisher("a").open();
    for (int i = 0; i < 2; i++) {
      var unused =
          publisher
              .publishAsync(new byte[1])
              .thenRun(
                  () -> {
                    try {
                      bothRunning.await();
                    } catch (Exception e) {
                      throw new IllegalStateException(e);
                    }
                    closeMessaging();
                  });
    }
    // Confirm after `thenRun`. Otherwise, the callbacks would run in the thread of this test.
    broker.publishing.confirm(2);

    awaitClosed();
  }

  @Test
  void closeInAHandlerAndACallback_doesNotDeadlock() throws Exception {
    CyclicBarrier bothRunning = new CyclicBarrier(2);
    Publisher<byte[]> publisher = messaging.publisher("a").open();
    messaging
        .consumer("a")
        .start(
            delivery -> {
              int unused = bothRunning.await();
              closeMessaging();
            });

    broker.consuming.publish(1);
    var unusedCallback =
        publisher
            .publishAsync(new byte[1])
            .thenRun(
                () -> {
                  try {
                    int unused = bothRunning.await();
                  } catch (Exception e) {
                    throw new IllegalStateException(e);
                  }
                  closeMessaging();
                });
    // Confirm after `thenRun`. Otherwise, the callback would run in the thread of this test.
    broker.publishing.confirm(1);

    awaitClosed();
  }
}
