package io.floatvalve.benchmarks.compare;

import java.io.IOException;
import java.net.ConnectException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/** Does the work of a row with one library. */
final class Service {
  private final Row row;
  private final List<String> queues;
  private final Callable<Library> connect;
  private final Ledger ledger;
  private final List<Library.Sender> senders = new ArrayList<>();
  private final Set<Integer> failedOnce = ConcurrentHashMap.newKeySet();
  private Library library;
  private volatile long startNanos;
  private int longestCallMillis;

  /** Opens everything that can be opened without starting the work. */
  Service(Row row, List<String> queues, Callable<Library> connect, Ledger ledger) throws Exception {
    this.row = row;
    this.queues = queues;
    this.connect = connect;
    this.ledger = ledger;
    library = connect.call();
    if (row.publishing != Row.Publishing.BACKLOG) {
      for (String queue : queues) {
        senders.add(library.openSender(queue));
      }
      startConsumers();
    } else {
      loadClassesOfTheConsumer();
    }
  }

  /** Loading them takes as long as a small backlog, and would hide a change in its time. */
  private void loadClassesOfTheConsumer() throws Exception {
    try (Library other = connect.call()) {
      other.startConsumer(emptyQueueBeside(queues), numbers -> {});
    }
  }

  static String emptyQueueBeside(List<String> queues) {
    return "empty." + queues.get(0);
  }

  /** Returns when all messages are finished, or after the row's limit. */
  void run() throws Exception {
    startNanos = System.nanoTime();
    switch (row.publishing) {
      case BACKLOG -> startConsumers();
      case LIST -> publishList();
      case ASYNC, BLOCKING ->
          IntStream.range(0, row.messages).takeWhile(each -> hasTime()).forEach(this::publish);
    }
    if (row.trouble == Row.Trouble.RESTART) {
      await(ledger::isHalfHandled);
      close();
      library = connect.call();
      startConsumers();
    }
    await(ledger::isComplete);
  }

  private void publishList() {
    List<Integer> numbers = IntStream.range(0, row.messages).boxed().toList();
    Set<Integer> failed = senders.get(0).sendAll(numbers);
    int end = millis();
    numbers.forEach(each -> ledger.recordOutcome(each, !failed.contains(each), end));
  }

  private void publish(int number) {
    long planned = startNanos + row.plannedMillis.applyAsInt(number) * 1_000_000L;
    while (planned - System.nanoTime() > 0) {
      LockSupport.parkNanos(planned - System.nanoTime());
    }
    Library.Sender sender = senders.get(number % senders.size());
    int called = millis();
    if (row.publishing == Row.Publishing.BLOCKING) {
      ledger.recordOutcome(number, sender.send(number), millis());
    } else {
      var unused =
          sender
              .sendAsync(number)
              .thenAccept(confirmed -> ledger.recordOutcome(number, confirmed, millis()));
    }
    endCall(called);
  }

  private void startConsumers() throws IOException {
    if (row.consuming != Row.Consuming.NONE) {
      for (String queue : queues) {
        library.startConsumer(queue, this::handle);
      }
    }
  }

  private void handle(List<Integer> numbers) throws IOException, InterruptedException {
    if (numbers.stream().anyMatch(this::fails)) {
      throw new ConnectException("The handler's database does not answer");
    }
    TimeUnit.MILLISECONDS.sleep(row.handlerMillis);
    numbers.forEach(each -> ledger.recordHandled(each, millis()));
  }

  private boolean fails(int number) {
    return switch (row.trouble) {
      case FAILING_KEY -> row.hasFailingKey(number) && millis() < Row.OUTAGE_END_MILLIS;
      case HANDLER_OUTAGE ->
          millis() >= Row.OUTAGE_START_MILLIS && millis() < Row.OUTAGE_END_MILLIS;
      case RETRIES -> number % 10 == 0 && failedOnce.add(number);
      case NONE, LATE_CONFIRMS, BROKER_OUTAGE, RESTART -> false;
    };
  }

  void close() throws IOException {
    int called = millis();
    library.close();
    endCall(called);
  }

  /** Returns the longest call that has published one message, or has closed the library. */
  long longestCallMillis() {
    return longestCallMillis;
  }

  private void endCall(int calledMillis) {
    longestCallMillis = Math.max(longestCallMillis, millis() - calledMillis);
  }

  private void await(BooleanSupplier condition) throws InterruptedException {
    while (!condition.getAsBoolean() && hasTime()) {
      Thread.sleep(20);
    }
  }

  private boolean hasTime() {
    return millis() < row.limit().toMillis();
  }

  private int millis() {
    return (int) ((System.nanoTime() - startNanos) / 1_000_000);
  }
}
