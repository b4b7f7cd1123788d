package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Health;
import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A consumer warns once if the set-up of its queue can lose, reorder or stop messages. */
@NeedsRabbit(ownProcess = true)
class QueueWarningsTest {
  private final RabbitNode node = RabbitNode.sharedProcess();
  private final CapturedLog log = CapturedLog.start();
  private final String queue = newName("warnings");
  private final FaultProxy proxy;
  private final ConsumerFixture fixture;

  QueueWarningsTest() throws Exception {
    proxy = node.openProxy();
    fixture = new ConsumerFixture(node, through(node, proxy));
  }

  @AfterEach
  void closeAll() {
    fixture.close();
    proxy.close();
    log.close();
  }

  private List<String> warnings() {
    return log.text()
        .lines()
        .filter(each -> each.contains("QueueWarnings - Queue '" + queue + "'"))
        .toList();
  }

  private void consumeOnTwoChannels(ConsumerBuilder<byte[]> builder) {
    builder.start(delivery -> {});
    proxy.cut(FaultProxy.Cut.RESET);
    eventually()
        .until(
            () ->
                fixture.events.stream()
                        .filter(each -> each.text().startsWith("is subscribed"))
                        .count()
                    >= 2);
    eventually().until(() -> fixture.messaging.health().status() == Health.Status.UP);
  }

  @Test
  void defaultDeliveryLimit_warnsOnce() {
    fixture.messaging.declare(RabbitQueue.quorum(queue).withDefaultDeliveryLimit());

    consumeOnTwoChannels(fixture.messaging.consumer(queue).deadLetter(queue + ".dead"));

    assertThat(warnings())
        .hasSize(node.isAtLeast("4.0") ? 1 : 0)
        .allMatch(each -> each.contains("after 20 redeliveries"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"declare", "unlimited", "high limit", "exchange", "classic"})
  void safeQueue_hasNoWarning(String kind) throws Exception {
    switch (kind) {
      case "declare" -> fixture.messaging.declare(queue);
      case "unlimited" ->
          fixture.messaging.declare(RabbitQueue.quorum(queue).singleActiveConsumer());
      case "high limit" -> fixture.declare(queue, "quorum", Map.of("x-delivery-limit", 1_001));
      case "exchange" -> fixture.declare(queue, "quorum", Map.of("x-dead-letter-exchange", ""));
      default -> fixture.declare(queue, "classic", Map.of());
    }

    consumeOnTwoChannels(fixture.messaging.consumer(queue).assumeSingleConsumer().ordered());

    assertThat(warnings()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "'delivery-limit': 5; 1",
        "'delivery-limit': 1000000; 0",
        "'dead-letter-exchange': 'dead'; 0"
      },
      quoteCharacter = '`')
  void policy_decidesAboutTheWarning(String policy, int expected) throws Exception {
    fixture.declare(queue, "quorum", Map.of());
    try (AdminServer admin = AdminServer.start();
        RabbitMessaging instance =
            RabbitMessaging.builder().uri(node.uri()).managementUri(admin.url()).build()) {
      admin.answer(200, ("{'effective_policy_definition': {" + policy + "}}").replace('\'', '"'));

      instance.consumer(queue).assumeSingleConsumer().ordered().start(delivery -> {});

      eventually().until(() -> !admin.authorizations().isEmpty());
      eventually().during(Duration.ofSeconds(1)).until(() -> warnings().size() == expected);
    }
  }

  @ParameterizedTest
  @CsvSource({"true,false,1", "true,true,0", "false,false,0"})
  void secondConsumer_warnsOnce_ifItCanBreakItsOrder(
      boolean ordered, boolean singleActive, int expected) throws Exception {
    fixture.declare(
        queue,
        "quorum",
        Map.of("x-delivery-limit", 1_000_000, "x-single-active-consumer", singleActive));
    fixture.addBusyConsumer(queue);
    var builder = fixture.messaging.consumer(queue);

    consumeOnTwoChannels(ordered ? builder.assumeSingleConsumer().ordered() : builder);

    assertThat(warnings()).hasSize(expected).allMatch(each -> each.contains("another consumer"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void priority_warnsOnce_forASingleActiveConsumerOn43(boolean singleActive) throws Exception {
    fixture.declare(
        queue,
        "quorum",
        Map.of("x-delivery-limit", 1_000_000, "x-single-active-consumer", singleActive));

    consumeOnTwoChannels(fixture.messaging.consumer(queue).concurrency(16).consumerPriority(5));

    assertThat(warnings())
        .hasSize(singleActive && node.isAtLeast("4.3") ? 1 : 0)
        .allMatch(each -> each.contains("consumerPriority"));
  }
}
