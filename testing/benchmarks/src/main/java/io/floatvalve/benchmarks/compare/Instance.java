package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.compare.Row.Publishing;
import io.floatvalve.benchmarks.compare.Row.Trouble;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.benchmarks.library.Library;
import java.io.IOException;
import java.net.ConnectException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Does the work of a row with one library, from one start of the service until it closes. */
final class Instance {
  enum Ending {
    RESTART,
    KILL,
    LAST_MESSAGE
  }

  private static final int FIRST_CALL_LIMIT_MILLIS = 1_000;

  /** A consumer cannot see that its messages are lost, so it gives up after this time. */
  private static final int SILENCE_LIMIT_MILLIS = 25_000;

  private final Row row;
  private final QueueNames names;
  private final Journal journal;
  private final Ending ending;
  private final Library library;
  private final List<Library.Sender> senders = new ArrayList<>();
  private final Library.@Nullable Sender forwarder;
  private final Callbacks callbacks;
  private final @Nullable SecondJob secondJob;
  private final long openNanos;
  private volatile int firstCallMillis = Integer.MAX_VALUE;
  private volatile int lastCallMillis;
  private volatile boolean closing;
  private int startMillis;

  Instance(Row row, QueueNames names, Callable<Library> connect, Journal journal, Ending ending)
      throws Exception {
    this.row = row;
    this.names = names;
    this.journal = journal;
    this.ending = ending;
    long begin = System.nanoTime();
    library = connect.call();
    for (int i = 0; i < row.idleConsumers; i++) {
      library.listen(names.empty(), number -> {});
    }
    for (int i = 0; i < row.idlePublishers; i++) {
      var unused = library.openSender(names.empty());
    }
    callbacks = new Callbacks(library, row.callbackMillis);
    secondJob = row.hasSecondJob ? new SecondJob(library, names.secondJob()) : null;
    forwarder = row.forwards ? library.openSender(names.forwarded()) : null;
    if (row.publishing != Publishing.BACKLOG) {
      for (String queue : names.sources(row)) {
        senders.add(library.openSender(queue));
      }
      startConsumers();
    }
    openNanos = System.nanoTime() - begin;
  }

  /** The consumers of a backlog start only now, because that begins their work. */
  void start() throws IOException {
    long begin = System.nanoTime();
    if (row.publishing == Publishing.BACKLOG) {
      startConsumers();
    }
    journal.keepHighest(Figure.START, (openNanos + System.nanoTime() - begin) / 1_000_000);
    startMillis = journal.millis();
    if (secondJob != null) {
      secondJob.start();
    }
  }

  /** Also returns when all messages are finished, after the row's limit, or after a close. */
  void workUntil(BooleanSupplier condition) throws InterruptedException {
    long limit = row.limit().toMillis();
    BooleanSupplier isOver = () -> closing || journal.millis() >= limit || condition.getAsBoolean();
    if (row.publishing != Publishing.BACKLOG) {
      publishUntil(isOver);
    }
    while (!journal.isComplete() && !isOver.getAsBoolean()) {
      Thread.sleep(20);
    }
  }

  /** The time of a consumer counts from its first call, unless that is long in coming. */
  boolean hasWorkedFor(int millis) {
    int latest = startMillis + (row.consuming == Consuming.NONE ? 0 : FIRST_CALL_LIMIT_MILLIS);
    return journal.millis() >= Math.min(firstCallMillis, latest) + millis;
  }

  boolean isStuck() {
    return row.consuming != Consuming.NONE
        && journal.millis() >= Math.max(startMillis, lastCallMillis) + SILENCE_LIMIT_MILLIS;
  }

  private void publishUntil(BooleanSupplier isOver) throws InterruptedException {
    int step = row.publishing == Publishing.LIST ? row.listSize : 1;
    for (int first = 0; first < row.messages; first += step) {
      if (journal.outcome(first) != Journal.Outcome.NOT_PUBLISHED) {
        continue;
      }
      TimeUnit.MILLISECONDS.sleep((long) row.plannedMillis.applyAsInt(first) - journal.millis());
      if (isOver.getAsBoolean()) {
        return;
      }
      if (row.publishing == Publishing.LIST) {
        publishList(IntStream.range(first, Math.min(first + step, row.messages)).boxed().toList());
      } else {
        publish(first);
      }
    }
  }

  private void publishList(List<Integer> numbers) {
    numbers.forEach(journal::recordPublishing);
    Set<Integer> failed = senders.get(0).sendAll(numbers);
    int end = journal.millis();
    numbers.forEach(each -> journal.recordOutcome(each, !failed.contains(each), end));
  }

  private void publish(int number) {
    Library.Sender sender = senders.get(number % senders.size());
    int called = journal.millis();
    journal.recordPublishing(number);
    if (row.publishing == Publishing.BLOCKING) {
      journal.recordOutcome(number, sender.send(number), journal.millis());
    } else {
      callbacks.add(
          sender.sendAsync(number),
          confirmed -> journal.recordOutcome(number, confirmed, journal.millis()));
    }
    endCall(called);
  }

  private void startConsumers() throws IOException {
    if (row.consuming != Consuming.NONE) {
      for (String queue : names.sources(row)) {
        library.startConsumer(queue, this::handle);
      }
    }
  }

  private void handle(List<Integer> numbers) throws IOException, InterruptedException {
    int now = journal.millis();
    lastCallMillis = now;
    if (now < firstCallMillis) {
      firstCallMillis = now;
    }
    if (isDatabaseDown(now)) {
      throw new ConnectException("The handler's database does not answer");
    }
    if (numbers.stream().filter(each -> fails(each, now)).count() > 0) {
      throw new IOException("The handler cannot process this message yet");
    }
    boolean hangs = ending == Ending.KILL && row.has(Trouble.OUTAGE_UNTIL_LAST_START);
    TimeUnit.MILLISECONDS.sleep(hangs ? row.limit().toMillis() : row.callMillis(numbers.size()));
    if (forwarder != null && !numbers.stream().allMatch(forwarder::send)) {
      throw new IOException("The forwarded message was not confirmed");
    }
    numbers.forEach(each -> journal.recordHandled(each, journal.millis()));
  }

  private boolean isDatabaseDown(int millis) {
    return row.has(Trouble.HANDLER_OUTAGE)
        ? millis >= Row.OUTAGE_START_MILLIS && millis < Row.OUTAGE_END_MILLIS
        : ending == Ending.RESTART && row.has(Trouble.OUTAGE_UNTIL_LAST_START);
  }

  private boolean fails(int number, int millis) {
    return row.has(Trouble.RETRIES)
        ? number % 10 == 0 && journal.recordFailure(number)
        : row.hasFailingKey(number) && millis < Row.OUTAGE_END_MILLIS;
  }

  void close() throws IOException {
    closing = true;
    if (secondJob != null) {
      secondJob.cancel();
    }
    int called = journal.millis();
    library.close();
    callbacks.close();
    endCall(called);
  }

  private void endCall(int calledMillis) {
    journal.keepHighest(Figure.LONGEST_CALL, (long) journal.millis() - calledMillis);
  }
}
