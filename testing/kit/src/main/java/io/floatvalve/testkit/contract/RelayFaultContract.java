package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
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
import org.junit.jupiter.api.Test;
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

  @Test
  default void orderedCall_keepsItsOrder_ifAResetLosesItsFirstMessage(Fixture fixture)
      throws Exception {
    String target = fixture.broker.createDestination();
    fixture.publish("in", 1);
    try (FaultProxy proxy = fixture.broker.openProxy();
        Messaging output = fixture.broker.connect(proxy, Timeouts.DEFAULTS, List.of())) {
      Publisher<String> out = output.publisher(target, Codec.text()).open();
      List<String> texts = TestMessages.texts("m", 3);
      out.publish(texts.get(0));

      MessageConsumer relay =
          fixture
              .consumer()
              .concurrency(1)
              .ordered()
              .start(
                  delivery -> {
                    if (delivery.attempt() == 1) {
                      proxy.stall();
                    }
                    var lost = out.publishAsync(texts.get(1));
                    if (delivery.attempt() == 1) {
                      assertThat(out.flush(Duration.ofMillis(200))).isFalse();
                      proxy.cut(FaultProxy.Cut.RESET);
                      proxy.unstall();
                      lost.join();
                    }
                    var unused = out.publishAsync(texts.get(2));
                  });

      fixture.awaitAcknowledged(1);
      fixture.closeAndAssertAllAcknowledged(relay);
      assertThat(fixture.broker.stored(target).stream().distinct()).isEqualTo(texts);
    }
  }
}
