package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.PublishException;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FaultProxy;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The output of a handler cannot be reached for a while, but its input can. */
interface RelayFaultContract {
  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "ORDERED", "BATCH", "NON_BLOCKING"})
  default void disconnectedOutput_losesNothing(RelayForm form, Fixture fixture) throws Exception {
    String target = fixture.broker.createDestination();
    fixture.publish("m", 30);
    try (FaultProxy proxy = fixture.broker.openProxy();
        Messaging output = fixture.broker.connect(proxy, Timeouts.DEFAULTS, List.of())) {
      Publisher<byte[]> out = output.publisher(target).timeout(Duration.ofMillis(500)).open();
      proxy.refuse().cut(FaultProxy.Cut.RESET);

      MessageConsumer relay =
          form.start(
              fixture.consumer().retryDelays(Duration.ofMillis(100)).maxAttempts(1_000),
              out,
              delivery -> Message.of(delivery.message().payload()));
      fixture.waitUntil(() -> !fixture.events(Event.Type.HANDLER_FAILED).isEmpty());
      assertThat(fixture.consumerMetrics().acknowledged()).isZero();
      proxy.accept();

      fixture.awaitAcknowledged(30);
      fixture.closeAndAssertAllAcknowledged(relay);
    }
    assertThat(fixture.events(Event.Type.HANDLER_FAILED).get(0).cause())
        .isInstanceOf(PublishException.class);
    List<String> arrived = fixture.broker.stored(target).stream().distinct().toList();
    assertThat(arrived).hasSameElementsAs(TestMessages.texts("m", 30));
    if (form.keepsOrder()) {
      assertThat(arrived).isEqualTo(TestMessages.texts("m", 30));
    }
  }
}
