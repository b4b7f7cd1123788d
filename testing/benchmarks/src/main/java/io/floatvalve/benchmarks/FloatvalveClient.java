package io.floatvalve.benchmarks;

import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;

/** Floatvalve with its default settings. */
final class FloatvalveClient implements Client {
  private final Messaging messaging;

  FloatvalveClient(Messaging messaging) {
    this.messaging = messaging;
  }

  @Override
  public void publish(String queue, byte[] payload, Progress progress) throws Exception {
    try (Publisher<byte[]> publisher = messaging.publisher(queue).open()) {
      for (int i = 0; i < progress.total(); i++) {
        int message = i;
        progress.awaitPlannedTime(i);
        var unused =
            publisher
                .publishAsync(payload)
                .thenAccept(
                    outcome -> {
                      if (outcome.kind() == PublishOutcome.Kind.CONFIRMED) {
                        progress.countMessage(message);
                      }
                    });
      }
      progress.awaitAllMessages();
    }
  }

  @Override
  public void consume(String queue, Progress progress) throws Exception {
    MessageConsumer consumer =
        messaging
            .consumer(queue)
            .subscription(SUBSCRIPTION)
            .start(delivery -> progress.countMessage(0));
    progress.awaitAllMessages();
    consumer.close();
  }

  @Override
  public void close() {
    messaging.close();
  }
}
