package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FaultProxy.Direction.FROM_BROKER;
import static io.floatvalve.testkit.FaultProxy.Direction.TO_BROKER;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Commands wait behind large messages for longer than they may wait for a silent broker. */
@NeedsRabbit
class SlowLinkTest {
  private static final int MIB = 1 << 20;

  private final RabbitNode node = RabbitNode.shared();
  private final FaultProxy proxy = node.openProxy();
  private final ConsumerFixture fixture =
      new ConsumerFixture(node, ConsumerFixture.through(node, proxy));
  private final List<Boolean> redelivered = new CopyOnWriteArrayList<>();

  SlowLinkTest() throws IOException {}

  @AfterEach
  void disconnect() {
    fixture.close();
    proxy.close();
  }

  private String queueWith(int messages, int bytes) throws Exception {
    String queue = fixture.queue("classic");
    for (int i = 0; i < messages; i++) {
      fixture.publish(queue, null, new byte[bytes]);
    }
    return queue;
  }

  private void assertHandledWithoutALoss(int messages) {
    eventually().until(() -> redelivered.size() >= messages || hasLostAChannel());
    assertThat(fixture.events).noneMatch(each -> each.type() == Event.Type.CONNECTION_LOST);
    assertThat(redelivered).hasSize(messages).containsOnly(false);
  }

  private boolean hasLostAChannel() {
    return fixture.reported(Event.Type.CONNECTION_LOST, "");
  }

  /** The first message shows that fewer messages fit into the memory. */
  @Test
  void changeOfThePrefetch_waitsBehindDeliveries() throws Exception {
    String queue = queueWith(8, 2 * MIB);
    proxy.rate(FROM_BROKER, MIB);

    fixture
        .messaging
        .consumer(queue)
        .memoryLimit(8 * MIB)
        .start(each -> redelivered.add(each.redelivered()));

    assertHandledWithoutALoss(8);
  }

  @Test
  void startOfAnotherConsumer_waitsBehindDeliveries() throws Exception {
    String busy = queueWith(14, 16 << 10);
    String other = queueWith(1, 1);
    proxy.rate(FROM_BROKER, 16 << 10);
    fixture
        .messaging
        .consumer(busy)
        .prefetch(20)
        .start(each -> redelivered.add(each.redelivered()));
    eventually().until(() -> !redelivered.isEmpty());

    fixture.messaging.consumer(other).start(each -> redelivered.add(each.redelivered()));

    assertHandledWithoutALoss(15);
  }

  /** A delay stands for the messages of other consumers, behind which each response waits. */
  @Test
  void connectionThatFillsUp_raisesTheRoundTripOfNoConsumer() throws Exception {
    String early = fixture.queue("classic");
    String late = fixture.queue("classic");
    fixture.publish(early, 0, 3_000);
    fixture.publish(late, 0, 3_000);
    fixture.messaging.consumer(early).start(each -> Thread.sleep(300));
    eventually().until(() -> roundTrips().stream().anyMatch(SlowLinkTest::isShort));

    proxy.delay(FROM_BROKER, Duration.ofMillis(300));
    fixture.messaging.consumer(late).start(each -> Thread.sleep(300));

    eventually().until(() -> roundTrips().size() == 2);
    assertThat(roundTrips()).allMatch(SlowLinkTest::isShort);
  }

  private List<String> roundTrips() {
    return Pattern.compile("round trip:? +(\\d\\S* \\S?s)")
        .matcher(fixture.messaging.explain())
        .results()
        .map(each -> each.group(1))
        .toList();
  }

  private static boolean isShort(String time) {
    return !time.matches("[3-9]\\d\\d ms|.* s");
  }

  @Test
  void closingAPublisher_doesNotInterruptTheWriteOfAnother() throws Exception {
    String queue = fixture.queue("classic");
    List<Publisher<byte[]>> all =
        Stream.generate(() -> fixture.messaging.publisher(queue).open()).limit(4).toList();
    AtomicLong sent = new AtomicLong();
    proxy.tap((connection, direction, bytes) -> sent.addAndGet(bytes.remaining()));
    proxy.rate(TO_BROKER, MIB);

    var outcome = all.get(0).publishAsync(new byte[8 * MIB]);
    for (int i = 1; i < all.size(); i++) {
      long bytes = (long) i * MIB / 2;
      eventually().until(() -> sent.get() > bytes || outcome.isDone());
      Threads.start("closer", all.get(i)::close);
    }

    assertThat(outcome.get()).isInstanceOf(PublishOutcome.Confirmed.class);
  }
}
