package io.floatvalve.faults.books;

import io.floatvalve.faults.run.Draw;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/** What an episode can do to the broker or the database. */
record Server(String name, Step kill, Step stop, Step restart, Step pause, Step resume) {
  interface Step {
    void run() throws Exception;
  }

  private enum Fault {
    NONE,
    KILL,
    STOP,
    FREEZE
  }

  /** Draws a fault, which ends by itself. A restart takes its own time, so it begins sooner. */
  Callable<Boolean> drawFault(Draw draw) {
    return switch (draw.oneOf(name, List.of(Fault.values()))) {
      case NONE -> () -> true;
      case KILL -> later(draw, kill, draw.random().nextInt(2_000), restart);
      case STOP -> later(draw, stop, draw.random().nextInt(2_000), restart);
      case FREEZE -> later(draw, pause, 2_000 + draw.random().nextInt(10_000), resume);
    };
  }

  /** Returns a fault that begins within the next six seconds. */
  static Callable<Boolean> later(Draw draw, Step begin, int millis, Step end) {
    int delay = draw.random().nextInt(6_000);
    return () -> {
      TimeUnit.MILLISECONDS.sleep(delay);
      begin.run();
      TimeUnit.MILLISECONDS.sleep(millis);
      end.run();
      return true;
    };
  }
}
