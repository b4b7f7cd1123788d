package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Bursts and long jobs fail no message while the broker keeps confirming. */
interface LongJobContract {
  @Test
  default void listThatTakesLongerThanTheTimeout_isConfirmed(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(Duration.ofSeconds(10)).open();
    fixture.proxy.rate(Direction.TO_BROKER, 200_000);

    publisher.publishAll(Collections.nCopies(120, new byte[20_000]));

    assertThat(fixture.stored()).hasSize(120);
  }

  @Test
  default void burstAfterAQuietSecond_isConfirmed_althoughConfirmsAreLate(Fixture fixture)
      throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(Duration.ofSeconds(30)).open();
    publisher.publish(new byte[1]);
    Thread.sleep(1_000);
    fixture.proxy.delay(Direction.FROM_BROKER, Duration.ofMillis(2_500));
    Load load = new Load();

    load.publish(publisher, "m", 70).forEach(CompletableFuture::join);

    fixture.proxy.delay(Direction.FROM_BROKER, Duration.ZERO);
    publisher.close();
    load.assertAllOutcomes(Kind.CONFIRMED, 70);
    assertThat(fixture.stored()).hasSize(71);
  }
}
