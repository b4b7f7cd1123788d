package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What health says about a backlog behind four handlers with uneven calls of about 400 ms. */
final class BacklogFindingTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final Shop shop = new Shop(time.broker);

  private void callsTake(double seconds) {
    shop.service =
        (instance, message) ->
            Shop.Answer.doneAfter(seconds * Math.exp(shop.random.nextGaussian(0, 0.5)));
  }

  @ParameterizedTest
  @CsvSource({"0.4, handlers-busy", "1.2, handler-slow"})
  void finding_dependsOnWhetherTheCallsHaveChanged(double seconds, String code) {
    shop.publish(5_000);
    callsTake(0.4);
    Messaging instance = shop.start(each -> each.concurrency(4));
    Time.sleep(300);
    callsTake(seconds);
    Time.sleep(15);

    assertKeepsReporting(instance, code);
  }

  @Test
  void twoKindsOfCalls_areNoChange() {
    shop.publish(5_000);
    shop.service =
        (instance, message) -> Shop.Answer.doneAfter(shop.random.nextDouble() < 0.55 ? 0.3 : 0.7);
    Messaging instance = shop.start(each -> each.concurrency(4));
    Time.sleep(300);

    assertKeepsReporting(instance, "handlers-busy");
  }

  private static void assertKeepsReporting(Messaging instance, String code) {
    for (int i = 0; i < 45; i++) {
      assertThat(instance.health().findings().get(0).code()).isEqualTo(code);
      Time.sleep(1);
    }
  }
}
