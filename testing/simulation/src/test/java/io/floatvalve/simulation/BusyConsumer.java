package io.floatvalve.simulation;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessagingException;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.simulation.broker.Instance;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A drawn consumer of {@link RandomPairs}, which counts its running calls and its successes. */
final class BusyConsumer {
  private enum Handler {
    BLOCKING,
    NON_BLOCKING,
    BATCH,
    PULL
  }

  /** What a handler does after its work. One that closes must first acknowledge its messages. */
  private record Task(Runnable action, boolean closes, CompletableFuture<Void> done) {}

  final MessageConsumer consumer;
  private final RandomSetUp setUp;
  private final String queue;
  private final Handler handler;
  private final double seconds;
  private final boolean fails;
  private final Publisher<byte[]> results; // or null
  private final List<Integer> successes = new ArrayList<>();
  private final List<Task> tasks = new ArrayList<>();
  private int calls;
  private int callsWithATask;
  private int callsThatClose;
  private boolean atRest;
  private boolean closing;
  private boolean mayRepeat;

  BusyConsumer(RandomSetUp setUp, Instance instance, String queue) {
    this.setUp = setUp;
    this.queue = queue;
    handler = setUp.note(queue, setUp.oneOf(Handler.values()));
    seconds = setUp.note("calls of up to", setUp.oneOf(0.003, 0.2, 1.0));
    fails = setUp.draw("failures", 3);
    results = setUp.draw("publishes results", 3) ? instance.publisher("results").open() : null;
    ConsumerBuilder<byte[]> builder = instance.consumer(queue).retryDelays(Time.seconds(0.03));
    if (setUp.draw("orderedBy", 4)) {
      builder.orderedBy(Message::key);
    }
    if (!pulls()) {
      builder.concurrency(setUp.note("concurrency", setUp.oneOf(1, 2, 8)));
    }
    for (int i = 0; i < 10; i++) {
      storeAMessage();
    }
    consumer =
        switch (handler) {
          case BLOCKING -> builder.start(each -> handle(List.of(each)));
          case NON_BLOCKING -> builder.startNonBlocking(this::handleInBackground);
          case BATCH -> builder.startBatch(3, Time.seconds(0.01), this::handle);
          case PULL -> builder.pull();
        };
    if (consumer instanceof PullConsumer<?> source) {
      Time.inBackground(() -> poll(source));
    }
  }

  boolean pulls() {
    return handler == Handler.PULL;
  }

  void storeAMessage() {
    int number = successes.size();
    successes.add(0);
    setUp.broker.store(
        queue, Message.builder(new byte[100]).messageId("" + number).key("k" + number % 5).build());
  }

  /** Returns false if no handler has come to run the action. */
  boolean runInHandler(Runnable action, boolean closes) {
    if (pulls() || handler == Handler.NON_BLOCKING || (handler == Handler.BATCH && fails)) {
      return false; // the single calls of a failed batch count as one handler, so they would go on
    }
    Task task = new Task(action, closes, new CompletableFuture<>());
    tasks.add(task);
    if (!Time.within(1, () -> !tasks.contains(task)) && tasks.remove(task)) {
      return false;
    }
    task.done.join();
    return true;
  }

  /** Nothing waits for the messages that the application holds from a pull consumer. */
  void expectClose() {
    closing = true;
    mayRepeat |= pulls();
  }

  /** Must be called if a {@code close} has too little time for the running calls. */
  void giveUp() {
    mayRepeat = true;
  }

  /** Nobody waits for a handler that closes, and a handler does not wait for one that pauses. */
  void requireRest(boolean byHandler, String method) {
    int excused = byHandler ? callsWithATask : callsThatClose;
    atRest = !mayRepeat && !pulls();
    setUp.require(!atRest || calls <= excused, method + " waits for the handlers of " + queue);
  }

  void allowCalls() {
    atRest &= closing;
  }

  void finishOnAnotherInstance() {
    Instance next = setUp.broker.connect();
    next.consumer(queue).start(this::countSuccess);
    setUp.require(
        Time.within(60, () -> setUp.broker.messages(queue).isEmpty()), "all messages are handled");
    next.close();
    for (int number = 0; number < successes.size(); number++) {
      int count = successes.get(number);
      setUp.require(
          count == 1 || (count > 1 && mayRepeat),
          "message %d of %s succeeds once, not %d times".formatted(number, queue, count));
    }
  }

  private void handle(List<? extends Delivery<?>> batch) {
    begin();
    try {
      work(batch);
      if (!tasks.isEmpty()) {
        run(tasks.remove(0), batch);
      }
    } finally {
      calls--;
    }
  }

  private CompletableFuture<?> handleInBackground(Delivery<?> delivery) {
    begin();
    return CompletableFuture.runAsync(() -> work(List.of(delivery)), Time::inBackground)
        .whenComplete((result, failure) -> calls--);
  }

  private void poll(PullConsumer<?> source) {
    while (true) {
      Delivery<?> delivery = null;
      try {
        delivery = source.poll(Time.seconds(1));
        if (delivery == null) {
          Time.sleep(0.05); // while the consumer is closing, poll does not wait
        } else {
          handle(List.of(delivery));
          delivery.ack();
        }
      } catch (ArithmeticException e) {
        delivery.retry();
      } catch (InterruptedException | MessagingException e) {
        setUp.require(closing, "poll() works until close(), but has thrown " + e);
        return;
      }
    }
  }

  private void begin() {
    calls++;
    setUp.require(!atRest, "no handler of " + queue + " starts after pause() or close()");
  }

  private void work(List<? extends Delivery<?>> batch) {
    Time.sleep(seconds * setUp.random.nextDouble());
    if (fails && setUp.random.nextInt(5) == 0) {
      throw new ArithmeticException();
    }
    if (results != null) {
      results.publish(new byte[1]);
    }
    batch.forEach(this::countSuccess);
  }

  private void run(Task task, List<? extends Delivery<?>> batch) {
    int closes = task.closes ? 1 : 0;
    callsWithATask++;
    callsThatClose += closes;
    if (task.closes) {
      batch.forEach(Delivery::ack);
    }
    task.action.run();
    Time.sleep(setUp.oneOf(0.0, 0.05));
    callsWithATask--;
    callsThatClose -= closes;
    task.done.complete(null);
  }

  private void countSuccess(Delivery<?> delivery) {
    int number = Integer.parseInt(delivery.message().messageId());
    successes.set(number, successes.get(number) + 1);
  }

  @Override
  public String toString() {
    return queue;
  }
}
