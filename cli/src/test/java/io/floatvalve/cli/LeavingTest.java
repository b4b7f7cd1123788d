package io.floatvalve.cli;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;

/** Follows docs/migrating.md, and checks that a plain client receives all waiting retries. */
final class LeavingTest {
  private static final List<String> TEXTS = List.of("a", "b", "c");

  private final String orders = "orders-" + UUID.randomUUID();

  @Test
  @NeedsRabbit
  void rabbit_theCommandMovesTheRetriesBack(RabbitNode node) throws Exception {
    failAndClose(RabbitMessaging.create(node.uri()), Duration.ofMinutes(5));
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    try (Connection connection = factory.newConnection()) {
      Channel channel = connection.createChannel();
      eventually().until(() -> channel.messageCount(orders + ".retry") == TEXTS.size());

      runCommandOfThePage("amqp://localhost", node.uri());

      List<String> found = new ArrayList<>();
      for (var next = channel.basicGet(orders, true);
          next != null;
          next = channel.basicGet(orders, true)) {
        found.add(new String(next.getBody(), UTF_8));
      }
      assertThat(found).containsExactlyInAnyOrderElementsOf(TEXTS);
      assertThat(channel.messageCount(orders + ".retry")).isZero();
    }
  }

  @Test
  @NeedsPulsar
  void pulsar_theCommandMovesTheRetriesBack(PulsarNode node) throws Exception {
    failAndClose(PulsarMessaging.create(node.serviceUrl()), Duration.ofMinutes(5));

    runCommandOfThePage("pulsar://localhost:6650", node.serviceUrl());

    assertPlainClientReceivesAll(node, false);
    assertThat(
            node.rest()
                .topicStats(orders + "-billing-RETRY")
                .number("subscriptions", "billing", "msgBacklog"))
        .isZero();
  }

  @Test
  @NeedsPulsar
  void pulsar_aClientWithEnableRetryReadsTheRetries(PulsarNode node) throws Exception {
    failAndClose(PulsarMessaging.create(node.serviceUrl()), Duration.ofSeconds(2));

    assertPlainClientReceivesAll(node, true);
  }

  private void failAndClose(Messaging messaging, Duration retryDelay) {
    Set<String> failed = ConcurrentHashMap.newKeySet();
    try (messaging) {
      messaging.declare(orders);
      messaging
          .consumer(orders, Codec.text())
          .subscription("billing")
          .retryDelays(retryDelay)
          .start(
              each -> {
                failed.add(each.value());
                throw new IllegalStateException("not yet");
              });
      messaging.publisher(orders, Codec.text()).open().publishAll(TEXTS);
      eventually().until(() -> failed.containsAll(TEXTS));
    }
  }

  private void runCommandOfThePage(String addressOnThePage, String address) throws IOException {
    String page = Files.readString(Path.of("../docs/migrating.md")).replace("\\\n", "");
    String command =
        page.lines().filter(line -> line.contains(addressOnThePage)).findFirst().orElseThrow();
    Run run =
        Run.of(
            command
                .replace("./floatvalve", "")
                .replace("orders", orders)
                .replace(addressOnThePage, address)
                .strip()
                .split(" +", -1));
    assertThat(run.code()).as(run.toString()).isZero();
  }

  private void assertPlainClientReceivesAll(PulsarNode node, boolean enableRetry)
      throws IOException {
    try (var client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
        var consumer =
            client
                .newConsumer()
                .topic(orders)
                .subscriptionName("billing")
                .subscriptionType(SubscriptionType.Shared)
                .enableRetry(enableRetry)
                .subscribe()) {
      Set<String> missing = new HashSet<>(TEXTS);
      while (!missing.isEmpty()) {
        var message = consumer.receive(30, SECONDS);
        assertThat(message).as("one of %s", missing).isNotNull();
        missing.remove(new String(message.getData(), UTF_8));
      }
    }
  }
}
