package shop;

import static io.floatvalve.testkit.Eventually.eventually;

import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** What the tests of {@code floatvalve.rabbit-listeners} share. */
abstract class SwitchFixture {
  final List<String> calls = new CopyOnWriteArrayList<>();
  RabbitNode broker;
  PlainClient client;
  String queue;
  private final List<ListenerService> services = new ArrayList<>();

  @BeforeEach
  final void connect(RabbitNode node) throws Exception {
    broker = node;
    client = new PlainClient(node);
    queue = client.newQueue("classic");
  }

  @AfterEach
  final void closeAll() throws IOException {
    services.forEach(ListenerService::close);
    client.close();
  }

  final ListenerService service(boolean switched) {
    var service = new ListenerService(broker.port(), switched);
    services.add(service);
    return service;
  }

  final String property(String setting) {
    return "floatvalve.consumers." + queue + "." + setting;
  }

  final void awaitCalls(int count) {
    eventually().until(() -> calls.size() >= count);
  }
}
