package io.floatvalve.benchmarks.broker;

import io.floatvalve.testkit.PulsarRest;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;

/** Reads what the subscription of a run has not acknowledged, with Pulsar's own client. */
record PulsarBacklog(PulsarRest rest, PulsarClient client) {
  private static final int SILENCE_MILLIS = 50;
  private static final Duration LIMIT = Duration.ofMinutes(2);

  /** Reads each partition of a topic, and its retry topic. */
  void drain(String topic, Consumer<byte[]> reader) throws IOException {
    List<String> parts =
        Pattern.compile("persistent://public/default/" + Pattern.quote(topic) + "(-[^\"]+)?(?=\")")
            .matcher(rest.send("GET", "persistent/public/default", ""))
            .results()
            .map(MatchResult::group)
            .toList();
    for (String part : parts) {
      if (hasBacklog(part)) {
        drainPart(part, reader);
      }
    }
  }

  /** The consumer is exclusive, so it also receives the retries that are not yet due. */
  private void drainPart(String topic, Consumer<byte[]> reader) throws IOException {
    Instant deadline = Instant.now().plus(LIMIT);
    try (var consumer =
        client
            .newConsumer()
            .topic(topic)
            .subscriptionName(Broker.SUBSCRIPTION)
            .acknowledgmentGroupTime(SILENCE_MILLIS / 5, TimeUnit.MILLISECONDS)
            .subscribe()) {
      while (Instant.now().isBefore(deadline)) {
        Message<byte[]> message = consumer.receive(SILENCE_MILLIS, TimeUnit.MILLISECONDS);
        if (message != null) {
          reader.accept(message.getData());
          consumer.acknowledgeCumulative(message);
        } else if (!hasBacklog(topic)) {
          return;
        }
      }
    }
    throw new IOException("The backlog of " + topic + " could not be read in time");
  }

  private boolean hasBacklog(String topic) {
    return rest.backlog(topic, Broker.SUBSCRIPTION) > 0;
  }
}
