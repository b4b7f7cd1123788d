package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.MessageConsumer;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Failed attempts to open something leave no connection, channel or consumer at the broker. */
@NeedsRabbit(ownProcess = true)
final class FailedAttemptsTest {
  private static final String USERS = "rabbit_auth_backend_internal";
  private static final int ATTEMPTS = 10;
  private static final int SPARE_CHANNELS = 3; // that a connection keeps for declarations

  private final RabbitNode node = RabbitNode.sharedProcess();
  private final String user = ConsumerFixture.newName("user");
  private final FaultProxy proxy = node.openProxy();
  private final AmqpTap frames = AmqpTap.on(proxy);
  private final ConsumerFixture fixture;
  private final String queue;

  FailedAttemptsTest() throws Exception {
    node.callErlang(USERS, "add_user", user, "secret", "test");
    permit(".*", ".*", ".*");
    fixture =
        new ConsumerFixture(
            node, ConsumerFixture.through(node, proxy).credentials(user, () -> "secret"));
    fixture.messaging.requireConnection(ConsumerFixture.TIMEOUT);
    queue = fixture.queue("classic");
  }

  @AfterEach
  void disconnect() {
    fixture.close();
    proxy.close();
  }

  private void permit(String configure, String write, String read) {
    node.callErlang(USERS, "set_permissions", user, "/", configure, write, read, "test");
  }

  private int openChannels() {
    Set<List<Integer>> open = new HashSet<>();
    for (AmqpTap.Event each : frames.events()) {
      List<Integer> channel = List.of(each.connection(), each.channel());
      if (each.is("channel.open-ok")) {
        open.add(channel);
      } else if (each.is("channel.close-ok")) {
        open.remove(channel);
      } else if (each.is("connection.close")) {
        open.removeIf(other -> other.get(0) == each.connection());
      }
    }
    return open.size();
  }

  private void assertNothingIsLeft(int connections) {
    eventually()
        .untilAsserted(
            () -> {
              assertThat(proxy.connections()).as("connections").isEqualTo(connections);
              assertThat(openChannels()).as("channels").isLessThanOrEqualTo(SPARE_CHANNELS);
            });
  }

  private static void failRepeatedly(String reason, ThrowingCallable attempt) {
    for (int i = 0; i < ATTEMPTS; i++) {
      assertThatThrownBy(attempt)
          .isInstanceOf(MessagingException.class)
          .hasMessageContaining(reason);
    }
  }

  private void failToConsume(
      String name, String reason, UnaryOperator<RabbitConsumerBuilder<byte[]>> settings) {
    failRepeatedly(
        reason, () -> settings.apply(fixture.messaging.consumer(name)).start(each -> {}));
    assertNothingIsLeft(1);
  }

  @Test
  void publisher_withoutLoginOrExchange() {
    ThrowingCallable open =
        () -> fixture.messaging.exchangePublisher("missing", "", Codec.text()).open();
    node.callErlang(USERS, "change_password", user, "another", "test");
    failRepeatedly("ACCESS_REFUSED", open);
    assertNothingIsLeft(1);

    node.callErlang(USERS, "change_password", user, "secret", "test");
    failRepeatedly("NOT_FOUND", open);
    assertNothingIsLeft(2);
  }

  @Test
  void consumer_withoutQueueExchangeOrPermission() throws Exception {
    String quorum = fixture.queue("quorum");
    failToConsume(queue + ".missing", "NOT_FOUND", builder -> builder);
    failToConsume(quorum, "ignore exclusive", RabbitConsumerBuilder::exclusive);
    failToConsume(queue, "NOT_FOUND", builder -> builder.deadLetterExchange("missing"));
    permit("^" + queue + "$", ".*", ".*");
    failToConsume(queue, "may not be created", builder -> builder.deadLetter(queue + ".dead"));

    assertThat(fixture.consumers(queue) + fixture.consumers(quorum)).isZero();
  }

  /** The broker rejects only the subscription, so the consumer starts, and keeps trying. */
  @Test
  void consumer_besideAnotherOne_thatWantsToBeExclusive() throws Exception {
    fixture.addBusyConsumer(queue);

    MessageConsumer consumer = fixture.messaging.consumer(queue).exclusive().start(each -> {});

    awaitRejections("ACCESS_REFUSED");
    assertThat(openChannels()).isLessThanOrEqualTo(SPARE_CHANNELS + 2);
    consumer.close();
    assertNothingIsLeft(1);
    assertThat(fixture.consumers(queue)).isEqualTo(1);
    assertThat(fixture.consumers(queue + ".retry")).isZero();
  }

  @Test
  void republisher_thatMayNotWrite() throws Exception {
    MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .retryDelays(Duration.ofMillis(10))
            .deadLetter(queue + ".dead")
            .start(each -> each.deadLetter("planned"));
    permit(".*", "^$", ".*");

    fixture.publish(queue, 0, 1);

    awaitRejections("ACCESS_REFUSED");
    consumer.close();
    assertNothingIsLeft(2);
  }

  /** There are more of them than spare channels, so a leak of one for each would show. */
  private void awaitRejections(String reason) {
    eventually()
        .until(
            () ->
                frames.methods("channel.close").stream()
                        .filter(each -> each.arguments().toString().contains(reason))
                        .count()
                    > SPARE_CHANNELS + 1);
  }
}
