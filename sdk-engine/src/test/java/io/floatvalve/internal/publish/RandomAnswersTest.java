package io.floatvalve.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Seeds;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.spi.PublishLink;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Sends random confirms, nacks and returns to a publisher, and compares the outcomes with a simple
 * model. Some of the answers are repeated, have an unknown sequence number, or come from a closed
 * channel.
 */
final class RandomAnswersTest {
  private static final int MAX_IN_FLIGHT = 40;
  private static final long MAX_BYTES = 1_000;

  private final FakePublishBroker broker = new FakePublishBroker();
  private final Publishers publishers = new Publishers(broker, event -> {});

  /** A message that has no outcome yet. */
  private static final class WithoutOutcome {
    final int message;
    final int bytes;
    boolean returned;

    WithoutOutcome(int message, int bytes) {
      this.message = message;
      this.bytes = bytes;
    }
  }

  private final TreeMap<Long, WithoutOutcome> withoutOutcome = new TreeMap<>();
  private final List<@Nullable Kind> expectedOutcomes = new ArrayList<>();
  private final List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
  private long nextSequence = 1;

  static LongStream seeds() {
    return Seeds.of(4);
  }

  @AfterEach
  void closePublishers() {
    publishers.closeWithin(Duration.ofMillis(100));
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void outcomes_areCorrect_forRandomConfirms(long seed) throws Exception {
    Random random = new Random(seed);
    broker.sendsImmediately = true;
    PublisherEngine publisher =
        new BytesPublisherBuilder(publishers)
            .maxInFlight(MAX_IN_FLIGHT)
            .memoryLimit(MAX_BYTES)
            .timeout(Duration.ofMinutes(30))
            .openEngine();
    FakePublishBroker.FakeChannel channel = broker.nextChannel();
    FakePublishBroker.@Nullable FakeChannel before = null;

    for (int step = 0; step < 800; step++) {
      int what = random.nextInt(1_000);
      if (what < 450) {
        publishIfPossible(publisher, random.nextInt(60));
        assertThat(channel.lastSequence).isEqualTo(nextSequence - 1);
      } else if (what < 997) {
        sendRandomAnswer(channel.listener, random);
      } else {
        channel.listener.lost(random.nextBoolean(), "caused by the test");
        expectUnknownOutcomes();
        before = channel;
        channel = broker.nextChannel();
        long generation = channel.request.generation();
        await()
            .pollInterval(Duration.ofMillis(1))
            .until(() -> publisher.status().connection().generation() == generation);
        nextSequence = 1;
      }
      if (before != null && random.nextInt(20) == 0) {
        sendAnswerFromClosedChannel(before.listener, random.nextInt(5));
      }
      PublisherStatus status = publisher.status();
      assertThat(status.inFlight().messages()).isEqualTo(withoutOutcome.size());
      assertThat(status.inFlight().bytes()).isEqualTo(bytes());
    }
    publisher.closeWithin(Duration.ofMillis(100));
    expectUnknownOutcomes();

    for (int i = 0; i < futures.size(); i++) {
      PublishOutcome outcome = futures.get(i).get(20, TimeUnit.SECONDS);
      assertThat(outcome.kind()).as("message %s", i).isEqualTo(expectedOutcomes.get(i));
    }
  }

  private void publishIfPossible(PublisherEngine publisher, int bytes) {
    long oldest = withoutOutcome.isEmpty() ? nextSequence : withoutOutcome.firstKey();
    boolean room =
        withoutOutcome.size() < publisher.status().window().size()
            && nextSequence - oldest < 4L * MAX_IN_FLIGHT
            && (withoutOutcome.isEmpty() || bytes() + bytes <= MAX_BYTES);
    // The model does not simulate a send queue.
    if (room) {
      withoutOutcome.put(nextSequence, new WithoutOutcome(futures.size(), bytes));
      nextSequence++;
      expectedOutcomes.add(null);
      futures.add(publisher.publish(Message.of(new byte[bytes])));
    }
  }

  private long bytes() {
    return withoutOutcome.values().stream().mapToLong(each -> each.bytes).sum();
  }

  /** Returns a random sequence number. It can be unknown, invalid or already confirmed. */
  private long sequence(Random random) {
    return switch (random.nextInt(12)) {
      case 0 -> 0;
      case 1 -> -1 - random.nextInt(3);
      case 2 -> nextSequence + random.nextInt(3);
      case 3 -> random.nextBoolean() ? Long.MAX_VALUE : Long.MIN_VALUE;
      case 4 -> nextSequence - 1;
      case 5, 6 -> withoutOutcome.isEmpty() ? 1 : withoutOutcome.firstKey();
      default -> Math.max(1, nextSequence - 1 - random.nextInt(MAX_IN_FLIGHT + 10));
    };
  }

  private void sendRandomAnswer(PublishLink.Listener listener, Random random) {
    long sequence = sequence(random);
    switch (random.nextInt(12)) {
      case 0, 1, 2, 3 -> {
        boolean upTo = random.nextInt(3) == 0;
        updateExpectedOutcomes(sequence, upTo, Kind.CONFIRMED);
        listener.confirmed(sequence, upTo, null);
      }
      case 4, 5 -> {
        boolean upTo = random.nextInt(3) == 0;
        updateExpectedOutcomes(sequence, upTo, Kind.NACKED);
        listener.nacked(sequence, upTo, random.nextBoolean() ? "full" : null);
      }
      case 6, 7 -> {
        int count = random.nextInt(4);
        long[] several = new long[count + random.nextInt(2)];
        Object[] receipts = new Object[several.length];
        for (int i = 0; i < several.length; i++) {
          several[i] = sequence(random);
          receipts[i] = "r" + several[i];
        }
        for (int i = 0; i < count; i++) {
          updateExpectedOutcomes(several[i], false, Kind.CONFIRMED);
        }
        listener.confirmed(several, receipts, count);
      }
      case 8, 9 -> {
        WithoutOutcome returned = withoutOutcome.get(sequence);
        if (returned != null) {
          returned.returned = true;
        }
        listener.returned(sequence, 312, "NO_ROUTE", "e", "k");
      }
      case 10 -> {
        WithoutOutcome unsent = withoutOutcome.remove(sequence);
        if (unsent != null) {
          expectedOutcomes.set(unsent.message, Kind.NOT_SENT);
        }
        PublishLink.Unsent[] all = PublishLink.Unsent.values();
        listener.notSent(sequence, all[random.nextInt(all.length)], "caused by the test");
      }
      default -> {
        WithoutOutcome unclear = withoutOutcome.remove(sequence);
        if (unclear != null) {
          setExpectedOutcome(unclear, Kind.UNKNOWN);
        }
        listener.outcomeUnknown(sequence, "caused by the test");
      }
    }
  }

  private void updateExpectedOutcomes(long sequence, boolean upTo, Kind kind) {
    if (sequence >= nextSequence || sequence < (upTo ? 0 : 1)) {
      return;
    }
    if (upTo) {
      var below = sequence == 0 ? withoutOutcome : withoutOutcome.headMap(sequence, true);
      below.values().forEach(each -> setExpectedOutcome(each, kind));
      below.clear();
    } else {
      WithoutOutcome answered = withoutOutcome.remove(sequence);
      if (answered != null) {
        setExpectedOutcome(answered, kind);
      }
    }
  }

  private void setExpectedOutcome(WithoutOutcome message, Kind kind) {
    expectedOutcomes.set(message.message, message.returned ? Kind.RETURNED : kind);
  }

  private void expectUnknownOutcomes() {
    withoutOutcome.values().forEach(each -> setExpectedOutcome(each, Kind.UNKNOWN));
    withoutOutcome.clear();
  }

  private void sendAnswerFromClosedChannel(PublishLink.Listener listener, int how) {
    switch (how) {
      case 0 -> listener.confirmed(0, true, null);
      case 1 -> listener.nacked(1, false, null);
      case 2 -> listener.confirmed(new long[] {1, 2, 3}, new Object[] {"a", "b", "c"}, 3);
      case 3 -> listener.returned(1, 312, "NO_ROUTE", "e", "k");
      default -> listener.outcomeUnknown(1, "caused by the test");
    }
  }
}
