package io.floatvalve.pulsar.internal.deadletter;

import io.floatvalve.DeadLetter;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.pulsar.internal.client.Failures;
import io.floatvalve.pulsar.internal.client.TopicNames;
import io.floatvalve.pulsar.internal.message.CopyProperties;
import io.floatvalve.pulsar.internal.message.MessageMapper;
import io.floatvalve.pulsar.internal.retry.CopyRefusal;
import io.floatvalve.pulsar.internal.retry.CopySender;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.jspecify.annotations.Nullable;

/** Reads the dead letters of one subscription. */
public final class DeadLetterTopicReader implements DeadLetterReader {
  private static final int BATCH_SIZE = 25;
  private static final int BATCH_BYTES = 8 << 20;

  private record Replay(MessageId letter, String origin, CompletableFuture<MessageId> confirm) {}

  private final String failurePrefix;
  private final String subscription;
  private final Listener listener;
  private final ReplayProducers producers;
  private final Backlog backlog;
  private final List<Replay> batch = new ArrayList<>();
  private long batchBytes;
  private @Nullable Producer<byte[]> batchProducer;
  private @Nullable Message<byte[]> current;
  private byte @Nullable [] data;

  public DeadLetterTopicReader(
      PulsarClient copyClient,
      PulsarClient consumeClient,
      String topic,
      String subscription,
      @Nullable CryptoKeyReader keys,
      Listener listener)
      throws ExecutionException, TimeoutException, InterruptedException {
    failurePrefix = "Cannot " + describeReading(topic) + ": ";
    this.subscription = subscription;
    this.listener = listener;
    producers = new ReplayProducers(copyClient, subscription, keys);
    backlog = Backlog.open(consumeClient, TopicNames.persistent(topic), subscription, keys);
  }

  /** Returns the words that follow "Cannot" in the message of an exception. */
  public static String describeReading(String topic) {
    return "read the dead letters in " + topic;
  }

  @Override
  public @Nullable DeadLetter next() {
    Message<byte[]> letter;
    try {
      do {
        letter = backlog.next();
      } while (letter != null && !CopyProperties.belongsTo(letter, subscription));
    } catch (PulsarClientException
        | ExecutionException
        | TimeoutException
        | InterruptedException e) {
      throw failure(e);
    }
    if (letter == null) {
      return null;
    }
    current = letter;
    data = letter.getData();
    return DeadLetterReader.describe(
        MessageMapper.fromPulsar(letter, data), CopyProperties.origin(letter));
  }

  @Override
  public void replay(String origin) {
    Message<byte[]> letter = Objects.requireNonNull(current);
    CompletableFuture<Producer<byte[]>> opening = producers.forLetter(letter, origin);
    if (!succeeds(opening, origin)) {
      return;
    }
    Producer<byte[]> producer = opening.join();
    // The messages of two producers could overtake each other.
    if (!producer.equals(batchProducer)
        || batch.size() >= BATCH_SIZE
        || batchBytes >= BATCH_BYTES) {
      settleBatch();
    }
    batchProducer = producer;
    CompletableFuture<MessageId> confirm =
        CopySender.newCopy(producer, letter, data)
            .properties(CopyProperties.forReplay(letter, origin))
            .sendAsync();
    batch.add(new Replay(letter.getMessageId(), origin, confirm));
    batchBytes += data == null ? 0 : data.length;
  }

  private void settleBatch() {
    List<Replay> sent = List.copyOf(batch);
    batch.clear();
    batchBytes = 0;
    List<CompletableFuture<Void>> receipts = new ArrayList<>();
    for (Replay replay : sent) {
      if (succeeds(replay.confirm(), replay.origin())) {
        receipts.add(backlog.acknowledge(replay.letter()));
        listener.replayed();
      }
    }
    receipts.forEach(this::await);
  }

  /** Reports a refusal to the listener. Throws if the broker does not answer. */
  private boolean succeeds(CompletableFuture<?> step, String origin) {
    try {
      Backlog.await(step);
      return true;
    } catch (ExecutionException e) {
      Throwable cause = Failures.cause(e);
      String refusal = CopyRefusal.explain(cause);
      if (refusal == null
          && Failures.sendFailure(cause) == Failures.SendFailure.UNCLEAR
          && Failures.openFailureKind(cause) == Kind.UNREACHABLE) {
        throw failure(e);
      }
      listener.refused(
          origin
              + " or its retry topic: "
              + (refusal == null ? Failures.describe(cause) : refusal));
      return false;
    } catch (TimeoutException | InterruptedException e) {
      throw failure(e);
    }
  }

  @Override
  public void close() {
    boolean interrupted = Thread.interrupted();
    CompletableFuture<Void> closed;
    try {
      settleBatch();
    } finally {
      producers.close();
      closed = backlog.close();
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
    await(closed);
  }

  private void await(CompletableFuture<Void> answer) {
    try {
      Backlog.await(answer);
    } catch (ExecutionException | TimeoutException | InterruptedException e) {
      throw failure(e);
    }
  }

  private BrokerException failure(Exception cause) {
    return Failures.toBrokerException(failurePrefix, TIMEOUT, cause);
  }
}
