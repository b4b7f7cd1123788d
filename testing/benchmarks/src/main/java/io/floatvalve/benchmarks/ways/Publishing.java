package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import java.io.IOException;

/** The runs that publish to an empty queue, and count the confirms. */
final class Publishing {
  private Publishing() {}

  static Progress blocking(Trial trial, Library library, Callers callers) throws Exception {
    trial.createQueue(trial.queue, Trial.QUORUM);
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
    trial.createQueue(trial.queue, Trial.QUORUM);
    Progress progress = trial.progress();
    library.publish(trial.queue, new byte[trial.bytes], progress);
    return progress;
  }

  static Progress json(Trial trial, Codec<Order> codec) throws Exception {
    trial.createQueue(trial.queue, Trial.QUORUM);
    Publisher<Order> publisher = trial.connect().publisher(trial.queue, codec).open();
    Order order = Order.ofSize(trial.bytes);
    Progress progress = trial.progress();
    FloatvalveLibrary.publishEach(progress, number -> publisher.publishAsync(order));
    return progress;
  }
}
