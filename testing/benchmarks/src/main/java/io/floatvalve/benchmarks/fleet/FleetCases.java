package io.floatvalve.benchmarks.fleet;

import static io.floatvalve.benchmarks.fleet.FleetCase.Action.CUT_OFF;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.JOIN;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.PAUSE;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.RECONNECT;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.RESTART;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.RESUME;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.SIGCONT;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.SIGKILL;
import static io.floatvalve.benchmarks.fleet.FleetCase.Action.SIGSTOP;

import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/** The cases of the benchmark. */
final class FleetCases {
  static final FleetCase SLOW_INSTANCE =
      slowInstance("slow-instance", "200 messages a second of 20 ms; one instance turns to 400 ms");

  static final FleetCase ROUND_TRIP =
      new FleetCase("round-trip", "10,000 jobs of 5 ms wait, at 20 ms round-trip time")
          .backlog(10_000)
          .millis(5)
          .roundTripMillis(20)
          .cutOffAfter(20)
          .oneSettingAtATime();

  static final List<FleetCase> ALL =
      List.of(
          SLOW_INSTANCE,
          new FleetCase("hanging-instance", "the same load; the handlers of one hang for 15 s")
              .steady(200, 22)
              .work(
                  (message, instance, second) ->
                      instance == 0 && second >= 2 ? (int) Math.max(20, (17 - second) * 1e3) : 20),
          new FleetCase("paused-instance", "the same load; one is paused for 15 s")
              .steady(200, 20)
              .at(2, PAUSE, 0)
              .at(17, RESUME, 0),
          new FleetCase("cut-off-instance", "the same load; the network of one stalls for 15 s")
              .steady(200, 20)
              .at(2, CUT_OFF, 0)
              .at(17, RECONNECT, 0),
          new FleetCase("broken-instance", "the same load; all calls of one are refused for 25 s")
              .steady(200, 22)
              .brokenFrom(2)
              .quietAfter(23)
              .cutOffAfter(40),
          new FleetCase(
                  "signals", "the same load; SIGSTOP for one for 10 s, then SIGKILL for another")
              .steady(200, 18)
              .at(3, SIGSTOP, 0)
              .at(13, SIGCONT, 0)
              .at(15, SIGKILL, 1)
              .oneSettingAtATime(),
          new FleetCase("rolling-restart", "200 a second of 50 ms; all restart, 4 s apart")
              .steady(200, 18)
              .millis(50)
              .at(2, RESTART, 0)
              .at(6, RESTART, 1)
              .at(10, RESTART, 2)
              .at(14, RESTART, 3),
          new FleetCase(
                  "long-tail", "150 a second of 20 ms, but 4.5 % take 0.5 s and 0.5 % take 5 s")
              .steady(150, 15)
              .work((message, instance, second) -> longTail(message)),
          new FleetCase(
                  "retries-in-a-pause", "200 a second for 2 s fail once; one is paused for 15 s")
              .steady(200, 2)
              .failingOnce()
              .at(0, PAUSE, 0)
              .at(15, RESUME, 0)
              .quietAfter(5),
          new FleetCase("scale-out", "400 jobs of 0.5 s wait; three instances join after 3 s")
              .backlog(400)
              .millis(500)
              .at(3, JOIN, 1, 2, 3)
              .quietAfter(5)
              .cutOffAfter(48),
          new FleetCase(
                  "quick-then-slow", "200 jobs of 1 s follow 6,000 of 1 ms; three join after 2 s")
              .backlog(6_200)
              .measuredFrom(6_000)
              .work((message, instance, second) -> message < 6_000 ? 1 : 1_000)
              .at(2, JOIN, 1, 2, 3)
              .quietAfter(5)
              .cutOffAfter(45),
          new FleetCase("retry-wave", "1,000 jobs of 0.1 s fail once; three join after 3 s")
              .backlog(1_000)
              .millis(100)
              .failingOnce()
              .at(3, JOIN, 1, 2, 3)
              .quietAfter(12)
              .cutOffAfter(30),
          ROUND_TRIP,
          new FleetCase("distant-broker", "4,000 jobs of 50 ms wait, at 300 ms round-trip time")
              .backlog(4_000)
              .millis(50)
              .roundTripMillis(300)
              .quietAfter(16)
              .cutOffAfter(35),
          slowInstance("distant-slow-instance", "`slow-instance` at 150 ms round-trip time")
              .roundTripMillis(150),
          new FleetCase("batches", "4,000 messages wait; a batch of up to 50 takes 1 s")
              .backlog(4_000)
              .inBatchesOf(50)
              .millis(1_000)
              .cutOffAfter(22)
              .quietAfter(8),
          new FleetCase(
                  "broken-batches",
                  "5,000 wait; a batch of up to 100 takes 1 s; all calls of one are refused")
              .backlog(5_000)
              .inBatchesOf(100)
              .millis(1_000)
              .brokenFrom(0)
              .cutOffAfter(FleetCase.BROKEN_SECONDS)
              .quietAfter(8));

  /** Loads the classes of the brokers and the clients. Its results are not shown. */
  static final FleetCase WARM_UP =
      new FleetCase("warm-up", "").backlog(300).millis(1).failingOnce();

  private FleetCases() {}

  static Optional<FleetCase> named(String name) {
    return ALL.stream().filter(each -> each.name.equals(name)).findAny();
  }

  private static FleetCase slowInstance(String name, String description) {
    return new FleetCase(name, description)
        .steady(200, 22)
        .work((message, instance, second) -> instance == 0 && second >= 2 ? 400 : 20)
        .quietAfter(23)
        .cutOffAfter(50);
  }

  private static int longTail(int message) {
    int perMille = new SplittableRandom(message).nextInt(1_000);
    return perMille < 5 ? 5_000 : perMille < 50 ? 500 : 20;
  }
}
