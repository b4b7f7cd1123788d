package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.broker.QueueSettings;
import io.floatvalve.benchmarks.library.Payloads;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The queues or topics of one run, which a plain client fills before it and reads after it. */
final class Queues implements Closeable {
  private final List<Broker.Queue> queues = new ArrayList<>();
  private final Broker.@Nullable Queue deadLetters;
  private final Broker.@Nullable Queue secondJob;

  Queues(Row row, QueueNames names, Broker broker) throws Exception {
    var settings = new QueueSettings(row.queueArguments, row.partitions, row.keys.batching());
    for (String name : names.sources(row)) {
      queues.add(broker.createQueue(name, settings));
    }
    if (row.publishing == Row.Publishing.BACKLOG) {
      for (int number = 0; number < row.messages; number++) {
        queues.get(number % queues.size()).publish(row.key(number), row.payload(number));
      }
    }
    for (Broker.Queue queue : queues) {
      queue.awaitConfirms();
      if (row.quota > 0) {
        queue.limitPublishRate(row.quota);
      }
    }
    var others = new QueueSettings(row.queueArguments, 1, QueueSettings.Batching.NONE);
    queues.add(broker.createQueue(names.empty(), others));
    if (row.forwards) {
      queues.add(broker.createQueue(names.forwarded(), others));
    }
    secondJob = row.hasSecondJob ? broker.createQueue(names.secondJob(), others) : null;
    deadLetters =
        row.hasDeadLetters ? broker.createQueue(names.deadLetters(), QueueSettings.DEFAULT) : null;
  }

  void drainTo(MessageFigures figures) throws Exception {
    for (Broker.Queue queue : queues) {
      queue.drain(payload -> figures.recordStored(Payloads.numberOf(payload)));
    }
    if (deadLetters != null) {
      deadLetters.drain(payload -> figures.recordDeadLetter(Payloads.numberOf(payload)));
    }
  }

  @Override
  public void close() throws IOException {
    try (deadLetters;
        secondJob) {
      for (Broker.Queue queue : queues) {
        queue.close();
      }
    }
  }
}
