package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.net.ConnectException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The service of these tests starts in an outage, and never reads its health or metrics. */
@NeedsRabbit
final class OutageUnderPolicyTest {
  private static final int MESSAGES = 50;

  @Test
  void failedMessages_reachAnotherInstance_onceThePolicyProvesHarmless(RabbitNode node)
      throws Exception {
    AtomicInteger calls = new AtomicInteger();
    Set<Integer> handled = ConcurrentHashMap.newKeySet();
    try (ConsumerFixture fixture = new ConsumerFixture(node);
        AdminServer admin = AdminServer.start();
        RabbitMessaging broken =
            RabbitMessaging.builder().uri(node.uri()).managementUri(admin.url()).build()) {
      admin.answer(503, "{}");
      String queue = fixture.queue("quorum");
      fixture.publish(queue, 0, MESSAGES);
      broken
          .consumer(queue)
          .concurrency(MESSAGES)
          .prefetch(MESSAGES)
          .backOffOn(ConnectException.class)
          .start(
              delivery -> {
                calls.incrementAndGet();
                eventually().until(() -> calls.get() >= MESSAGES);
                throw new ConnectException();
              });
      eventually().until(() -> calls.get() > MESSAGES);

      admin.answer(
          200,
          "{\"type\": \"quorum\", \"effective_policy_definition\": {\"delivery-limit\": 1000000}}");
      fixture.messaging.consumer(queue).start(each -> handled.add(ConsumerFixture.number(each)));

      eventually().untilAsserted(() -> assertThat(handled).hasSize(MESSAGES));
      assertThat(calls).as("the calls of the broken instance").hasValueLessThan(2 * MESSAGES);
    }
  }

  @Test
  void noMessage_movesToARetryQueueWithATtl(RabbitNode node) throws Exception {
    AtomicInteger calls = new AtomicInteger();
    try (ConsumerFixture fixture = new ConsumerFixture(node);
        AdminServer admin = AdminServer.start()) {
      admin.answer(200, "{\"effective_policy_definition\": {\"message-ttl\": 5000}}");
      String queue = fixture.queue("classic");
      fixture.publish(queue, 0, MESSAGES);

      try (RabbitMessaging instance =
          RabbitMessaging.builder().uri(node.uri()).managementUri(admin.url()).build()) {
        instance
            .consumer(queue)
            .concurrency(2)
            .backOffOn(ConnectException.class)
            .start(
                delivery -> {
                  calls.incrementAndGet();
                  throw new ConnectException();
                });
        eventually().until(() -> calls.get() >= 7);
        eventually()
            .until(() -> admin.requests().stream().anyMatch(path -> path.endsWith(".retry")));
      }

      eventually().untilAsserted(() -> assertThat(fixture.ready(queue)).isEqualTo(MESSAGES));
      assertThat(fixture.ready(queue + ".retry")).isZero();
    }
  }
}
