package io.floatvalve.testkit.contract;

import static io.floatvalve.testkit.contract.Waits.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** A publisher with {@code failFast} rejects messages in an outage, and resumes by itself. */
interface FailFastContract {
  @Test
  default void failFast_whileConnectionsAreRefused(Fixture fixture) throws Exception {
    failsFastBetween(
        fixture, () -> fixture.proxy.refuse().cut(FaultProxy.Cut.RESET), fixture.proxy::accept);
  }

  @Test
  default void failFast_whileTheNetworkIsSilent(Fixture fixture) throws Exception {
    failsFastBetween(fixture, fixture.proxy::stall, fixture.proxy::unstall);
  }

  private static void failsFastBetween(Fixture fixture, Fault begin, Fault end) throws Exception {
    Publisher<byte[]> publisher =
        fixture.publisher().timeout(Duration.ofSeconds(1)).failFast(true).open();
    AtomicInteger last = new AtomicInteger();

    begin.run();
    fixture.waitUntil(
        () -> {
          var outcome = publisher.publishAsync(Load.message("m-" + last.incrementAndGet()));
          return outcome.isDone()
              && outcome.join() instanceof NotSent rejected
              && rejected.detail().contains("failFast");
        });
    end.run();

    eventually(
        () ->
            assertThatNoException()
                .isThrownBy(() -> publisher.publishAll(Collections.nCopies(10, new byte[] {'n'}))));
    assertThat(fixture.stored()).contains("n").doesNotContain("m-" + last);
  }
}
