package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The prefetch follows the round trip to the broker. */
interface DistanceContract {

  /** With a broker nearby, 16 handlers of 300 ms get 14 messages in advance. */
  @Test
  @AllBrokerVersions
  default void prefetch_isHigher_onlyWhileTheBrokerIsFarAway(Fixture fixture) throws Exception {
    fixture.publish("k", 2_000);
    fixture.proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(300));

    fixture.consumer().start(delivery -> Thread.sleep(300));

    fixture.waitUntil(() -> fixture.messaging().explain().contains("round trip"));
    assertThat(fixture.messaging().explain()).containsPattern("round trip:? +[3-9]\\d\\d ms");
    // The 16 handlers finish 32 messages in two round trips. The prefetch must stay above that,
    // because at any distance it can be as high for a moment after the start.
    eventually()
        .during(Duration.ofSeconds(3))
        .until(() -> fixture.consumerMetrics().prefetch() > 32);

    fixture.proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ZERO);

    fixture.waitUntil(() -> fixture.consumerMetrics().prefetch() < 25);
  }
}
