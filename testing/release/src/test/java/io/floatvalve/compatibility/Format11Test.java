package io.floatvalve.compatibility;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.MessageConsumer;
import io.floatvalve.Publisher;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.net.ConnectException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * A retry with the start of its {@code maxOutage} passes through 0.7.0. Afterwards, a time that has
 * gone on is over at the first call, and one that has begun anew at the second.
 */
@Timeout(value = 10, unit = MINUTES)
@Execution(ExecutionMode.CONCURRENT)
final class Format11Test {
  private static final String RELEASE = "499b2c6e";
  private static final Programs programs = new Programs(RELEASE, OutageWithoutItsTime.class);

  private final String source = "orders-" + UUID.randomUUID();

  @TempDir Path folder;

  @Test
  @NeedsRabbit
  void retryOfTheRelease_beginsTheTimeAnew_onRabbit(RabbitNode node) throws Exception {
    assertThat(callsAfterTheRelease(Storage.DEFAULT_QUEUE, node.uri(), false)).isEqualTo(2);
  }

  @Test
  @NeedsPulsar
  void retryOfTheRelease_keepsTheTime_onPulsar(PulsarNode node) throws Exception {
    assertThat(callsAfterTheRelease(Storage.TOPIC, node.serviceUrl(), false)).isEqualTo(1);
  }

  @Test
  @NeedsPulsar
  void replayOfTheRelease_beginsTheTimeAnew_althoughItCopiesTheProperty(PulsarNode node)
      throws Exception {
    assertThat(callsAfterTheRelease(Storage.TOPIC, node.serviceUrl(), true)).isEqualTo(2);
  }

  private int callsAfterTheRelease(Storage storage, String uri, boolean replays) throws Exception {
    try (Orders orders = Orders.declare(storage, uri, source);
        Publisher<byte[]> publisher = orders.messaging().publisher(source).open();
        MessageConsumer consumer = startFailing(orders, Duration.ofHours(1), new AtomicInteger())) {
      publisher.publish(Orders.message("first"));
      orders.awaitResults("requeued", 1);
      assertThat(consumer.pause(Duration.ofMinutes(1))).isTrue();
    }

    String[] arguments = {storage.name(), uri, source, folder.toString(), "" + replays};
    programs.run(RELEASE, OutageWithoutItsTime.class, folder, arguments);

    AtomicInteger calls = new AtomicInteger();
    try (Orders orders = Orders.declare(storage, uri, source)) {
      var unused = startFailing(orders, Duration.ofMillis(1), calls);
      orders.awaitResults("dead_lettered", 1);
    }
    return calls.get();
  }

  private MessageConsumer startFailing(Orders orders, Duration maxOutage, AtomicInteger calls) {
    return orders
        .consumer(source)
        .deadLetter(source + ".dead")
        .maxAttempts(1)
        .backOffOn(ConnectException.class)
        .maxOutage(maxOutage)
        .start(
            delivery -> {
              calls.incrementAndGet();
              throw new ConnectException("the database is down");
            });
  }
}
