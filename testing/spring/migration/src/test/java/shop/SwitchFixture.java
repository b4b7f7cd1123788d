package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** What the tests of {@code floatvalve.rabbit-listeners} share. */
abstract class SwitchFixture {

  final List<String> calls = new CopyOnWriteArrayList<>();
  RabbitNode broker;
  PlainClient client;
  String queue;
  private final List<AutoCloseable> resources = new ArrayList<>();

  @BeforeEach
  final void connect(RabbitNode node) throws Exception {
    broker = node;
    client = new PlainClient(node);
    queue = client.newQueue("classic");
  }

  @AfterEach
  final void closeAll() throws Exception {
    for (AutoCloseable each : resources) {
      each.close();
    }
    client.close();
  }

  final ListenerService service(boolean switched) {
    return closeLater(new ListenerService(broker.port(), switched));
  }

  /** Closes the resource after the test, and before those that were passed earlier. */
  final <R extends AutoCloseable> R closeLater(R resource) {
    resources.add(0, resource);
    return resource;
  }

  /** Waits until the listener has made these calls, and has then stopped making progress. */
  final void awaitStandstill(int least) {
    var seen = new AtomicInteger();
    eventually()
        .during(Duration.ofMillis(300))
        .until(() -> seen.getAndSet(calls.size()) == calls.size() && seen.get() >= least);
  }

  /** It records no frames, because that needs a newer client than that of Spring Boot 3.2. */
  final FaultProxy proxy() throws IOException {
    return closeLater(FaultProxy.to(broker.host(), broker.port()));
  }

  final String property(String setting) {
    return "floatvalve.consumers." + queue + "." + setting;
  }

  final void assertWorks(ListenerService service) throws Exception {
    List<String> bodies = Stream.generate(() -> UUID.randomUUID().toString()).limit(10).toList();
    client.send(queue, bodies);
    eventually().until(() -> calls.containsAll(bodies));
    eventually().untilAsserted(() -> assertThat(service.health()).startsWith("UP"));
  }

  final void awaitCalls(int count) {
    eventually().until(() -> calls.size() >= count);
  }
}
