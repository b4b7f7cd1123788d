package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.FaultProxy.Direction;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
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

  /** The finding for such a link needs a steady rate, so it is tested in simulated time. */
  @Test
  default void loopOnASlowLink_isConfirmed(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    fixture.proxy.rate(Direction.TO_BROKER, 1_000_000);

    assertLoopIsConfirmed(publisher, 2_000, 10_000);

    assertThat(fixture.stored().size()).isEqualTo(2_000);
  }

  /** Tiny messages would pass even a window that has fallen to a few bytes. */
  @Test
  default void burstAfterAQuietSecond_isConfirmed_althoughConfirmsAreLate(Fixture fixture)
      throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().timeout(Duration.ofSeconds(30)).open();
    publisher.publish(new byte[1]);
    Thread.sleep(1_000);
    fixture.proxy.delay(Direction.FROM_BROKER, Duration.ofMillis(2_500));

    assertLoopIsConfirmed(publisher, 70, 1_000);

    fixture.proxy.delay(Direction.FROM_BROKER, Duration.ZERO);
    publisher.close();
    assertThat(fixture.stored()).hasSize(71);
  }

  private static void assertLoopIsConfirmed(Publisher<byte[]> publisher, int messages, int bytes) {
    var outcomes =
        Stream.generate(() -> publisher.publishAsync(new byte[bytes])).limit(messages).toList();
    assertThat(outcomes).map(each -> each.join().kind()).containsOnly(Kind.CONFIRMED);
  }

  @Test
  default void confirmedFutures_doNotKeepTheirPayloads(Fixture fixture) throws Exception {
    Publisher<byte[]> publisher = fixture.publisher().open();
    List<WeakReference<Message>> messages = new ArrayList<>();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (String name : TestMessages.texts("m", 100)) {
      Message message = Load.message(name);
      messages.add(new WeakReference<>(message));
      futures.add(publisher.publishAsync(message));
    }
    Waits.awaitAll(futures);

    System.gc();

    // Variables of running threads can still refer to a few.
    assertThat(messages.stream().filter(each -> each.get() != null).count()).isLessThan(10);
    assertThat(futures).allMatch(each -> each.join().kind() == Kind.CONFIRMED);
  }
}
