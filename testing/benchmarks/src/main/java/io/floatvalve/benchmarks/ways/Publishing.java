package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import io.floatvalve.pulsar.PulsarMessaging;
import java.io.IOException;
import java.util.Collections;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.BatcherBuilder;
import org.apache.pulsar.client.api.ProducerBuilder;

/** The runs that publish to an empty queue, and count the confirms. */
final class Publishing {
  private static final int LIST = 20_000;

  private Publishing() {}

  static Progress blocking(Trial trial, Library library, Callers callers) throws Exception {
    Library.Sender sender = library.openSender(trial.queue);
    return callers.measure(
        trial,
        number -> {
          if (!sender.send(number)) {
            throw new IOException("Message " + number + " was not confirmed");
          }
        });
  }

  static Progress async(Trial trial, Library library) throws Exception {
    Progress progress = trial.progress();
    library.publish(trial.queue, new byte[trial.bytes], progress);
    return progress;
  }

  static Progress lists(Trial trial) throws Exception {
    Publisher<byte[]> publisher = trial.connect().publisher(trial.queue).open();
    byte[] payload = new byte[trial.bytes];
    return Progress.of(trial.messages, () -> publishInLists(publisher, payload, trial.messages));
  }

  private static int publishInLists(Publisher<byte[]> publisher, byte[] payload, int messages) {
    for (int left = messages; left > 0; left -= LIST) {
      publisher.publishAll(Collections.nCopies(Math.min(left, LIST), payload));
    }
    return messages;
  }

  static Progress plainKeys(Trial trial, Usage usage) throws Exception {
    return async(trial, trial.plain(usage.messages(trial.bytes, Publishing::keyOf)));
  }

  static Progress keysInOrder(Trial trial) throws Exception {
    return keys(trial, producer -> {});
  }

  static Progress mixedKeys(Trial trial) throws Exception {
    return keys(trial, producer -> producer.batcherBuilder(BatcherBuilder.DEFAULT));
  }

  private static Progress keys(Trial trial, Consumer<ProducerBuilder<?>> configure)
      throws Exception {
    Publisher<byte[]> publisher =
        ((PulsarMessaging) trial.connect())
            .publisher(trial.queue)
            .configureProducer(configure)
            .open();
    byte[] payload = new byte[trial.bytes];
    Progress progress = trial.progress();
    FloatvalveLibrary.publishEach(
        progress,
        number -> publisher.publishAsync(Message.builder(payload).key(keyOf(number)).build()));
    return progress;
  }

  private static String keyOf(int number) {
    return "key-" + number;
  }

  static Progress json(Trial trial, Codec<Order> codec) throws Exception {
    Publisher<Order> publisher = trial.connect().publisher(trial.queue, codec).open();
    Order order = Order.ofSize(trial.bytes);
    Progress progress = trial.progress();
    FloatvalveLibrary.publishEach(progress, number -> publisher.publishAsync(order));
    return progress;
  }
}
