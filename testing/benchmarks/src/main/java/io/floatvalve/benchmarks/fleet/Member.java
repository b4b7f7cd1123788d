package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Library;
import java.io.Closeable;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One of the four places in a fleet. It does to its instance what the steps of the case say. */
final class Member implements Closeable {
  private static final int RESTART_SECONDS = 1;

  private final FleetCase plan;
  private final int number;
  private final Setting setting;
  private final String queue;
  private final Library.Handler handler;
  private final Broker.@Nullable Detour detour;
  private final Address address;
  private Library instance;

  Member(
      FleetCase plan,
      int number,
      Setting setting,
      Broker broker,
      String queue,
      Library.Handler handler)
      throws IOException {
    this.plan = plan;
    this.number = number;
    this.setting = setting;
    this.queue = queue;
    this.handler = handler;
    if (plan.needsProxy(number)) {
      detour = broker.openDetour().withRoundTrip(plan.roundTrip);
      address = detour.address();
    } else {
      detour = null;
      address = broker.address();
    }
    instance = setting.connect(address, plan.batch);
  }

  void startUnlessItJoins() throws IOException {
    if (!plan.has(FleetCase.Action.JOIN, number)) {
      start();
    }
  }

  /** Returns after the last step, or when the clock stops. */
  void play(RunClock clock) throws IOException {
    for (FleetCase.Step step : plan.steps) {
      if (step.instance() == number && clock.sleepUntil(step.second())) {
        act(step.action(), clock);
      }
    }
  }

  private void act(FleetCase.Action action, RunClock clock) throws IOException {
    switch (action) {
      case JOIN -> start();
      case RESTART -> {
        instance.close();
        clock.sleep(RESTART_SECONDS);
        instance = setting.connect(address, plan.batch);
        start();
      }
      case PAUSE -> instance.setPaused(true);
      case RESUME -> instance.setPaused(false);
      case CUT_OFF -> Objects.requireNonNull(detour).proxy().stall();
      case RECONNECT -> Objects.requireNonNull(detour).proxy().unstall();
      case SIGSTOP, SIGCONT, SIGKILL ->
          throw new IllegalArgumentException(action + " needs a process");
    }
  }

  private void start() throws IOException {
    instance.startConsumer(queue, handler);
  }

  @Override
  public void close() throws IOException {
    try {
      instance.close();
    } finally {
      if (detour != null) {
        detour.close().run();
      }
    }
  }
}
