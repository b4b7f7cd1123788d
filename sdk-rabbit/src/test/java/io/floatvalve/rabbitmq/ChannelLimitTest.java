package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Services that need more channels than one connection may have, and those that just do not. */
@NeedsRabbit(ownProcess = true)
final class ChannelLimitTest {
  private static final String USERS = "rabbit_auth_backend_internal";

  private final RabbitNode node = RabbitNode.sharedProcess();
  private final String user = newName("user");
  private final FaultProxy proxy = node.openProxy();
  private final AmqpTap frames = AmqpTap.on(proxy);
  private final Set<String> handled = ConcurrentHashMap.newKeySet();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final RabbitMessaging messaging;
  private volatile int channelMax = 256;

  ChannelLimitTest() throws IOException {
    node.callErlang("rabbit_vhost", "add", user, "test");
    node.callErlang(USERS, "add_user", user, "secret", "test");
    node.callErlang(USERS, "set_permissions", user, user, ".*", ".*", ".*", "test");
    messaging =
        watch(
            ConsumerFixture.through(node, proxy)
                .credentials(user, "secret")
                .virtualHost(user)
                .connectionFactory(factory -> factory.setRequestedChannelMax(channelMax))
                .build());
  }

  @AfterEach
  void disconnect() {
    threads.shutdownNow();
    messaging.close();
    proxy.close();
    node.callErlang("rabbit_vhost", "delete", user, "test");
  }

  private void reconnectWith(int newChannelMax) {
    messaging.requireConnection(ConsumerFixture.TIMEOUT);
    channelMax = newChannelMax;
    proxy.cut(FaultProxy.Cut.RESET);
  }

  private List<String> declareQueues(int count) {
    List<String> queues = Stream.generate(() -> newName("limit")).limit(count).toList();
    queues.forEach(queue -> messaging.declare(RabbitQueue.classic(queue)));
    return queues;
  }

  /** The first attempt fails, so each message also needs the channels for retries. */
  private MessageConsumer consume(String queue) {
    return messaging
        .consumer(queue, Codec.text())
        .retryDelays(Duration.ofMillis(50))
        .deadLetter(queue + ".dead")
        .start(
            delivery -> {
              if (delivery.attempt() == 1) {
                delivery.retry();
              } else {
                handled.add(delivery.value());
              }
            });
  }

  private Publisher<String> publisherOf(String queue) {
    return messaging.publisher(queue, Codec.text()).open();
  }

