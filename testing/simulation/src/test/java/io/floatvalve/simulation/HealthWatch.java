package io.floatvalve.simulation;

import io.floatvalve.Event;
import io.floatvalve.Health.Finding;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import java.util.List;
import java.util.function.Predicate;
import org.slf4j.event.Level;

/** An instance whose findings and error events break a set-up, unless they are true. */
final class HealthWatch {
  final Instance instance;
  private final RandomSetUp setUp;
  private Predicate<String> isTrue;

  /** {@code isTrue} gets the code of a finding, or the type of an event. */
  HealthWatch(RandomSetUp setUp, Predicate<String> isTrue) {
    this.setUp = setUp;
    this.isTrue = isTrue;
    this.instance = setUp.broker.connect(MessagingSettings.DEFAULTS.plusListener(this::check));
  }

  /** Reads {@code health()} each second, until the end of the healthy time. */
  void checkUntil(double end) {
    while (Time.now() < end) {
      Time.sleep(1);
      for (Finding each : findings()) {
        setUp.require(isTrue.test(each.code()), "no finding is false, but there is " + each);
      }
    }
    isTrue = code -> true;
  }

  private void check(Event event) {
    if (event.level() == Level.ERROR) {
      setUp.require(isTrue.test(event.type().name()), "no error is false, but there is " + event);
    }
  }

  /** Requires a finding to appear within some seconds, and then to last for some more. */
  void requireLasting(String code, double within, double lasting) {
    double end = Time.now() + within;
    while (!has(code) && Time.now() < end) {
      Time.sleep(1);
    }
    require(code, "appears within " + Math.round(within) + " s");
    end = Time.now() + lasting;
    while (Time.now() < end) {
      Time.sleep(1);
      require(code, "lasts as long as the trouble");
    }
  }

  private void require(String code, String promise) {
    if (!has(code)) {
      setUp.require(false, code + " " + promise + ", but the findings are " + findings());
    }
  }

  private boolean has(String code) {
    return findings().stream().anyMatch(each -> each.code().equals(code));
  }

  private List<Finding> findings() {
    return instance.health().findings();
  }
}
