package io.floatvalve.benchmarks.ways;

import static io.floatvalve.benchmarks.broker.Broker.Kind.PULSAR;
import static io.floatvalve.benchmarks.broker.Broker.Kind.RABBIT;
import static io.floatvalve.benchmarks.ways.Row.Setting.FAR;
import static io.floatvalve.benchmarks.ways.Row.Setting.LARGE;
import static io.floatvalve.benchmarks.ways.Row.Setting.SMALL;

import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Usage;
import io.floatvalve.benchmarks.ways.Way.Baseline;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The list of ways. One that only adds work in the client is measured on Pulsar alone, because
 * RabbitMQ's lower rate would hide that work.
 */
final class Ways {
  private static final int THREADS = 64;

  static final List<Way> ALL =
      Stream.of(publishing(), consuming(), spring(), failures(), requests())
          .flatMap(List::stream)
          .toList();

  private Ways() {}

  private static List<Way> publishing() {
    List<Way> ways = new ArrayList<>();
    ways.add(blocking("publish", Callers.platform(1)));
    if (Callers.hasVirtualThreads()) {
      ways.add(blocking("publish-virtual", Callers.virtual()));
    }
    ways.add(
        new Way(
                "publish-async",
                trial -> Publishing.async(trial, trial.floatvalve()),
                new Baseline("plain client", trial -> Publishing.async(trial, trial.plain())))
            .in(SMALL, LARGE));
    ways.add(
        new Way(
                "publish-json",
                trial -> Publishing.json(trial, Order.CODEC),
                new Baseline(
                    "`publishAsync` with Jackson by hand",
                    trial -> Publishing.json(trial, Order.BY_HAND)))
            .onlyOn(PULSAR));
    ways.add(
        new Way(
                "publish-observed",
                trial ->
                    Publishing.async(
                        trial, new FloatvalveLibrary(trial.connectObserved(), new Usage())),
                new Baseline("plain client, observed by hand", ObservedByHand::publish))
            .onlyOn(PULSAR));
    return ways;
  }

  private static Way blocking(String name, Callers callers) {
    return new Way(
        name,
        trial -> Publishing.blocking(trial, trial.floatvalve(), callers),
        new Baseline("plain client", trial -> Publishing.blocking(trial, trial.plain(), callers)));
  }

  private static List<Way> consuming() {
    Baseline plain = new Baseline("plain client", trial -> Reading.plain(trial, new Usage()));
    Baseline tuned =
        new Baseline(
            "plain client, tuned", trial -> Reading.plain(trial, new Usage().acknowledgeSooner()));
    Baseline ours = new Baseline("`start`", Reading::start);
    return List.of(
        new Way("start", Reading::start, plain).in(SMALL, LARGE).onlyOn(RABBIT),
        // Two seconds of large messages are gigabytes, and filling Pulsar with them times out.
        new Way("start", Reading::start, plain).onlyOn(PULSAR),
        new Way("start-beside-tuned", Reading::start, tuned).onlyOn(PULSAR),
        new Way("non-blocking", Reading::onAnotherThread, ours).onlyOn(PULSAR),
        new Way("non-blocking-done", Reading::withCompleteStages, ours).onlyOn(PULSAR),
        new Way("batch", Reading::batches, ours),
        new Way("pull", Reading::pull, ours),
        new Way("ordered-by", Reading::orderedByKey, ours),
        new Way("guarded", Reading::guarded, ours).onlyOn(PULSAR),
        new Way("consume-observed", Reading::observed, ours).onlyOn(PULSAR));
  }

  private static List<Way> spring() {
    Baseline spring = new Baseline("Spring's listener", SpringListeners::springs);
    return List.of(
        new Way("floatvalve-listener", SpringListeners::floatvalves, spring),
        new Way("switched-listener", SpringListeners::switched, spring).onlyOn(RABBIT));
  }

  private static List<Way> failures() {
    Baseline twice = new Baseline("plain relay, then reading", Failures::relayAndRead);
    Baseline relay = new Baseline("plain relay", Failures::relay);
    return List.of(
        new Way("retry", Failures::retry, twice).in(SMALL, FAR),
        new Way("dead-letter", Failures::deadLetter, relay).in(SMALL, LARGE, FAR),
        new Way("replay", Operation.REPLAY::throughApi, relay).in(SMALL, FAR),
        new Way("list-command", Operation.LIST::throughCommand, relay),
        new Way("delete-command", Operation.DELETE::throughCommand, relay));
  }

  private static List<Way> requests() {
    return List.of(
        request("request", new Requests(Trial.CLASSIC, Callers.platform(1))),
        request("request-64", new Requests(Trial.QUORUM, Callers.platform(THREADS))));
  }

  private static Way request(String name, Requests requests) {
    Baseline template = new Baseline("`RabbitTemplate`", requests::withTemplate);
    return new Way(name, requests::withFloatvalve, template).onlyOn(RABBIT);
  }
}
