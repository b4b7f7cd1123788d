package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.NeedsRabbit;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Of the four consumers of a listener, a queue with a single active consumer feeds only one. */
@NeedsRabbit
final class SwitchedSingleActiveTest extends SwitchFixture {
  private void fillQueue(String type) throws Exception {
    Map<String, Object> arguments = Map.of("x-queue-type", type, "x-single-active-consumer", true);
    queue = client.declare(queue + ".single", arguments);
    client.send(queue, numbers(200));
  }

  private void start(ListenerService service) {
    service
        .with(SIMPLE + "concurrency=4")
        .start(
            queue,
            body -> {
              Thread.sleep(body.endsWith("0") ? 10 : 0);
              calls.add(body);
            });
  }

  private void assertOrder() {
    awaitCalls(200);
    assertThat(calls).isEqualTo(numbers(200));
  }

  @ParameterizedTest
  @CsvSource({"false,classic", "true,classic", "true,quorum"})
  void order_isKept(boolean switched, String type) throws Exception {
    fillQueue(type);
    var service = service(switched);
    start(service);

    assertOrder();
    assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
  }

  @Test
  @Tag("long")
  void order_isKept_ifTheBrokerStartsLater() throws Exception {
    fillQueue("quorum");
    var proxy = proxy().refuse();
    // It is too late then to fail the start because max-outage is missing.
    start(givingUpAfterOutages(closeLater(new ListenerService(proxy.port(), true))));
    proxy.accept();

    assertOrder();
  }

  @ParameterizedTest
  @CsvSource({"floatvalve.consumers.%s.ordered-by-key", "floatvalve.defaults.consumer.ordered"})
  void orderThatWasAskedFor_needsASingleActiveConsumer_orTheAssumption(String order)
      throws Exception {
    String asked = order.formatted(queue) + "=true";
    client.send(queue, numbers(200));

    assertThatThrownBy(() -> start(service(true).with(asked)))
        .hasStackTraceContaining("assume-single-consumer=true");
    assertThat(calls).isEmpty();

    start(service(true).with(asked, "floatvalve.defaults.consumer.assume-single-consumer=true"));
    assertOrder();
  }

  @Test
  void listenerThatTheQueueMakesOrdered_needsMaxOutage() throws Exception {
    fillQueue("quorum");

    assertThatThrownBy(() -> start(givingUpAfterOutages(service(true))))
        .hasStackTraceContaining("A listener with one active consumer is ordered")
        .hasStackTraceContaining("floatvalve.defaults.consumer.max-outage");
    assertThat(calls).isEmpty();
  }

  @Test
  void listenerThatBecomesOrderedWhileItRuns_goesOnWithoutMaxOutage() throws Exception {
    var service = givingUpAfterOutages(service(true));
    start(service);

    service.container().setConcurrency("1-1");

    assertWorks(service);
    assertThat(service.floatvalveConsumes(queue)).isTrue();
  }

  private ListenerService givingUpAfterOutages(ListenerService service) {
    return service.with(
        "floatvalve.defaults.consumer.outages=database",
        "floatvalve.defaults.consumer.discard-failed=true");
  }
}
