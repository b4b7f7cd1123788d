package io.floatvalve.internal.publish;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.Publisher;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
final class CodecPublisherTest {
  private final FakePublishBroker broker = new FakePublishBroker();
  private final Publishers publishers = new Publishers(broker, event -> {});

  private static final class Builder<T> extends AbstractPublisherBuilder<T, PublisherBuilder<T>> {
    Builder(Publishers publishers, Codec<T> codec, @Nullable Interceptor interceptor) {
      super(publishers, Address.queue("orders"), codec, interceptor);
    }
  }

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ofMillis(100));
  }

  @Test
  void nothingIsPublished_ifTheCodecFailsForOneMessage() throws Exception {
    broker.confirmImmediately = true;
    Codec<Integer> codec =
        new Codec<>() {
          @Override
          public Message encode(Integer value) {
            return Message.of(new byte[10 / value]);
          }

          @Override
          public Integer decode(Message message) {
            return message.payload().length;
          }
        };
    Publisher<Integer> publisher = new Builder<>(publishers, codec, null).open();

    assertThatThrownBy(() -> publisher.publish(0))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("orders")
        .hasMessageContaining("/ by zero");
    assertThatThrownBy(() -> publisher.publishAsync(0)).isInstanceOf(MessagingException.class);
    assertThatThrownBy(() -> publisher.publishAll(List.of(1, 2, 0)))
        .isInstanceOf(MessagingException.class);

    assertThat(broker.nextChannel().messages).isEmpty();
    publisher.publishAll(List.of(1, 2));
  }

  @Test
  void publishAll_throwsOneExceptionWithAllUnconfirmedMessages() throws Exception {
    broker.onOpen =
        channel ->
            channel.onSent =
                sequence -> {
                  if (sequence % 2 == 0) {
                    channel.listener.nacked(sequence, false, "full");
                  } else {
                    channel.listener.confirmed(sequence, false, null);
                  }
                };
    Publisher<String> publisher = new Builder<>(publishers, Codec.text(), null).open();

    assertThatThrownBy(() -> publisher.publishAll(List.of("1", "2", "3", "4")))
        .isInstanceOfSatisfying(
            PublishException.class,
            thrown ->
                assertThat(thrown.unconfirmed())
                    .extracting(each -> new String(each.message().payload(), UTF_8))
                    .containsExactly("2", "4"));
  }

  @Test
  void interceptor_changesTheMessageAndSeesTheOutcome() throws Exception {
    broker.confirmImmediately = true;
    CompletableFuture<PublishOutcome> seen = new CompletableFuture<>();
    Interceptor interceptor =
        new Interceptor() {
          @Override
          public CompletableFuture<PublishOutcome> publish(
              String destination,
              Message message,
              Function<Message, CompletableFuture<PublishOutcome>> next) {
            return next.apply(message.toBuilder().header("to", destination).build())
                .whenComplete((outcome, error) -> seen.complete(outcome));
          }
        };
    Publisher<String> publisher = new Builder<>(publishers, Codec.text(), interceptor).open();

    publisher.publish("a");

    assertThat(broker.nextChannel().messages.get(0).headers()).containsEntry("to", "orders");
    assertThat(seen).isCompletedWithValue(new Confirmed());
  }

  @Test
  void publish_timesOut_ifAnInterceptorNeverCompletes() throws Exception {
    Interceptor interceptor =
        new Interceptor() {
          @Override
          public CompletableFuture<PublishOutcome> publish(
              String destination,
              Message message,
              Function<Message, CompletableFuture<PublishOutcome>> next) {
            return new CompletableFuture<>();
          }
        };
    Publisher<String> publisher =
        new Builder<>(publishers, Codec.text(), interceptor).timeout(Duration.ofMillis(50)).open();

    PublishOutcome outcome = publisher.publishAsync("a").get(20, TimeUnit.SECONDS);

    assertThat(outcome)
        .isInstanceOfSatisfying(
            PublishOutcome.Unknown.class,
            unknown -> assertThat(unknown.detail()).contains("interceptor"));
    CompletableFuture<Void> blocking = CompletableFuture.runAsync(() -> publisher.publish("b"));
    assertThatThrownBy(() -> blocking.get(20, TimeUnit.SECONDS))
        .hasCauseInstanceOf(PublishException.class);
  }

  @Test
  void interruptedPublish_throws_andKeepsTheInterrupt() {
    Publisher<String> publisher = new Builder<>(publishers, Codec.text(), null).open();
    Thread.currentThread().interrupt();

    assertThatThrownBy(() -> publisher.publish("a"))
        .isInstanceOfSatisfying(
            PublishException.class,
            thrown ->
                assertThat(thrown.unconfirmed().get(0).reason()).isEqualTo(Reason.INTERRUPTED));

    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void exceptionForAnInvalidSetting_containsTheValidRange() {
    PublisherBuilder<String> builder = new Builder<>(publishers, Codec.text(), null);

    assertThatThrownBy(() -> builder.timeout(Duration.ZERO))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("timeout must be from 1 ms to 24 h, was 0 ms");
    assertThatThrownBy(() -> builder.maxInFlight(0)).hasMessageContaining("maxInFlight");
    assertThatThrownBy(() -> builder.memoryLimit(0)).hasMessageContaining("memoryLimit");
  }

  @Test
  void buffer_canBeReusedAfterPublishAsync() throws Exception {
    Publisher<byte[]> publisher = new Builder<>(publishers, Codec.bytes(), null).open();
    var channel = broker.nextChannel();
    byte[] buffer = {1};

    var unused = publisher.publishAsync(buffer);
    buffer[0] = 2;
    unused = publisher.publishAsync(Message.of(buffer));

    channel.awaitSent(2);
    assertThat(channel.messages.get(0).payload()).containsExactly(1);
    assertThat(channel.messages.get(1).payload()).as("the payload of a Message").isSameAs(buffer);
  }

  /** With one timeout for each filling of the send queue, the call would take 30 s. */
  @ParameterizedTest
  @CsvSource({"true, NO_CONNECTION", "false, TIMEOUT"})
  @Timeout(25)
  void publishAll_endsAfterOneTimeoutWithoutProgress(boolean disconnected, Reason reason)
      throws Exception {
    Publisher<String> publisher =
        new Builder<>(publishers, Codec.text(), null).timeout(Duration.ofSeconds(1)).open();
    if (disconnected) {
      broker.nextChannel().listener.disconnected("connection reset");
    }

    assertThatThrownBy(() -> publisher.publishAll(Collections.nCopies(30_000, "a")))
        .isInstanceOfSatisfying(
            PublishException.class,
            thrown -> {
              assertThat(thrown.unconfirmed().size()).isEqualTo(30_000);
              assertThat(thrown.unconfirmed().stream().map(each -> each.reason()).distinct())
                  .containsExactly(reason);
            });
  }

  @Test
  void publishAll_outlastsTheTimeout_whileTheBrokerConfirms() throws Exception {
    broker.confirmImmediately = true;
    Publisher<String> publisher =
        new Builder<>(publishers, Codec.text(), null)
            .timeout(Duration.ofSeconds(5))
            .memoryLimit(2)
            .rateLimit(RateLimit.messagesPerSecond(20))
            .open();

    publisher.publishAll(Collections.nCopies(120, "a"));

    assertThat(broker.nextChannel().messages).hasSize(120);
  }

  @ParameterizedTest
  @CsvSource({"50", "1000000"})
  void publishAll_keepsTheOrderOfAListThatExceedsTheLimits(int memoryLimit) throws Exception {
    broker.confirmImmediately = true;
    List<String> values = IntStream.range(0, 3_000).mapToObj(Integer::toString).toList();

    new Builder<>(publishers, Codec.text(), null)
        .memoryLimit(memoryLimit)
        .open()
        .publishAll(values);

    assertThat(broker.nextChannel().messages)
        .extracting(each -> new String(each.payload(), UTF_8))
        .isEqualTo(values);
  }

  @Test
  void messageTooLargeForTheRateLimit_isRefusedAtOnce() throws Exception {
    broker.confirmImmediately = true;
    Publisher<byte[]> publisher =
        new Builder<>(publishers, Codec.bytes(), null)
            .rateLimit(RateLimit.bytesPerSecond(1_000))
            .open();

    var large = publisher.publishAsync(new byte[500_000]);

    assertThat(large).isDone();
    NotSent refused = (NotSent) large.join();
    assertThat(refused.reason()).isEqualTo(Reason.TOO_LARGE);
    assertThat(refused.detail()).contains("500000", "rate limit", "30 s");
    publisher.publish(new byte[1]);
    assertThat(broker.nextChannel().messages).hasSize(1);
  }

  @Test
  void messageWithTooLittleTimeLeft_doesNotUseTheRateLimit() throws Exception {
    broker.confirmImmediately = true;
    Publisher<byte[]> publisher =
        new Builder<>(publishers, Codec.bytes(), null)
            .rateLimit(RateLimit.bytesPerSecond(1_000))
            .timeout(Duration.ofSeconds(30))
            .open();

    var first = publisher.publishAsync(new byte[1_000]);
    var late = publisher.publishAsync(new byte[29_990]);
    var small = publisher.publishAsync(new byte[1]);

    assertThat(small.get(10, TimeUnit.SECONDS)).isEqualTo(new Confirmed());
    assertThat(first.join()).isEqualTo(new Confirmed());
    assertThat(((NotSent) late.join()).reason()).isEqualTo(Reason.RATE_LIMITED);
  }

  @Test
  void publishAll_copiesAnArrayThatTheListReuses() throws Exception {
    broker.confirmImmediately = true;
    byte[] reused = new byte[1];
    List<byte[]> view =
        new AbstractList<>() {
          @Override
          public byte[] get(int index) {
            reused[0] = (byte) index;
            return reused;
          }

          @Override
          public int size() {
            return 3;
          }
        };

    new Builder<>(publishers, Codec.bytes(), null).open().publishAll(view);

    assertThat(broker.nextChannel().messages)
        .map(each -> (int) each.payload()[0])
        .containsExactly(0, 1, 2);
  }

  @Test
  void publishAll_sendsNothing_ifTheLastArrayIsNull() throws Exception {
    broker.confirmImmediately = true;
    Publisher<byte[]> publisher = new Builder<>(publishers, Codec.bytes(), null).open();

    assertThatThrownBy(
            () -> publisher.publishAll(Arrays.asList(new byte[1 << 20], new byte[1 << 20], null)))
        .isInstanceOf(NullPointerException.class);

    publisher.close();
    assertThat(broker.nextChannel().messages).isEmpty();
  }

  @Test
  void flush_acceptsEveryDuration() {
    broker.confirmImmediately = true;
    Publisher<String> publisher = new Builder<>(publishers, Codec.text(), null).open();
    var outcome = publisher.publishAsync("a");

    assertThat(publisher.flush(Duration.ofMillis(Long.MAX_VALUE))).isTrue();
    assertThat(outcome).isDone();
    assertThat(publisher.flush(Duration.ofSeconds(Long.MAX_VALUE))).isTrue();
    assertThat(publisher.flush(Duration.ofMillis(Long.MIN_VALUE))).isTrue();
  }

  @Test
  void mostNegativeDelay_hasNoEffect() throws Exception {
    broker.confirmImmediately = true;
    Publisher<byte[]> publisher =
        new Builder<>(publishers, Codec.bytes(), null)
            .rateLimit(RateLimit.bytesPerSecond(1_000))
            .open();

    // The rate limit makes the message wait, and the publisher subtracts this time from the delay.
    publisher.publish(
        new byte[100], message -> message.deliverAfter(Duration.ofSeconds(Long.MIN_VALUE)));

    assertThat(broker.nextChannel().messages.get(0).deliverAfter()).isNull();
  }
}
