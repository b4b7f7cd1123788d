package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.metric;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** What the health and the metrics show of RabbitMQ's management API. */
@NeedsRabbit(ownProcess = true)
final class BrokerSideTest {
  private static RabbitNode managed;

  @BeforeAll
  static void startNode() {
    managed = RabbitNode.startManaged();
  }

  @AfterAll
  static void stopNode() {
    managed.close();
  }

  @Test
  void rareQuestion_seesTheBrokersSide(RabbitNode node) throws Exception {
    try (AdminServer admin = AdminServer.start();
        var fixture =
            new ConsumerFixture(
                node, RabbitMessaging.builder().uri(node.uri()).managementUri(admin.url()))) {
      var unused = fixture.messaging.publisher(fixture.queue("classic")).open();
      assertThat(admin.authorizations()).isEmpty();
      assertThat(fixture.messaging.health().findings()).isEmpty();

      // Each turn has two requests: for the queue and for the alarms.
      eventually().until(() -> admin.authorizations().size() >= 2);
      admin.answer(200, "{\"messages\":4711,\"messages_unacknowledged\":0}");
      eventually().until(() -> admin.authorizations().size() >= 6);

      assertThat(fixture.messaging.explain()).contains("4711 messages");
    }
  }

  @Test
  void standby_saysSo_untilItTakesOver() throws Exception {
    try (var active = managedFixture();
        var standby = managedFixture()) {
      for (String type : List.of("quorum", "classic")) {
        String queue = active.queue(type, Map.of("x-single-active-consumer", true));
        active.publish(queue, 0, 1);
        var first = active.messaging.consumer(queue).name(type).ordered().pull();
        ConsumerFixture.next(first).ack(); // so it has subscribed before the standby
        standby.messaging.consumer(queue).name(type).ordered().start(delivery -> {});
      }
      eventually()
          .untilAsserted(
              () ->
                  assertThat(standby.messaging.explain())
                      .contains("'quorum': standby", "'classic': standby"));
      eventually()
          .untilAsserted(
              () ->
                  assertThat(active.messaging.explain())
                      .contains("'quorum': idle", "'classic': idle")
                      .containsPattern("consumers +2"));

      active.messaging.close();

      eventually()
          .untilAsserted(
              () ->
                  assertThat(standby.messaging.explain())
                      .contains("'quorum': idle", "'classic': idle"));
    }
  }

  private static ConsumerFixture managedFixture() {
    return new ConsumerFixture(
        managed,
        RabbitMessaging.builder().uri(managed.uri()).managementUri(managed.managementUrl()));
  }

  @Test
  void backlogAndDeadLetters_areMetrics() throws Exception {
    try (var fixture = managedFixture()) {
      RabbitMessaging messaging = fixture.messaging;
      String queue = fixture.queue("quorum");
      CompletableFuture<Boolean> repaired = new CompletableFuture<>();
      fixture.publish(queue, 0, 200);
      messaging
          .consumer(queue)
          .deadLetter("dead")
          .startNonBlocking(
              delivery -> {
                if (ConsumerFixture.number(delivery) >= 3) {
                  return repaired;
                }
                delivery.deadLetter("bad");
                return CompletableFuture.completedFuture(true);
              });

      eventually().until(() -> metric(messaging, "consumer.backlog", queue) == 197);
      eventually().until(() -> metric(messaging, "consumer.dead.letters", "dead") == 3);
      assertThat(fixture.receiveAll("dead")).hasSize(3);

      repaired.complete(true);
      eventually()
          .until(
              () -> {
                assertThat(Readings.findings(messaging)).doesNotContain("broker-not-delivering");
                return metric(messaging, "consumer.backlog") == 0
                    && metric(messaging, "consumer.dead.letters") == 0;
              });
    }
  }
}
