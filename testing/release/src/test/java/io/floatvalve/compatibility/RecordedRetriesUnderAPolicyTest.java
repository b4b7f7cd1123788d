package io.floatvalve.compatibility;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.compatibility.Recording.Name;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The retry queue of each stored format is read, although an operator's policy for all queues makes
 * it look like a delay queue of the application.
 */
@NeedsRabbit(ownProcess = true)
@Execution(ExecutionMode.CONCURRENT)
final class RecordedRetriesUnderAPolicyTest {
  private static RabbitNode node;

  @BeforeAll
  static void startBroker() {
    node = RabbitNode.startManaged();
    node.eval(
        """
        B = fun erlang:list_to_binary/1,
        Definition = [{B("message-ttl"), 3600000}, {B("dead-letter-exchange"), B("amq.fanout")},
          {B("max-length"), 1000}, {B("overflow"), B("drop-head")}],
        ok = rabbit_policy:set(B("/"), B("all"), B(".*"), Definition, 0, B("queues"), B("t")).
        """);
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  static Stream<Name> ofOrdersInQueues() throws IOException {
    return RecordedMessagesTest.ofOrders().filter(each -> each.storage() != Storage.TOPIC);
  }

  @ParameterizedTest
  @MethodSource("ofOrdersInQueues")
  void retry_isHandled(Name name) throws Exception {
    String source = "orders-" + UUID.randomUUID();
    Recording recording = Recording.read(name, source);
    List<String> handled = new CopyOnWriteArrayList<>();
    try (PlainRabbit plain = new PlainRabbit(node);
        RabbitMessaging messaging =
            RabbitMessaging.builder().uri(node.uri()).managementUri(node.managementUrl()).build()) {
      recording.createDestinations(plain);
      recording.putAsOf(recording.timeWhenAllAreDue(), plain);
      assertThat(recording.stored()).anyMatch(each -> each.in().equals(plain.retriesOf(source)));

      messaging.consumer(source).start(each -> handled.add(each.message().messageId()));

      List<String> waiting = recording.waiting().stream().map(Expected::id).toList();
      eventually()
          .untilAsserted(() -> assertThat(handled).containsExactlyInAnyOrderElementsOf(waiting));
      // The first finding shows that the consumer has seen the policy.
      eventually().untilAsserted(() -> assertThat(findings(messaging)).contains("harmful-policy"));
      assertThat(findings(messaging)).doesNotContain("retries-not-read");
    }
  }
}
