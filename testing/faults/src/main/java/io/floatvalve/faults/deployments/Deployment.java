package io.floatvalve.faults.deployments;

import io.floatvalve.faults.run.Draw;
import java.time.Duration;
import java.util.List;

/**
 * The service of an episode, and what happens to its instances.
 *
 * @param instances how many run at the most, apart from the overlap of a rolling replacement
 * @param admin whether the service sets {@code managementUri} or {@code adminUrl}
 * @param seed chooses the times between the steps
 */
record Deployment(
    Change change,
    int instances,
    Order order,
    Style style,
    Traffic traffic,
    Keys keys,
    Calls calls,
    boolean admin,
    boolean readsHealth,
    long seed) {
  static final Duration RETRY_DELAY = Duration.ofMillis(200);

  // Most faults need messages that wait in an instance, so backlogs and slow calls are drawn more
  // often.
  private static final List<Traffic> TRAFFIC =
      List.of(Traffic.BACKLOG, Traffic.BACKLOG, Traffic.STEADY, Traffic.FALLS_QUIET);
  private static final List<Calls> CALLS =
      List.of(
          Calls.QUICK,
          Calls.SLOW,
          Calls.SLOW,
          Calls.ONE_SLOW_INSTANCE,
          Calls.ONE_SLOW_INSTANCE,
          Calls.SOME_FAIL,
          Calls.ALL_FAIL);

  enum Change {
    ROLLING,
    ALL_AT_ONCE,
    SCALE_OUT,
    SCALE_IN,
    RESTART_LOOP,
    /** One instance is restarted or loses its connection, ten times. */
    RESTARTS_AND_CUTS
  }

  enum Order {
    NONE,
    ALL,
    BY_KEY
  }

  enum Style {
    HANDLER,
    BATCH,
    NON_BLOCKING,
    PULL
  }

  enum Traffic {
    BACKLOG,
    STEADY,
    FALLS_QUIET
  }

  enum Keys {
    FEW,
    HOT,
    MANY
  }

  enum Calls {
    QUICK,
    SLOW,
    ONE_SLOW_INSTANCE,
    SOME_FAIL,
    ALL_FAIL
  }

  static Deployment draw(Draw draw, boolean mayCut) {
    boolean admin = draw.chance("admin API", 0.5);
    boolean health = draw.chance("health()", 0.5);
    long seed = draw.random().nextLong();
    if (mayCut && draw.chance("restarts and cuts behind a hot key", 0.1)) {
      return new Deployment(
          Change.RESTARTS_AND_CUTS,
          1,
          Order.BY_KEY,
          Style.HANDLER,
          Traffic.BACKLOG,
          Keys.HOT,
          Calls.QUICK,
          admin,
          health,
          seed);
    }
    Change change =
        draw.oneOf(
            "change",
            List.of(
                Change.ROLLING,
                Change.ROLLING,
                Change.SCALE_IN,
                Change.ALL_AT_ONCE,
                Change.SCALE_OUT,
                Change.SCALE_IN,
                Change.RESTART_LOOP,
                Change.RESTART_LOOP));
    boolean scales = change == Change.SCALE_OUT || change == Change.SCALE_IN;
    int instances = draw.oneOf("instances", scales ? List.of(2, 2, 3, 4) : List.of(1, 2, 3, 4));
    Order order =
        draw.oneOf(
            "order",
            List.of(Order.NONE, Order.NONE, Order.ALL, Order.BY_KEY, Order.BY_KEY, Order.BY_KEY));
    Style batch = order == Order.ALL ? Style.HANDLER : Style.BATCH;
    Style style =
        draw.oneOf(
            "style", List.of(Style.HANDLER, Style.HANDLER, batch, Style.NON_BLOCKING, Style.PULL));
    Keys keys = draw.oneOf("keys", List.of(Keys.values()));
    // An outage is the usual reason for a restart loop.
    boolean outage =
        change == Change.RESTART_LOOP && draw.chance("all calls fail behind a backlog", 0.5);
    Traffic traffic = outage ? Traffic.BACKLOG : draw.oneOf("traffic", TRAFFIC);
    Calls calls = outage ? Calls.ALL_FAIL : draw.oneOf("calls", CALLS);
    return new Deployment(
        change, instances, order, style, traffic, keys, calls, admin, health, seed);
  }

  /** Returns whether two instances ever run at the same time. */
  boolean overlaps() {
    return instances > 1 || change == Change.ROLLING;
  }

  int backlog() {
    if (traffic != Traffic.BACKLOG) {
      return 0;
    }
    if (change == Change.RESTARTS_AND_CUTS) {
      return 8_000;
    }
    return calls == Calls.QUICK || change == Change.RESTART_LOOP ? 4_000 : 1_500;
  }

  String keyOf(int number) {
    return isHot(number) ? "hot" : "key " + number % (keys == Keys.FEW ? 12 : 199);
  }

  private boolean isHot(int number) {
    return keys == Keys.HOT && number % 10 == 0;
  }

  /** A hot key is slower, so that its messages wait while later ones are acknowledged. */
  int millisOfCall(int instance, int number) {
    int quick = isHot(number) ? 40 : change == Change.RESTARTS_AND_CUTS ? 2 : 20;
    return switch (calls) {
      case QUICK, SOME_FAIL -> quick;
      case SLOW -> 400;
      case ONE_SLOW_INSTANCE -> instance == 0 ? 1_500 : quick;
      case ALL_FAIL -> 100;
    };
  }
}
