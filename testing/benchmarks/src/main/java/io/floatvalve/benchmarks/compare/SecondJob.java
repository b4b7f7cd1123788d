package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.library.Library;
import java.io.IOException;

/** A burst with callbacks, which shares the client of a service. Its messages are not measured. */
final class SecondJob {
  private static final int MESSAGES = 4_000;
  private static final int CALLBACK_MILLIS = 5;

  private final Library.Sender sender;
  private final Callbacks callbacks;
  private volatile boolean cancelled;

  SecondJob(Library library, String queue) throws IOException {
    sender = library.openSender(queue);
    callbacks = new Callbacks(library, CALLBACK_MILLIS);
  }

  void start() {
    new Thread(this::publish, "second-job").start();
  }

  private void publish() {
    for (int number = 0; number < MESSAGES && !cancelled; number++) {
      callbacks.add(sender.sendAsync(number), confirmed -> {});
    }
  }

  /** Drops the remaining work, which would otherwise count as the time of the service's close. */
  void cancel() {
    cancelled = true;
    callbacks.stopBlocking();
    callbacks.close();
  }
}
