package io.floatvalve.benchmarks.ways;

import static io.floatvalve.benchmarks.broker.Broker.Kind.PULSAR;
import static io.floatvalve.benchmarks.broker.Broker.Kind.RABBIT;
import static io.floatvalve.benchmarks.ways.Contestant.Leaves.ALL_IN_THE_QUEUE;
import static io.floatvalve.benchmarks.ways.Contestant.Leaves.ALL_IN_THE_TARGET;
import static io.floatvalve.benchmarks.ways.Contestant.Leaves.ALL_REPLAYED;
import static io.floatvalve.benchmarks.ways.Contestant.Leaves.NONE_IN_THE_TARGET;
import static io.floatvalve.benchmarks.ways.Row.Setting.FAR;
import static io.floatvalve.benchmarks.ways.Row.Setting.LARGE;
import static io.floatvalve.benchmarks.ways.Row.Setting.SMALL;

import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Usage;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The list of ways. One that only adds work in the client is measured on Pulsar alone, because
 * RabbitMQ's lower rate would hide that work.
 */
final class Ways {
  private static final int THREADS = 64;
  private static final String PLAIN = "plain client";

  static final List<Way> ALL =
      Stream.of(blocking(), publishing(), consuming(), spring(), relays(), failures(), requests())
          .flatMap(List::stream)
          .toList();

  /** These help no reader to choose, so the manual's table leaves them out. */
  static final Set<String> ON_REQUEST =
      Set.of(
          "publish-64",
          "publish-virtual",
          "publish-all",
          "publish-json",
          "batch",
          "pull",
          "guarded",
          "consume-observed",
          "ordered-by",
          "list-command",
          "delete-command",
          "request-64");

  static final List<Contestant> CONTESTANTS =
      ALL.stream().flatMap(way -> Stream.of(way.ours(), way.baseline())).distinct().toList();

  private Ways() {}

  private static Contestant ours(Contestant.Run run) {
    return new Contestant("Floatvalve", run);
  }

  private static List<Way> blocking() {
    List<Way> ways = new ArrayList<>();
    ways.add(blocking("publish", Job.PUBLISH_ONE_BY_ONE, Callers.platform(1)));
    ways.add(blocking("publish-64", Job.PUBLISH_FROM_THREADS, Callers.platform(THREADS)));
    if (Callers.hasVirtualThreads()) {
      ways.add(blocking("publish-virtual", Job.PUBLISH_FROM_THREADS, Callers.virtual()));
    }
    return ways;
  }

  private static Way blocking(String name, Job job, Callers callers) {
    return new Way(
        name,
        job,
        ours(trial -> Publishing.blocking(trial, trial.floatvalve(), callers)),
        new Contestant(PLAIN, trial -> Publishing.blocking(trial, trial.plain(), callers)));
  }

  private static List<Way> publishing() {
    Contestant plain = new Contestant(PLAIN, trial -> Publishing.async(trial, trial.plain()));
    return List.of(
        new Way(
                "publish-async",
                Job.PUBLISH,
                ours(trial -> Publishing.async(trial, trial.floatvalve())),
                plain)
            .in(SMALL, LARGE)
            .alsoCold(),
        new Way("publish-all", Job.PUBLISH, ours(Publishing::lists), plain),
        new Way(
                "publish-keys",
                Job.PUBLISH_WITH_KEYS,
                ours(Publishing::keysInOrder),
                new Contestant(
                    "plain client without batches",
                    trial -> Publishing.plainKeys(trial, new Usage().withoutBatches())))
            .onlyOn(PULSAR),
        new Way(
                "publish-mixed-keys",
                Job.PUBLISH,
                ours(Publishing::mixedKeys),
                new Contestant(PLAIN, trial -> Publishing.plainKeys(trial, new Usage())))
            .onlyOn(PULSAR),
        new Way(
                "publish-json",
                Job.PUBLISH_WITH_MORE_WORK,
                ours(trial -> Publishing.json(trial, Order.CODEC)),
                new Contestant(
                    "`publishAsync` with Jackson by hand",
                    trial -> Publishing.json(trial, Order.BY_HAND)))
            .onlyOn(PULSAR),
        new Way(
                "publish-observed",
                Job.PUBLISH_WITH_MORE_WORK,
                ours(
                    trial ->
                        Publishing.async(
                            trial, new FloatvalveLibrary(trial.connectObserved(), new Usage()))),
                new Contestant("plain client, observed by hand", ObservedByHand::publish))
            .onlyOn(PULSAR));
  }

