package io.floatvalve.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.RateLimit;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class RateLimitedPublisherTest {
  private final FakePublishBroker broker = new FakePublishBroker();
  private final Publishers publishers = new Publishers(broker, event -> {});

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ofMillis(100));
  }

  private BytesPublisherBuilder builder(RateLimit... limits) {
    return new BytesPublisherBuilder(publishers).rateLimit(limits);
  }

  private static Message text(String text) {
    return Message.of(text.getBytes(StandardCharsets.UTF_8));
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(60, TimeUnit.SECONDS);
  }

  private static void awaitConfirmed(List<CompletableFuture<PublishOutcome>> all) throws Exception {
    for (CompletableFuture<PublishOutcome> each : all) {
      assertThat(outcome(each)).isInstanceOf(Confirmed.class);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void rateLimitedMessages_areSentEvenlyAndInOrder(boolean atOnce) throws Exception {
    broker.confirmImmediately = true;
    broker.sendsImmediately = atOnce;
    var publisher = builder(RateLimit.messagesPerSecond(100)).openEngine();
    var channel = broker.nextChannel();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    long start = System.nanoTime();
    for (int i = 0; i < 100; i++) {
      futures.add(publisher.publish(text("" + i)));
    }
    assertThat(publisher.status().queued().messages()).isPositive();

    awaitConfirmed(futures);

    assertThat(System.nanoTime() - start).isGreaterThan(TimeUnit.MILLISECONDS.toNanos(900));
    assertThat(channel.messages)
        .extracting(m -> new String(m.payload(), StandardCharsets.UTF_8))
        .containsExactlyElementsOf(IntStream.range(0, 100).mapToObj(i -> "" + i).toList());
  }

  @Test
  void messageDelayedByARateLimit_isNotSentAfterItsTimeout() throws Exception {
    broker.confirmImmediately = true;
    broker.sendsImmediately = true; // a late sender thread would be another reason
    var publisher = builder(RateLimit.messagesPerSecond(1)).timeout(Duration.ofMillis(300)).open();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      futures.add(publisher.publishAsync(text("" + i)));
    }

    NotSent late = (NotSent) outcome(futures.get(2));

    assertThat(late.reason()).isEqualTo(Reason.RATE_LIMITED);
    assertThat(late.detail()).contains("300 ms").contains("rate limit");
    assertThat(late.isRetryable()).isTrue();
  }

  @Test
  void burstThatTheLimitAllowsInTime_blocksNoCaller() throws Exception {
    broker.confirmImmediately = true;
    broker.sendsImmediately = true;
    var publisher = builder(RateLimit.messagesPerSecond(10)).openEngine();

    for (int i = 0; i < 200; i++) {
      var unused = publisher.publish(text("" + i));
    }

    assertThat(publisher.status().queued().messages()).isGreaterThan(130);
  }

  @Test
  void severalRateLimits_allApply() throws Exception {
    broker.confirmImmediately = true;
    var publisher =
        builder(RateLimit.messagesPerSecond(1_000_000), RateLimit.bytesPerSecond(1_000)).open();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    long start = System.nanoTime();
    for (int i = 0; i < 11; i++) {
      futures.add(publisher.publishAsync(Message.of(new byte[100])));
    }

    awaitConfirmed(futures);

    assertThat(System.nanoTime() - start).isGreaterThan(TimeUnit.MILLISECONDS.toNanos(900));
  }

  @Test
  void messageLargerThanTheByteRate_waitsLonger() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder(RateLimit.bytesPerSecond(1_000)).open();
    long start = System.nanoTime();

    assertThat(outcome(publisher.publishAsync(Message.of(new byte[1_500]))))
        .isInstanceOf(Confirmed.class);

    assertThat(System.nanoTime() - start).isGreaterThan(TimeUnit.MILLISECONDS.toNanos(1_400));
  }

  @Test
  void publishersWithTheSameRateLimit_shareIt() throws Exception {
    broker.confirmImmediately = true;
    RateLimit limit = RateLimit.messagesPerSecond(200);
    var one = builder(limit).open();
    var two = builder(limit).open();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    long start = System.nanoTime();
    for (int i = 0; i < 100; i++) {
      futures.add(one.publishAsync(text("a")));
      futures.add(two.publishAsync(text("b")));
    }

    awaitConfirmed(futures);

    assertThat(System.nanoTime() - start).isGreaterThan(TimeUnit.MILLISECONDS.toNanos(900));
  }

  @Test
  void eachPartition_hasItsOwnRateLimit() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder(RateLimit.messagesPerSecond(20).perPartition()).open();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    channel.partitions = 2;
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      futures.add(publisher.publishAsync(text("a")));
    }

    awaitConfirmed(futures);

    assertThat(channel.partitionsSentTo).containsExactly(0, 1, 0, 1, 0, 1, 0, 1, 0, 1);
  }

  @Test
  void deliverAfter_isReducedByTheTimeInTheQueue() throws Exception {
    broker.confirmImmediately = true;
    var publisher = builder(RateLimit.messagesPerSecond(1)).open();
    var channel = broker.nextChannel();
    var first = publisher.publishAsync(text("a"));
    var later =
        publisher.publishAsync(text("b").toBuilder().deliverAfter(Duration.ofHours(1)).build());
    var over =
        publisher.publishAsync(text("c").toBuilder().deliverAfter(Duration.ofMillis(200)).build());

    awaitConfirmed(List.of(first, later, over));

    assertThat(channel.messages.get(1).deliverAfter())
        .isBetween(Duration.ofMinutes(59), Duration.ofHours(1));
    assertThat(channel.messages.get(2).deliverAfter()).isNull();
  }
}
