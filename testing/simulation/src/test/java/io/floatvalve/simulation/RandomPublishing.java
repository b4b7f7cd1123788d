package io.floatvalve.simulation;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Some threads publish, while the network and the broker have faults. */
final class RandomPublishing extends RandomSetUp {
  /** The outcome of each message, or null while it has none. A message is "thread number". */
  private final Map<String, Kind> outcomes = new LinkedHashMap<>();

  private Instance instance;
  private Publisher<String> publisher;
  private double timeout;
  private boolean resends;
  private boolean mustConfirmAll = true;

  RandomPublishing(long seed) {
    super(seed);
  }

  @Override
  void play() throws InterruptedException {
    Style style = note("style", oneOf(Style.values()));
    broker.style(style).partitions(style == Style.PULSAR && draw("3 partitions", 3) ? 3 : 1);
    instance = broker.connect();
    instance.network.setRoundTrip(note("round trip", oneOf(0.0004, 0.0004, 0.02, 0.2)));
    open();
    List<Thread> threads = new ArrayList<>();
    for (int i = note("threads", oneOf(1, 2, 4)); i > 0; i--) {
      String name = "t" + i;
      threads.add(Time.inBackground(() -> publishSome(name)));
    }
    for (int i = oneOf(0, 0, 1, 2, 4); i > 0; i--) {
      Time.sleep(oneOf(0.0, 0.001, 0.02, 0.3) * random.nextDouble());
      causeAFault(style);
    }
    boolean closedEarly = draw("early close", 4);
    if (closedEarly) {
      Time.sleep(oneOf(0.001, 0.02, 0.3) * random.nextDouble());
      mustConfirmAll = false;
      closeInTime(instance, oneOf(0.0, 0.1, 5.0));
    }
    for (Thread each : threads) {
      each.join();
    }
    if (!closedEarly) {
      requireThatItContinues();
      closeInTime(instance, 5);
    }
    require(Time.within(SLACK, () -> !outcomes.containsValue(null)), "each has an outcome");
    judgeWhatIsStored();
  }

  private void open() {
    timeout = note("timeout", oneOf(0.5, 2.0, 30.0));
    resends = draw("resendUnconfirmed", 3);
    PublisherBuilder<String> builder =
        instance
            .publisher("q", Codec.text())
            .timeout(Time.seconds(timeout))
            .resendUnconfirmed(resends)
            .maxInFlight(note("maxInFlight", oneOf(1, 5, 10_000, 10_000)));
    if (draw("memoryLimit", 4)) {
      builder.memoryLimit(40);
      mustConfirmAll = false; // a callback does not wait for room
    }
    if (draw("rateLimit", 4)) {
      RateLimit limit = RateLimit.messagesPerSecond(200);
      builder.rateLimit(draw("perPartition", 2) ? limit.perPartition() : limit);
    }
    mustConfirmAll &= timeout == 30;
    publisher = builder.blockIfQueueFull(!draw("never blocks", 4)).open();
  }

  private void causeAFault(Style style) {
    mustConfirmAll = false;
    double seconds = oneOf(0.0, 0.05, 1.0, 3.0);
    switch (random.nextInt(6)) {
      case 0, 1 -> {
        resends |= style == Style.PULSAR;
        instance.network.cut(happens("cut", seconds));
      }
      case 2 -> instance.network.stall(happens("stall", seconds));
      case 3 -> broker.freeze(0, happens("freeze", seconds));
      case 4 -> {
        broker.setFull(true);
        Time.sleep(happens("full", seconds / 10));
        broker.setFull(false);
      }
      default -> {
        broker.delayConfirms(happens("late confirms", seconds));
        broker.setQuota("q", note("quota", oneOf(20, 1_000_000)));
      }
    }
  }

  private void publishSome(String thread) {
    for (int number = 0; number < 24; ) {
      List<String> some =
          IntStream.range(number, number + oneOf(1, 2, 8)).mapToObj(i -> thread + " " + i).toList();
      number += some.size();
      switch (random.nextInt(6)) {
        case 0 -> publishAndWait(some.subList(0, 1), false, () -> publisher.publish(some.get(0)));
        case 1 -> publishAndWait(some, true, () -> publisher.publishAll(some));
        default -> some.forEach(each -> publishAsync(each, random.nextInt(10) == 0));
      }
      if (random.nextInt(6) == 0 && publisher.flush(Time.seconds(oneOf(0.001, 1.0)))) {
        require(some.stream().noneMatch(this::lacksOutcome), "flush() waits for the callbacks");
      }
      Time.sleep(oneOf(0.0, 0.0, 0.002, 0.05));
    }
  }

  private boolean lacksOutcome(String message) {
    return outcomes.containsKey(message) && outcomes.get(message) == null;
  }

  private void publishAndWait(List<String> messages, boolean isList, Runnable call) {
    double start = Time.now();
    messages.forEach(each -> outcomes.put(each, Kind.CONFIRMED));
    try {
      call.run();
    } catch (PublishException e) {
      e.unconfirmed().forEach(each -> outcomes.put(text(each.message()), each.kind()));
    }
    double timeoutBegan = isList ? Math.max(start, instance.network.lastAnswer()) : start;
    require(Time.now() - timeoutBegan < timeout + SLACK, "a call ends in time");
  }

  private void publishAsync(String message, boolean withAnotherInItsCallback) {
    double start = Time.now();
    outcomes.put(message, null);
    var unused =
        publisher
            .publishAsync(message)
            .whenComplete(
                (outcome, failure) -> {
                  require(failure == null, "a future completes normally, not with " + failure);
                  require(Time.now() - start < timeout + SLACK, "an outcome comes in time");
                  outcomes.put(message, outcome.kind());
                  if (withAnotherInItsCallback) {
                    publishAsync("after" + message.replace(' ', '-') + " 0", false);
                  }
                });
  }

  private void requireThatItContinues() {
    broker.delayConfirms(0);
    require(
        Time.within(60, () -> publisher.publishAsync("last").join().kind() == Kind.CONFIRMED),
        "a publisher continues after a fault");
    require(publisher.flush(Time.seconds(timeout + SLACK)), "flush() ends within the timeout");
    publisher.flush(Time.seconds(timeout)); // for the messages of callbacks
  }

  private void judgeWhatIsStored() {
    List<String> stored = broker.messages("q").stream().map(RandomPublishing::text).toList();
    outcomes.forEach(
        (message, kind) -> {
          int copies = Collections.frequency(stored, message);
          String facts = message + " is " + kind + ", and stored " + copies + " times";
          require(kind != Kind.CONFIRMED || copies > 0, facts);
          require(kind != Kind.NOT_SENT || copies == 0, facts);
          require(resends || copies <= 1, facts);
          require(kind == Kind.CONFIRMED || !mustConfirmAll, facts + ", without a fault");
        });
    if (!resends) {
      Map<String, Integer> last = new HashMap<>();
      for (String message : stored.stream().filter(outcomes::containsKey).toList()) {
        String[] parts = message.split(" ", 2);
        Integer before = last.put(parts[0], Integer.valueOf(parts[1]));
        require(before == null || before < last.get(parts[0]), message + " keeps its order");
      }
    }
  }

  private static String text(Message message) {
    return new String(message.payload(), StandardCharsets.UTF_8);
  }
}