  private static List<Way> consuming() {
    Contestant start = new Contestant("`start`", Reading::start);
    Contestant plain = new Contestant(PLAIN, trial -> Reading.plain(trial, new Usage()));
    Contestant tuned =
        new Contestant(
            "plain client, tuned", trial -> Reading.plain(trial, new Usage().acknowledgeSooner()));
    return List.of(
        new Way("start", Job.READ, start, plain).in(SMALL, LARGE).alsoCold(),
        new Way("start-beside-tuned", Job.READ, start, tuned).onlyOn(PULSAR),
        new Way(
                "non-blocking",
                Job.READ,
                ours(Reading::onAnotherThread),
                new Contestant(
                    "plain client, tuned, with 16 open calls", Reading::plainOnAnotherThread))
            .onlyOn(PULSAR),
        new Way("batch", Job.READ, ours(Reading::batches), start),
        new Way("pull", Job.READ, ours(Reading::pull), start),
        new Way("guarded", Job.READ, ours(Reading::guarded), start).onlyOn(PULSAR),
        new Way("consume-observed", Job.READ, ours(Reading::observed), start).onlyOn(PULSAR),
        new Way(
            "ordered-by",
            Job.READ_KEYS,
            ours(Reading::orderedByKey),
            new Contestant("`start`", Reading::inAnyOrder)));
  }

  private static List<Way> spring() {
    Contestant spring = new Contestant("Spring's listener", SpringListeners::springs);
    Contestant floatvalve = ours(SpringListeners::floatvalves);
    Contestant tuned = new Contestant("Spring's listener, tuned", SpringListeners::springsTuned);
    return List.of(
        new Way("floatvalve-listener", Job.READ_JSON, floatvalve, tuned),
        new Way("switched-listener", Job.READ_JSON, ours(SpringListeners::switched), spring)
            .onlyOn(RABBIT));
  }

  private static List<Way> relays() {
    Contestant floatvalve = ours(Relays::floatvalve).leaving(ALL_IN_THE_TARGET);
    return List.of(
        new Way(
                "relay",
                Job.RELAY,
                floatvalve,
                new Contestant("plain client, pipelined", Relays::pipelined, ALL_IN_THE_TARGET))
            .in(SMALL, FAR),
        new Way(
            "relay-beside-waiting",
            Job.RELAY_BESIDE_WAITING,
            floatvalve,
            new Contestant("16 plain consumers", Relays::waiting, ALL_IN_THE_TARGET)));
  }

  private static List<Way> failures() {
    Contestant reader = new Contestant(PLAIN, Failures::readDeadLetters);
    return List.of(
        new Way(
                "retry",
                Job.RETRY,
                ours(Failures::retry),
                new Contestant("plain relay and consumer", Failures::relayAndRead))
            .in(SMALL, FAR),
        new Way(
                "dead-letter",
                Job.DEAD_LETTER,
                ours(Failures::deadLetter).leaving(ALL_IN_THE_TARGET),
                new Contestant("plain relay", Failures::relay, ALL_IN_THE_TARGET))
            .in(SMALL, FAR),
        new Way(
                "replay",
                Job.REPLAY,
                ours(Operations::replay).leaving(ALL_REPLAYED),
                new Contestant("plain relay", Failures::relayDeadLetters, ALL_IN_THE_QUEUE))
            .in(SMALL, FAR),
        new Way(
            "list-command",
            Job.READ_DEAD_LETTERS,
            ours(Operations::list).leaving(ALL_IN_THE_TARGET),
            reader),
        new Way(
            "delete-command",
            Job.READ_DEAD_LETTERS,
            ours(Operations::delete).leaving(NONE_IN_THE_TARGET),
            reader));
  }

  private static List<Way> requests() {
    return List.of(
        request("request", Job.REQUEST_ONE_BY_ONE, new Requests(Callers.platform(1))),
        request("request-64", Job.REQUEST_FROM_THREADS, new Requests(Callers.platform(THREADS))));
  }

  private static Way request(String name, Job job, Requests requests) {
    Contestant template = new Contestant("`RabbitTemplate`", requests::withTemplate);
    return new Way(name, job, ours(requests::withFloatvalve), template).onlyOn(RABBIT);
  }
}