  private void assertEachWorks(List<Publisher<String>> publishers) {
    List<String> sent = new ArrayList<>();
    for (Publisher<String> publisher : publishers) {
      String text = newName("message");
      eventually()
          .until(() -> publisher.publishAsync(text).join().kind() == PublishOutcome.Kind.CONFIRMED);
      sent.add(text);
    }
    eventually().untilAsserted(() -> assertThat(handled).containsAll(sent));
    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.health().findings())
                    .extracting(Health.Finding::code)
                    .doesNotContain("not-connected", "retries-not-read"));
  }

  private long connectionsWith(String method) {
    return frames.methods(method).stream().map(AmqpTap.Event::connection).distinct().count();
  }

  @Test
  void consumersAndPublishers_startAtOnce_andRecoverFromACut() throws Exception {
    reconnectWith(32);
    List<Future<Publisher<String>>> starts = new ArrayList<>();
    for (String queue : declareQueues(40)) {
      starts.add(
          threads.submit(
              () -> {
                consume(queue);
                return publisherOf(queue);
              }));
    }
    List<Publisher<String>> publishers = new ArrayList<>();
    for (Future<Publisher<String>> start : starts) {
      publishers.add(start.get());
    }
    assertEachWorks(publishers);

    proxy.cut(FaultProxy.Cut.RESET);

    assertEachWorks(publishers);
    // 120 channels for consumers, 40 for publishers, and 40 for retries.
    eventually().untilAsserted(() -> assertThat(proxy.connections()).isEqualTo(5 + 2 + 2));
  }

  @Test
  void runningService_survivesAnUpgradeThatLowersTheLimit() {
    List<String> queues = declareQueues(12);
    queues.forEach(this::consume);
    List<Publisher<String>> publishers = queues.stream().map(this::publisherOf).toList();
    assertEachWorks(publishers);

    reconnectWith(10);

    assertEachWorks(publishers);
  }

  @Test
  void orderedConsumers_findSpaceForTheRetryQueuesOfEarlierOnes() throws Exception {
    List<String> queues = declareQueues(12);
    queues.forEach(queue -> consume(queue).close());
    reconnectWith(16);

    for (String queue : queues) {
      var unused =
          threads.submit(
              () ->
                  messaging
                      .consumer(queue, Codec.text())
                      .assumeSingleConsumer()
                      .ordered()
                      .start(delivery -> handled.add(delivery.value())));
    }

    assertEachWorks(queues.stream().map(this::publisherOf).toList());
  }

  @Test
  void serviceWithinTheLimit_needsOnlyTwoConnections() {
    messaging.requireConnection(ConsumerFixture.TIMEOUT);
    node.callErlang(USERS, "set_user_limits", user, "{\"max-connections\": 2}", "test");
    List<String> queues = declareQueues(60);
    List<Publisher<String>> publishers = queues.stream().map(this::publisherOf).toList();

    queues.forEach(this::consume);

    assertEachWorks(publishers);
    assertThat(connectionsWith("basic.consume")).isOne();
  }

  @Test
  void publishers_useAllChannelsOfAConnection_beforeTheyOpenAnother() {
    channelMax = 16;
    String queue = declareQueues(1).get(0);

    for (int i = 0; i < 16; i++) {
      publisherOf(queue).publish("fits");
    }
    assertThat(connectionsWith("basic.publish")).isOne();

    publisherOf(queue).publish("does not fit");
    assertThat(connectionsWith("basic.publish")).isEqualTo(2);
  }

  @Test
  void jobsInARow_reuseTheChannelsOfEarlierOnes() {
    reconnectWith(16);

    for (String queue : declareQueues(20)) {
      MessageConsumer consumer = consume(queue);
      try (Publisher<String> publisher = publisherOf(queue)) {
        publisher.publish(queue);
      }
      eventually().until(() -> handled.contains(queue));
      consumer.close();
      assertThat(messaging.deadLetters(queue + ".dead").replay()).isZero();
    }

    // One each to consume, publish, retry and replay.
    eventually().untilAsserted(() -> assertThat(proxy.connections()).isEqualTo(4));
  }

  @Test
  void temporaryQueue_isConsumedBesideQueuesThatHaveFilledItsConnection() {
    reconnectWith(32);
    List<String> queues = new ArrayList<>(declareQueues(18));
    queues.forEach(this::consume);
    RabbitQueue temporary = RabbitQueue.temporary("replies");
    messaging.declare(temporary);
    queues.add(temporary.name());

    messaging.consumer(temporary.name(), Codec.text()).start(each -> handled.add(each.value()));

    List<Publisher<String>> publishers = queues.stream().map(this::publisherOf).toList();
    assertEachWorks(publishers);
    proxy.cut(FaultProxy.Cut.RESET);
    assertEachWorks(publishers);
  }

  @Test
  void replays_runSideBySide() throws Exception {
    channelMax = 8;
    List<String> queues = declareQueues(9);
    CountDownLatch reading = new CountDownLatch(queues.size());
    List<Future<Long>> replays = new ArrayList<>();
    for (String queue : queues) {
      String dead = queue + ".dead";
      var consumer = messaging.consumer(queue).deadLetter(dead).start(d -> d.deadLetter("bad"));
      publisherOf(queue).publish("bad");
      eventually().until(() -> messaging.readyMessages(dead) == 1);
      consumer.close();
      replays.add(
          threads.submit(
              () -> messaging.deadLetters(dead).filter(letter -> meet(reading)).replay()));
    }

    for (int i = 0; i < queues.size(); i++) {
      assertThat(replays.get(i).get()).isOne();
      assertThat(messaging.readyMessages(queues.get(i))).isOne();
    }
  }

  private static boolean meet(CountDownLatch all) {
    all.countDown();
    eventually().until(() -> all.getCount() == 0);
    return true;
  }
}
