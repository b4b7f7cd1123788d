package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.FaultProxy;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A consumer that is cut off leaves its messages to those that get them next. */
interface FleetFaultContract {

  @ParameterizedTest
  @EnumSource(names = {"BY_KEY", "TOTAL"})
  @AllBrokerVersions
  default void messagesOfALostConnection_doNotStartUnderAnOrder(Ordering ordering, Fixture fixture)
      throws Exception {
    fixture.publish(TestMessages.alternatingKeys(2, 100));
    HandlerRecorder handlers = new HandlerRecorder();
    Semaphore calls = new Semaphore(20);
    MessageConsumer consumer =
        fixture.consumer(ordering).start(handlers.record(delivery -> calls.acquire()));
    int blocked = ordering == Ordering.TOTAL ? 1 : 2;
    fixture.waitUntil(
        () -> handlers.started() == 20 + blocked && fixture.consumerMetrics().waiting() > 0);

    fixture.proxy.refuse().cut(FaultProxy.Cut.RESET);
    fixture.waitUntil(() -> fixture.consumerMetrics().disconnected());
    calls.release(1_000);

    fixture.waitUntil(() -> fixture.consumerMetrics().unacknowledged() == 0);
    assertThat(handlers.started()).isEqualTo(20 + blocked);
    fixture.proxy.accept();
    fixture.waitUntil(() -> handlers.distinctMessages() == 200);
    handlers.assertOneHandlerPerKey();
    fixture.closeAndAssertAllAcknowledged(consumer);
  }
}
