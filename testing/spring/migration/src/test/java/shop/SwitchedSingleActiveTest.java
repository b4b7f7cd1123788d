package shop;

import static org.assertj.core.api.Assertions.assertThat;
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
    start(closeLater(new ListenerService(proxy.port(), true)));
    proxy.accept();

    assertOrder();
  }
}
