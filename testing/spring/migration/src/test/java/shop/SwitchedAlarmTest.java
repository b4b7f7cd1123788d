package shop;

import static shop.PlainClient.numbers;

import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.NeedsRabbit;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A listener forwards messages into a memory alarm, which ends with the loss of all connections.
 */
@NeedsRabbit
@DisruptsBroker
final class SwitchedAlarmTest extends SwitchFixture {
  private static final List<String> ALL = numbers(3_000);

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void closedConnections_loseNoMessage(boolean switched) throws Exception {
    forwardUntil(switched, () -> broker.ctl("close_all_connections", "test"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void restart_losesNoMessage(boolean switched) throws Exception {
    forwardUntil(
        switched,
        () -> {
          broker.stop();
          broker.restart();
        });
  }

  private void forwardUntil(boolean switched, Runnable fault) throws Exception {
    String target = client.newQueue("classic");
    client.send("", queue, PlainClient.text().deliveryMode(2), ALL);
    var service = service(switched);
    try {
      service.start(
          queue,
          body -> {
            if (calls.size() == 200) {
              broker.setMemoryAlarm(true);
            }
            calls.add(body);
            service.template().convertAndSend(target, body);
          });
      awaitStandstill(201);
      fault.run();
    } finally {
      broker.setMemoryAlarm(false);
    }
    client = new PlainClient(broker);

    client.takeEach(target, ALL);
  }
}
