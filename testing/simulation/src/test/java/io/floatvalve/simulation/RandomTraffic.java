package io.floatvalve.simulation;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.PlainSender;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;

/**
 * Checks that the window is no disadvantage. The same traffic is sent without a window, and then by
 * a publisher. If every message is confirmed within a quarter of the timeout without a window, the
 * publisher must have each confirmed within the timeout.
 *
 * <p>It draws bursts, pauses, lists, mixed sizes, a timeout, and the broker's distance, delay and
 * speed. Where Pulsar's confirms are very late, the rule applies only with the default timeout.
 */
final class RandomTraffic extends RandomSetUp {
  private static final double DEFAULT_TIMEOUT = 30;
  private static final int MAX_STEP_BYTES = 50_000_000;
  private static final Map<Integer, Message> MESSAGES = new HashMap<>();

  /** Some messages after a pause. {@code interval} is the time between two of them. */
  private record Step(
      double pause, double confirmDelay, List<Integer> sizes, double interval, boolean isList) {}

  private final List<Step> steps = new ArrayList<>();
  private Style style;
  private boolean hasDefaultTimeout;
  private double timeout;
  private double roundTrip;
  private double slowest;

  RandomTraffic(long seed) {
    super(seed);
  }

  /** A delayed thread would use up a short timeout, with or without a window. */
  @Override
  double chanceOfDelays() {
    return 0;
  }

  @Override
  String searchOption() {
    return "--window ";
  }

  @Override
  void play() {
    style = note("style", oneOf(Style.values()));
    hasDefaultTimeout = draw("default timeout", 3);
    timeout = hasDefaultTimeout ? DEFAULT_TIMEOUT : note("timeout", oneOf(1, 2, 5, 10, 30, 60));
    roundTrip = note("round trip", oneOf(0.0004, 0.0004, 0.02, 0.1, 0.25));
    broker.style(style).setSpeed(note("messages a second", oneOf(300, 3_000, 30_000, 30_000)));
    Instance instance = broker.connect();
    instance.network.setRoundTrip(roundTrip);
    instance.network.setSpeed(note("bytes a second", oneOf(1e5, 1e6, 1e7, 1e8, 1e9, 1e9)));
    drawSteps();

    sendWithoutAWindow(new PlainSender(instance.network));
    if (note("slowest without a window", slowest) > timeout / 4) {
      judged = false;
    } else if (!isBeyondTheBoundary()) {
      publish(instance);
      require(slowest <= timeout, "each is confirmed within the timeout, not after " + slowest);
    } else if (hasDefaultTimeout) {
      publish(instance);
    } else {
      judged = false;
    }
  }

  /** The boundary that {@code docs/operators-pulsar.md} states. */
  private boolean isBeyondTheBoundary() {
    double latency = roundTrip + steps.stream().mapToDouble(Step::confirmDelay).max().orElseThrow();
    return style == Style.PULSAR && latency > Math.min(timeout, DEFAULT_TIMEOUT) / 15;
  }

  private void drawSteps() {
    double delay = 0;
    for (int i = oneOf(1, 2, 3, 4); i > 0; i--) {
      delay =
          oneOf(
              delay,
              delay,
              0.0,
              timeout / 16 * random.nextDouble(),
              timeout / 4 * random.nextDouble());
      double pause = note("then a pause of", oneOf(0.0, 0.0, 0.3, 1.0, 5.0, 100.0));
      note("confirms late by", delay);
      if (random.nextInt(3) == 0) {
        int perSecond = note("each second", oneOf(1, 10, 100));
        steps.add(
            new Step(pause, delay, drawSizes(perSecond * oneOf(1, 5, 15)), 1.0 / perSecond, false));
      } else {
        steps.add(
            new Step(
                pause,
                delay,
                drawSizes(oneOf(1, 20, 200, 200, 1_000, 2_500)),
                0,
                draw("a list", 3)));
      }
    }
  }

  private List<Integer> drawSizes(int count) {
    int usual = oneOf(100, 100, 1_000, 1_000, 50_000, 1_000_000);
    int rare = oneOf(usual, usual, 0, 200_000, 4_000_000);
    List<Integer> sizes = new ArrayList<>();
    for (long sum = 0;
        sizes.size() < count && sum < MAX_STEP_BYTES;
        sum += sizes.get(sizes.size() - 1)) {
      sizes.add(random.nextInt(50) == 0 ? rare : usual);
    }
    note(sizes.size() + " of " + usual + " bytes, a few of", rare);
    return sizes;
  }

  private void sendWithoutAWindow(PlainSender sender) {
    runSteps(
        size -> sender.send("q", size),
        sizes ->
            sizes.stream()
                .map(each -> sender.send("q", each))
                .toList()
                .get(sizes.size() - 1)
                .join());
  }

  private void publish(Instance instance) {
    PublisherBuilder<Integer> builder = instance.publisher("q", new SizeCodec());
    Publisher<Integer> publisher =
        (hasDefaultTimeout ? builder : builder.timeout(Time.seconds(timeout))).open();
    runSteps(size -> publisher.publishAsync(size).thenAccept(this::judge), publisher::publishAll);
  }

  private void judge(PublishOutcome outcome) {
    if (outcome instanceof PublishOutcome.Unconfirmed failed) {
      require(false, "each is confirmed, not " + failed.kind() + ": " + failed.detail());
    }
  }

  private void runSteps(
      IntFunction<CompletableFuture<Void>> send, Consumer<List<Integer>> sendAll) {
    slowest = 0;
    List<CompletableFuture<Void>> outcomes = new ArrayList<>();
    for (Step step : steps) {
      Time.sleep(step.pause);
      broker.delayConfirms(step.confirmDelay);
      if (step.isList) {
        Runnable stop = startClock();
        sendAll.accept(step.sizes);
        stop.run();
      } else {
        for (int size : step.sizes) {
          Runnable stop = startClock();
          outcomes.add(send.apply(size).thenRun(stop));
          Time.sleep(step.interval);
        }
      }
    }
    CompletableFuture.allOf(outcomes.toArray(CompletableFuture<?>[]::new)).join();
  }

  private Runnable startClock() {
    double start = Time.now();
    return () -> slowest = Math.max(slowest, Time.now() - start);
  }

  /** Turns a size into a message of that size. */
  private static final class SizeCodec implements Codec<Integer> {
    @Override
    public Message encode(Integer size) {
      return MESSAGES.computeIfAbsent(size, unused -> Message.of(new byte[size]));
    }

    @Override
    public Integer decode(Message message) {
      return message.payload().length;
    }
  }
}
