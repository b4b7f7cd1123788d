package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.internal.flow.MoveWindow;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader.Listener;
import io.floatvalve.internal.spi.DeadLetterReader.Route;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import io.floatvalve.pulsar.internal.retry.CannotRepublishException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.TypedMessageBuilder;
import org.jspecify.annotations.Nullable;

/**
 * Publishes replayed messages in order, and acknowledges the dead letter of each confirmed one. The
 * window slides: when it is full, only its oldest messages are awaited. At most 1,000 lack their
 * confirm or their receipt, because each of them can exist twice after a crash. Used by one thread.
 *
 * <p>A dead letter that loses its connection and gets no confirm in time may be what breaks that
 * connection. It stays, and the replay continues with a new producer.
 */
final class ReplayWindow {
  private static final int MAX_BYTES = 8 << 20;

  /**
   * A full window moves on by this part of it, so that the thread does not wake for each confirm.
   */
  private static final int STEPS = 8;

  /** A message to publish. {@code letter} is null if it comes from a saved dead letter. */
  record Replay(
      @Nullable Letter letter,
      long bytes,
      Supplier<CompletableFuture<Producer<byte[]>>> opening,
      Function<Producer<byte[]>, TypedMessageBuilder<byte[]>> copy) {

    private Sent sendWith(Producer<byte[]> producer) {
      long lastLoss = producer.getLastDisconnectedTimestamp();
      return new Sent(
          this, producer, lastLoss, System.nanoTime(), copy.apply(producer).sendAsync());
    }
  }

  /** A message that awaits its confirm. */
  private record Sent(
      Replay replay,
      Producer<byte[]> producer,
      long lastLoss,
      long nanos,
      CompletableFuture<MessageId> confirm) {

    boolean hasLostItsConnection() {
      return producer.getLastDisconnectedTimestamp() != lastLoss;
    }

    boolean isConfirmed() {
      return confirm.isDone() && !confirm.isCompletedExceptionally();
    }
  }

  private final ReplayProducers producers;
  private final BacklogReader backlog;
  private final Responses responses;
  private final Listener listener;
  private final MoveWindow window = new MoveWindow(MoveWindow.MAX, true, System.nanoTime());
  private final Deque<Sent> open = new ArrayDeque<>();
  private long openBytes;

  ReplayWindow(
      ReplayProducers producers, BacklogReader backlog, Responses responses, Listener listener) {
    this.producers = producers;
    this.backlog = backlog;
    this.responses = responses;
    this.listener = listener;
  }

  void send(Route route, Replay replay) {
    CompletableFuture<Producer<byte[]>> opening = replay.opening().get();
    if (!succeeds(opening, route.name() + (route.chosen() == null ? " or its retry topic" : ""))) {
      return;
    }
    Producer<byte[]> producer = opening.join();
    while (!hasSpaceFor(producer)) {
      settleOldest(1 + open.size() / STEPS);
      producer = responses.awaitDespiteInterrupts(replay.opening().get()); // it may be replaced
    }
    backlog.awaitReceipts(MoveWindow.MAX - 1 - open.size());
    open.add(replay.sendWith(producer));
    openBytes += replay.bytes();
  }

  /** The messages of two producers could overtake each other. */
  private boolean hasSpaceFor(Producer<byte[]> producer) {
    return open.isEmpty()
        || (producer.equals(open.getLast().producer())
            && open.size() < window.size()
            && openBytes < MAX_BYTES
            && !waitsMostlyForConfirms());
  }

  /**
   * At the limit, the larger part is awaited. If that were always the receipts, the confirmed
   * messages would not be acknowledged meanwhile, and only one step would pass in each round trip.
   */
  private boolean waitsMostlyForConfirms() {
    int receipts = backlog.missingReceipts();
    return open.size() + receipts >= MoveWindow.MAX && open.size() > receipts;
  }

  /** Waits for all confirms, but not for the receipts. */
  void flush() {
    if (!open.isEmpty()) {
      settleOldest(open.size());
    }
  }

  private void settleOldest(int count) {
    boolean full = open.size() >= window.size();
    long sentNanos = 0;
    try {
      for (int i = 0; i < count; i++) {
        Sent oldest = open.remove();
        openBytes -= oldest.replay().bytes();
        sentNanos = oldest.nanos();
        settle(oldest);
      }
    } catch (RuntimeException e) { // the call ends, and must not wait for each of the others
      open.clear();
      openBytes = 0;
      throw e;
    }
    backlog.checkReceipts();
    long now = System.nanoTime();
    window.record(now, count, now - sentNanos, full);
  }

  private void settle(Sent sent) {
    String topic = sent.producer().getTopic();
    if (!Responses.endsDespiteInterrupts(sent.confirm())) {
      if (!sent.hasLostItsConnection()) {
        throw responses.failure(new TimeoutException());
      }
      continueWithNewProducer(sent.replay());
      listener.refused(topic + ": the connection was lost, and no confirm came in time");
    } else if (succeeds(sent.confirm(), topic)) {
      Letter letter = sent.replay().letter();
      if (letter != null) {
        backlog.acknowledge(letter);
      }
      listener.replayed(topic);
    }
  }

  /**
   * Makes Pulsar's client drop a message that it would resend for ever, and sends the unconfirmed
   * ones behind it again. Throws if the broker cannot be reached.
   */
  private void continueWithNewProducer(Replay dropped) {
    producers.close();
    Producer<byte[]> producer = responses.awaitDespiteInterrupts(dropped.opening().get());
    for (int left = open.size(); left > 0; left--) {
      Sent each = open.remove();
      open.add(each.isConfirmed() ? each : each.replay().sendWith(producer));
    }
  }

  /**
   * Waits for a step. Reports a rejection to the listener, and throws if the broker does not
   * respond.
   */
  private boolean succeeds(CompletableFuture<?> step, String destination) {
    try {
      Responses.await(step);
      return true;
    } catch (ExecutionException e) {
      Throwable cause = ClientErrors.cause(e);
      String refusal = CannotRepublishException.explain(cause);
      if (refusal == null
          && ClientErrors.sendFailure(cause) == ClientErrors.SendFailure.UNCLEAR
          && ClientErrors.openFailureKind(cause) == Kind.UNREACHABLE) {
        throw responses.failure(e);
      }
      listener.refused(
          destination + ": " + (refusal == null ? ClientErrors.describe(cause) : refusal));
      return false;
    } catch (TimeoutException | InterruptedException e) {
      throw responses.failure(e);
    }
  }
}
