package io.floatvalve.benchmarks.ways;

import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import io.floatvalve.benchmarks.ways.Way.Baseline;
import io.floatvalve.benchmarks.ways.Way.Counts;
import io.floatvalve.benchmarks.ways.Way.Run;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The list of ways. Its counts make a run last a few tenths of a second. */
final class Ways {
  private static final int THREADS = 64;

  private static final Map<Broker.Kind, Counts> PIPELINED =
      counts(new Counts(12_000, 300, 12_000), new Counts(100_000, 300, 60_000));
  private static final Map<Broker.Kind, Counts> REPUBLISHED =
      counts(new Counts(6_000, 150, 6_000), new Counts(8_000, 150, 4_000));
  private static final Map<Broker.Kind, Counts> BACKLOG =
      counts(new Counts(25_000, 500, 0), new Counts(100_000, 500, 0));
  private static final Map<Broker.Kind, Counts> ONE_CALLER = counts(new Counts(500, 80, 12));
  private static final Map<Broker.Kind, Counts> MANY_CALLERS = counts(new Counts(2_048, 128, 192));

  static final List<Way> ALL =
      Stream.of(publishing(), consuming(), spring(), failures(), requests())
          .flatMap(List::stream)
          .toList();

  private Ways() {}

  private static List<Way> publishing() {
    Baseline plain = new Baseline("plain client", trial -> Publishing.async(trial, trial.plain()));
    Run async = trial -> Publishing.async(trial, library(trial.connect()));
    List<Way> ways = new ArrayList<>();
    ways.add(blocking("publish", ONE_CALLER, Callers.platform(1)));
    ways.add(blocking("publish-64", MANY_CALLERS, Callers.platform(THREADS)));
    if (Callers.hasVirtualThreads()) {
      ways.add(blocking("publish-virtual", MANY_CALLERS, Callers.virtual()));
    }
    ways.add(new Way("publish-async", async, plain, PIPELINED));
    ways.add(nearby("publish-all", Publishing::all, plain));
    ways.add(
        nearby(
            "publish-json",
            trial -> Publishing.json(trial, Order.CODEC),
            new Baseline(
                "`publishAsync` with Jackson by hand",
                trial -> Publishing.json(trial, Order.BY_HAND))));
    ways.add(
        nearby(
            "publish-observed",
            trial -> Publishing.async(trial, library(trial.connectObserved())),
            new Baseline("`publishAsync`", async)));
    return ways;
  }

  private static Way blocking(String name, Map<Broker.Kind, Counts> counts, Callers callers) {
    return new Way(
            name,
            trial -> Publishing.blocking(trial, trial.floatvalve(), callers),
            new Baseline(
                "plain client", trial -> Publishing.blocking(trial, trial.plain(), callers)),
            counts)
        .onlyNearby();
  }

  private static List<Way> consuming() {
    Run start = trial -> Reading.start(trial, builder -> builder);
    Baseline ours = new Baseline("`start`", start);
    return List.of(
        new Way("start", start, new Baseline("plain client", Reading::plain), PIPELINED),
        nearby("non-blocking", Reading::nonBlocking, ours),
        nearby("batch", Reading::batches, ours),
        new Way("pull", Reading::pull, ours, PIPELINED),
        nearby("ordered", Reading::ordered, ours),
        nearby("ordered-by", Reading::orderedByKey, ours),
        nearby("timeout-and-back-off", Reading::guarded, ours),
        nearby("rate-limit", Reading::rateLimited, ours),
        nearby("consume-observed", Reading::observed, ours),
        nearby(
            "consume-json",
            trial -> Reading.json(trial, Order.CODEC),
            new Baseline(
                "`start` with Jackson by hand", trial -> Reading.json(trial, Order.BY_HAND))),
        new Way(
            "new-consumer",
            trial -> Reading.newConsumer(trial, trial.floatvalve()),
            new Baseline("plain client", trial -> Reading.newConsumer(trial, trial.plain())),
            BACKLOG));
  }

  private static List<Way> spring() {
    Baseline spring = new Baseline("Spring's listener", SpringListeners::springs);
    return List.of(
        nearby("floatvalve-listener", SpringListeners::floatvalves, spring),
        nearby("switched-listener", SpringListeners::switched, spring).onlyOnRabbit());
  }

  private static List<Way> failures() {
    Baseline twice = new Baseline("plain relay, then reading", Failures::relayAndRead);
    Baseline relay = new Baseline("plain relay", Failures::relay);
    Baseline ours = new Baseline("`dead-letter`", Failures::deadLetter);
    return List.of(
        new Way("retry", Failures::retry, twice, REPUBLISHED),
        new Way("dead-letter", Failures::deadLetter, relay, REPUBLISHED),
        new Way("replay", Operation.REPLAY::throughApi, ours, REPUBLISHED),
        new Way("list", Operation.LIST::throughApi, ours, REPUBLISHED),
        new Way("delete", Operation.DELETE::throughApi, ours, REPUBLISHED),
        new Way("replay-command", Operation.REPLAY::throughCommand, ours, REPUBLISHED).onlyNearby(),
        new Way("list-command", Operation.LIST::throughCommand, ours, REPUBLISHED).onlyNearby(),
        new Way("delete-command", Operation.DELETE::throughCommand, ours, REPUBLISHED)
            .onlyNearby());
  }

  private static List<Way> requests() {
    return List.of(
        request("request", ONE_CALLER, new Requests(Trial.QUORUM, Callers.platform(1))),
        request("request-64", MANY_CALLERS, new Requests(Trial.QUORUM, Callers.platform(THREADS))),
        request("request-classic", ONE_CALLER, new Requests(Trial.CLASSIC, Callers.platform(1)))
            .onlyNearby());
  }

  private static Way request(String name, Map<Broker.Kind, Counts> counts, Requests requests) {
    Baseline template = new Baseline("`RabbitTemplate`", requests::withTemplate);
    return new Way(name, requests::withFloatvalve, template, counts).onlyOnRabbit();
  }

  private static Way nearby(String name, Run run, Baseline baseline) {
    return new Way(name, run, baseline, PIPELINED).onlyNearby();
  }

  private static Library library(Messaging messaging) {
    return new FloatvalveLibrary(messaging, new Usage());
  }

  private static Map<Broker.Kind, Counts> counts(Counts both) {
    return counts(both, both);
  }

  private static Map<Broker.Kind, Counts> counts(Counts rabbit, Counts pulsar) {
    return Map.of(Broker.Kind.RABBIT, rabbit, Broker.Kind.PULSAR, pulsar);
  }
}
