package io.floatvalve.simulation;

import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Two threads at a time close, pause, resume, flush or check a {@code Messaging} and its parts,
 * under traffic. A handler or a callback can be one of them.
 *
 * <p>No call may throw or hang, and none may report success before the work has ended. No message
 * may be lost, or be handled twice unless a {@code close} had too little time.
 */
final class RandomPairs extends RandomSetUp {
  private static final double LONG_TIMEOUT = 60;

  /** All running work ends within this time, so a call that takes longer hangs. */
  private static final double ENOUGH = 15;

  private enum Call {
    CLOSE,
    CLOSE_CONSUMER,
    CLOSE_PUBLISHER,
    PAUSE,
    PAUSE_CONSUMER,
    RESUME,
    RESUME_CONSUMER,
    FLUSH,
    HEALTH,
    EXPLAIN
  }

  private enum Caller {
    THREAD,
    HANDLER,
    CALLBACK
  }

  /** One half of a pair. A call of a single consumer goes to {@code target}. */
  private record Step(Call call, Caller caller, BusyConsumer target, double timeout) {
    boolean closes() {
      return call == Call.CLOSE || call == Call.CLOSE_CONSUMER;
    }

    /** In a handler, that would be a deadlock beside a callback that waits for the handlers. */
    boolean awaitsCallbacks() {
      return call == Call.FLUSH || call == Call.CLOSE_PUBLISHER;
    }

    boolean resumes() {
      return call == Call.RESUME || call == Call.RESUME_CONSUMER;
    }

    boolean isHurried() {
      return timeout < LONG_TIMEOUT;
    }
  }

  private final double closeTimeout = note("closeTimeout", oneOf(60.0, 60.0, 60.0, 0.1));
  private final List<BusyConsumer> consumers = new ArrayList<>();
  private final List<CompletableFuture<PublishOutcome>> outcomes = new ArrayList<>();
  private Instance instance;
  private Publisher<byte[]> publisher;
  private boolean closed;
  private boolean gaveUp; // a close has had too little time

  RandomPairs(long seed) {
    super(seed);
  }

  @Override
  String searchOption() {
    return "--pairs ";
  }

  @Override
  void play() throws InterruptedException {
    broker.style(note("style", oneOf(Style.values())));
    instance =
        broker.connect(MessagingSettings.DEFAULTS.withCloseTimeout(Time.seconds(closeTimeout)));
    instance.network.setRoundTrip(note("round trip", oneOf(0.0004, 0.0004, 0.02, 0.15)));
    publisher = instance.publisher("events").open();
    for (int i = oneOf(1, 1, 2); i > 0; i--) {
      consumers.add(new BusyConsumer(this, instance, "q" + i));
    }
    Thread traffic = Time.inBackground(this::sendTraffic);
    for (int i = oneOf(1, 2, 3); i > 0 && !closed; i--) {
      Time.sleep(random.nextDouble() / 2);
      playPair(drawStep(anyCall()), drawStep(anyCall()));
    }
    Step last = new Step(Call.CLOSE, Caller.THREAD, consumers.get(0), LONG_TIMEOUT);
    Step other = drawStep(oneOf(Call.CLOSE_CONSUMER, anyCall(), anyCall()));
    if (random.nextBoolean()) {
      playPair(last, other);
    } else {
      playPair(other, last);
    }
    traffic.join();

    Time.sleep(5); // the process ends
    consumers.forEach(BusyConsumer::finishOnAnotherInstance);
    require(outcomes.stream().allMatch(CompletableFuture::isDone), "each message has an outcome");
    long confirmed = outcomes.stream().filter(RandomPairs::isConfirmed).count();
    int stored = broker.messages("events").size();
    require(stored == confirmed || (gaveUp && stored > confirmed), "each event is stored once");
  }

  private static boolean isConfirmed(CompletableFuture<PublishOutcome> outcome) {
    return outcome.isDone() && outcome.join().kind() == Kind.CONFIRMED;
  }

  private void sendTraffic() {
    for (int i = 0; i < 30 && !closed; i++) {
      consumers.forEach(BusyConsumer::storeAMessage);
      var outcome = publisher.publishAsync(Message.of(new byte[100]));
      outcomes.add(outcome.whenComplete((result, failure) -> Time.sleep(oneOf(0.0, 0.0, 0.01))));
      Time.sleep(oneOf(0.0, 0.02, 0.2) * random.nextDouble());
    }
  }

  private Call anyCall() {
    return oneOf(Call.values());
  }

  private Step drawStep(Call call) {
    Caller caller = oneOf(Caller.THREAD, Caller.THREAD, Caller.HANDLER, Caller.CALLBACK);
    double timeout =
        switch (call) {
          case CLOSE, PAUSE, PAUSE_CONSUMER, FLUSH -> oneOf(0.0, 0.1, 60.0, 60.0, 60.0);
          case CLOSE_CONSUMER -> closeTimeout;
          default -> LONG_TIMEOUT;
        };
    return new Step(call, caller, anyConsumer(), timeout);
  }

  private BusyConsumer anyConsumer() {
    return consumers.get(random.nextInt(consumers.size()));
  }

  private void playPair(Step one, Step two) throws InterruptedException {
    consumers.forEach(BusyConsumer::storeAMessage);
    Time.sleep(0.1 * random.nextDouble());
    double delay = oneOf(0.0, 0.005, 0.05, 0.3) * random.nextDouble();
    Thread other =
        Time.inBackground(
            () -> {
              Time.sleep(delay);
              play(two, one);
            });
    play(one, two);
    other.join();
    consumers.forEach(BusyConsumer::allowCalls);
    instance.resume();
  }

