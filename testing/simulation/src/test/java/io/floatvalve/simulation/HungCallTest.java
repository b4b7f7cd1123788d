package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.simulation.BackOffTest.Kind;
import io.floatvalve.simulation.Shop.Answer;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.QueueRules;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each call with the first message hangs, in a consumer with six handlers. */
final class HungCallTest {
  private static final double TIMEOUT = 10;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final Shop shop = new Shop(time.broker);
  private final CompletableFuture<Void> end = new CompletableFuture<>();
  private final List<Long> timeoutsBeforeCalls = new ArrayList<>();

  private Instance start(Kind kind) {
    time.broker.rules(new QueueRules(TIMEOUT, QueueRules.NO_LIMIT, false, true));
    shop.service =
        (instance, message) -> {
          if (message == 0) {
            timeoutsBeforeCalls.add(Math.round(Time.now() / TIMEOUT));
            end.join();
          }
          return Answer.DONE;
        };
    shop.publish(10);
    return shop.start(each -> each.concurrency(6), kind::start);
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "NON_BLOCKING", "BATCH"})
  void redelivery_waitsForOneTimeout_untilHalfOfTheHandlersHang(Kind kind) {
    start(kind);

    Time.sleep(10 * TIMEOUT);

    assertThat(timeoutsBeforeCalls).containsExactly(0L, 2L, 4L);
    end.complete(null);
  }

  @ParameterizedTest
  @EnumSource(names = {"BY_KEY", "KEYED_BATCH"})
  void orderedConsumer_keepsWaiting(Kind kind) {
    start(kind);

    Time.sleep(5 * TIMEOUT);

    assertThat(timeoutsBeforeCalls).containsExactly(0L);
    end.complete(null);
  }

  @Test
  void busyHandlers_doNotCountAsHung() {
    start(Kind.PLAIN);

    shop.publish(5_000, 200);

    assertThat(timeoutsBeforeCalls).containsExactly(0L, 2L);
    end.complete(null);
  }

  @Test
  void lostConnections_startNoSecondCall() {
    Instance instance = start(Kind.PLAIN);

    for (int i = 0; i < 4; i++) {
      Time.sleep(0.7 * TIMEOUT);
      instance.network.cut(0);
    }

    assertThat(timeoutsBeforeCalls).containsExactly(0L);
    end.complete(null);
  }
}
