package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.test.InMemoryRabbitMessaging;
import java.net.ConnectException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/**
 * The attributes for the order and for outages, beside their properties. In the settings, OWN
 * stands for the properties of the listener, ALL for the defaults, and the rest are attributes.
 */
final class ListenerAttributesTest {
  private final InMemoryRabbitMessaging messaging = InMemoryRabbitMessaging.create();
  private final Ledger ledger = new Ledger();

  static final class Ledger {
    final List<String> booked = new CopyOnWriteArrayList<>();
    final AtomicInteger failures = new AtomicInteger();
    volatile int failuresToMake = Integer.MAX_VALUE;

    @FloatvalveListener(
        value = "payments",
        ordered = "${ordered:}",
        orderedByKey = "${byKey:}",
        outages = {"${outages:}", "${more:}"},
        maxOutage = "${maxOutage:}")
    void book(String payment) throws ConnectException {
      if (payment.equals("a1") && failures.getAndIncrement() < failuresToMake) {
        throw new ConnectException("caused by the test");
      }
      booked.add(payment);
    }
  }

  private ApplicationContextRunner application(String settings) {
    messaging.declare(RabbitQueue.quorum("payments").singleActiveConsumer());
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
        .withBean(Messaging.class, () -> messaging)
        .withBean(Ledger.class, () -> ledger)
        .withPropertyValues(
            Stream.of(settings.split(" ", -1))
                .map(each -> each.replace("ALL.", "floatvalve.defaults.consumer."))
                .map(each -> each.replace("OWN.", "floatvalve.consumers.payments."))
                .toArray(String[]::new));
  }

  private void publish(String... payments) {
    var publisher =
        messaging.publisher("payments", Codec.text()).keyedBy(each -> each.substring(0, 1)).open();
    publisher.publishAll(List.of(payments));
  }

  /** The first payment keeps failing, and the others show whether they have waited. */
  @ParameterizedTest
  @CsvSource({
    "byKey=true, b1",
    "ordered=true, ''",
    "byKey=true ALL.ordered=true, b1",
    "byKey=true OWN.ordered=true, ''",
    "byKey=true OWN.ordered=false, b1",
    "ordered=true OWN.ordered-by-key=true, b1",
    "byKey=false OWN.ordered-by-key=true, b1",
    "byKey=true OWN.ordered-by-key=false OWN.concurrency=2, a2 b1",
    "ordered=false ALL.ordered=true OWN.concurrency=2, a2 b1",
    "ALL.concurrency=1, a2 b1"
  })
  void order_yieldsToItsProperty_andReplacesTheDefault(String settings, String passing) {
    application(settings + " OWN.retry-delays=20ms")
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              publish("a1", "a2", "b1");

              List<String> expected =
                  passing.isEmpty() ? List.of() : List.of(passing.split(" ", -1));
              eventually()
                  .until(() -> ledger.failures.get() >= 3 && ledger.booked.containsAll(expected));
              assertThat(ledger.booked).containsExactlyInAnyOrderElementsOf(expected);
              ledger.failuresToMake = 0;
              messaging.awaitIdle();
            });
  }

  @ParameterizedTest
  @CsvSource({
    "outages=network maxOutage=1h, true",
    "'outages=database,network maxOutage=1h', true",
    "outages=database more=network maxOutage=1h, true",
    "outages=network OWN.outages=database maxOutage=1h, true",
    "outages=network maxOutage=1h ALL.max-outage=1ms, true",
    "ALL.outages=network maxOutage=1h, true",
    "outages=network maxOutage=1ms, false",
    "outages=network maxOutage=1h OWN.max-outage=1ms, false",
    "outages=database maxOutage=1h, false"
  })
  void outage_isWaitedOut_forTheTimeThatCountsMost(String settings, boolean waits) {
    ledger.failuresToMake = 4;
    application(settings + " byKey=true OWN.dead-letter=dead OWN.max-attempts=1")
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              publish("a1");
              messaging.awaitIdle();

              assertThat(ledger.booked).hasSize(waits ? 1 : 0);
              assertThat(messaging.messages("dead")).hasSize(waits ? 0 : 1);
            });
  }

  @ParameterizedTest
  @CsvSource({
    "none=, 'set orderedByKey, ordered or concurrency'",
    "byKey=ture, 'orderedByKey must be true or false, was ture'",
    "byKey=true ordered=true, not both",
    "byKey=true outages=disk, 'outages must be database, network or both'",
    "byKey=true maxOutage=1h, maxOutage needs",
    "byKey=true outages=network maxOutage=long, is not a valid duration"
  })
  void wrongAttributes_failTheStart(String settings, String error) {
    application(settings)
        .run(
            context ->
                assertThat(context).getFailure().hasMessageContainingAll("Ledger.book", error));
  }
}
