package io.floatvalve.benchmarks.idle;

import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** A consumer and a publisher for each of some queues or topics, with one of the libraries. */
final class Clients {
  static final String FLOATVALVE = "Floatvalve";
  static final String PLAIN = "plain";

  private static final int LIMIT_SECONDS = 120;

  private final Address broker;
  private final Usage usage;
  private final List<String> names;
  private final List<Library.Sender> senders = new ArrayList<>();
  private final Semaphore handled = new Semaphore(0);
  private final AtomicInteger published = new AtomicInteger();

  Clients(String url, boolean deadLetters, List<String> names) {
    broker = new Address(url, null);
    usage = new Usage().deadLettersForListeners(deadLetters);
    this.names = names;
  }

  int count() {
    return names.size();
  }

  /** Publishes to the queue or topic with this index, and waits for the confirm. */
  void publish(int index) {
    if (!senders.get(index).send(0)) {
      throw new IllegalStateException("a message was not confirmed");
    }
    published.incrementAndGet();
  }

  void awaitHandled() throws InterruptedException {
    if (!handled.tryAcquire(published.getAndSet(0), LIMIT_SECONDS, TimeUnit.SECONDS)) {
      throw new IllegalStateException("some messages were not handled");
    }
  }

  /** Starts one after the other, with a first message for each. Returns their connection. */
  AutoCloseable start(String libraryName) throws Exception {
    Messaging messaging = libraryName.equals(FLOATVALVE) ? broker.connect() : null;
    Library library =
        messaging == null ? Library.plain(broker, usage) : new FloatvalveLibrary(messaging, usage);
    for (String name : names) {
      library.listen(name, number -> handled.release());
      senders.add(library.openSender(name));
      publish(senders.size() - 1);
    }
    return messaging == null ? library : messaging;
  }
}