  private void play(Step step, Step other) {
    if (step.caller == Caller.HANDLER
        && !(step.awaitsCallbacks() && other.caller == Caller.CALLBACK)
        && anyConsumer().runInHandler(() -> call(step, other, Caller.HANDLER), step.closes())) {
      return;
    }
    if (step.caller == Caller.CALLBACK) {
      // The engine does not run the callback if this thread joins the future.
      var done = publisher.publishAsync(new byte[1]);
      outcomes.add(done);
      var called = done.thenRun(() -> call(step, other, Caller.CALLBACK));
      require(Time.within(2 * LONG_TIMEOUT, called::isDone), "the callback ends");
    } else {
      call(step, other, Caller.THREAD);
    }
  }

  private void call(Step step, Step other, Caller caller) {
    String name = "%s(%s, %s) by a %s".formatted(step.call, step.target, step.timeout, caller);
    happens(name);
    double start = Time.now();
    try {
      callAndJudge(step, other, caller);
    } catch (RuntimeException e) {
      require(false, name + " does not throw " + e + " at " + e.getStackTrace()[0]);
    }
    // After a resume, new calls can keep a pause waiting.
    double limit = other.resumes() ? step.timeout : Math.min(step.timeout, ENOUGH);
    require(Time.now() - start < limit + 3 + SLACK, name + " returns in time");
  }

  private void callAndJudge(Step step, Step other, Caller caller) {
    BusyConsumer target = step.target;
    List<CompletableFuture<PublishOutcome>> earlier = List.copyOf(outcomes);
    // A callback cannot wait for the outcomes behind its own, and nobody waits for one that does.
    boolean awaitsOutcomes = caller != Caller.CALLBACK && other.caller != Caller.CALLBACK;
    boolean published = false;
    switch (step.call) {
      case CLOSE -> published = closeMessaging(step, other, caller);
      case CLOSE_CONSUMER -> closeConsumer(step, other, caller);
      case CLOSE_PUBLISHER -> {
        publisher.close();
        published = true;
      }
      case PAUSE ->
          judgePause(instance.pause(Time.seconds(step.timeout)), consumers, step, other, caller);
      case PAUSE_CONSUMER ->
          judgePause(
              target.consumer.pause(Time.seconds(step.timeout)),
              List.of(target),
              step,
              other,
              caller);
      case RESUME -> instance.resume();
      case RESUME_CONSUMER -> target.consumer.resume();
      case FLUSH -> {
        published = publisher.flush(Time.seconds(step.timeout));
        require(published || step.isHurried(), "flush() succeeds");
      }
      case HEALTH -> repeat(this::checkHealth);
      case EXPLAIN -> repeat(instance::explain);
    }
    require(
        !published || !awaitsOutcomes || earlier.stream().allMatch(CompletableFuture::isDone),
        "earlier messages have an outcome, and their callbacks have run");
  }

  private boolean closeMessaging(Step step, Step other, Caller caller) {
    closed = true;
    gaveUp |= step.isHurried() && other.closes();
    consumers.forEach(BusyConsumer::expectClose);
    boolean complete = instance.close(Time.seconds(step.timeout));
    gaveUp |= !complete && step.isHurried();
    // The close of a handler or callback returns at once if another thread is closing already.
    boolean mayFail =
        gaveUp
            || (caller != Caller.THREAD && other.closes())
            || Stream.of(step, other).anyMatch(each -> each.closes() && each.isHurried())
            || consumers.stream().anyMatch(BusyConsumer::pulls);
    require(complete || mayFail, "close() succeeds");
    if (complete) {
      consumers.forEach(each -> each.requireRest(caller == Caller.HANDLER, "close()"));
      require(instance.health().status() == Health.Status.DOWN, "health is DOWN after close()");
    } else if (step.isHurried()) {
      consumers.forEach(BusyConsumer::giveUp);
    }
    return complete;
  }

  private void closeConsumer(Step step, Step other, Caller caller) {
    step.target.expectClose();
    if (step.isHurried()) {
      gaveUp = true;
      step.target.giveUp();
    }
    step.target.consumer.close();
    // A handler does not wait if another thread is closing already.
    if (caller != Caller.HANDLER && !(other.call == Call.CLOSE && other.isHurried())) {
      step.target.requireRest(false, "the consumer's close()");
    }
  }

  private void judgePause(
      boolean idle, List<BusyConsumer> paused, Step step, Step other, Caller caller) {
    if (other.resumes()) {
      return;
    }
    boolean mayFail = step.isHurried() || gaveUp || (other.closes() && other.isHurried());
    require(idle || mayFail || paused.stream().anyMatch(BusyConsumer::pulls), "pause() succeeds");
    if (idle) {
      paused.forEach(each -> each.requireRest(caller == Caller.HANDLER, "pause()"));
    }
  }

  private void checkHealth() {
    var unused = instance.health();
    var unusedToo = instance.metrics();
  }

  /** A check takes no time, so only a loop meets the other call at each of its stages. */
  private void repeat(Runnable check) {
    double interval = oneOf(0.0, 0.002, 0.05);
    for (int i = 0; i < 20; i++) {
      check.run();
      Time.sleep(interval);
    }
  }
}
