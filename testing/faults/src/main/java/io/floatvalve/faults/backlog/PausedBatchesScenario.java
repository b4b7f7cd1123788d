package io.floatvalve.faults.backlog;

import io.floatvalve.MessageConsumer;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Violation;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.faults.run.Waiting;
import io.floatvalve.pulsar.PulsarMessaging;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * Pauses one of two instances five times while they handle batched messages, on a Pulsar broker
 * without batch index acknowledgement. Such a broker redelivers a whole batch if a part of it is
 * unacknowledged. No message may be handled twice.
 */
public final class PausedBatchesScenario extends Scenario {
  private static final int PAUSES = 5;
  private static final int MESSAGES_PER_PAUSE = 800;

  private final PulsarBroker broker =
      own(PulsarBroker.start("acknowledgmentAtBatchIndexLevelEnabled=false"));

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    try (PulsarClient plain = broker.connectPlainly();
        Producer<byte[]> producer =
            plain
                .newProducer()
                .topic(name)
                .batchingMaxMessages(draw.oneOf("batch size", List.of(10, 50, 200)))
                .batchingMaxPublishDelay(100, TimeUnit.MILLISECONDS)
                .create();
        PulsarMessaging healthy = broker.connect();
        PulsarMessaging other = broker.connect()) {
      start(healthy, name, ledger);
      MessageConsumer paused = start(other, name, ledger);
      for (int i = 0; i < PAUSES; i++) {
        publish(producer, i * MESSAGES_PER_PAUSE, ledger);
        Thread.sleep(draw.random().nextInt(300));
        paused.pause(Duration.ofSeconds(5));
        ledger.count("pauses");
        Thread.sleep(2_500);
        paused.resume();
      }
      Waiting.until(() -> ledger.missing().isEmpty(), Duration.ofMinutes(1));
      ledger.duplicates().forEach(number -> ledger.judge(number, Violation.HANDLED_TWICE, true));
    }
  }

  private static void publish(Producer<byte[]> producer, int first, Ledger ledger) {
    List<CompletableFuture<?>> sent = new ArrayList<>();
    for (int i = 0; i < MESSAGES_PER_PAUSE; i++) {
      int number = first + i;
      sent.add(PulsarBroker.send(producer, number).thenRun(() -> ledger.confirmed(number)));
    }
    sent.forEach(CompletableFuture::join);
  }

  private static MessageConsumer start(PulsarMessaging instance, String topic, Ledger ledger) {
    return instance
        .consumer(topic)
        .subscription("service")
        .start(
            delivery -> {
              Thread.sleep(30);
              ledger.handled(delivery.value(), delivery.message().headers());
            });
  }
}
