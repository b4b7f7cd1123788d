package io.floatvalve.internal.publish;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.PublishLink;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Simulates a broker. The tests decide when it confirms messages. */
public final class FakePublishBroker implements Broker {
  final BlockingQueue<FakeChannel> opened = new LinkedBlockingQueue<>();
  final List<FakeChannel> channels = new CopyOnWriteArrayList<>();
  volatile Consumer<FakeChannel> onOpen = channel -> {};
  volatile boolean refuseConnections;
  volatile BrokerException.Kind refusalKind = BrokerException.Kind.UNREACHABLE;
  volatile boolean confirmImmediately;

  /**
   * Whether new channels send each message immediately, so that no {@link FakeChannel#flush} is
   * needed.
   */
  volatile boolean sendsImmediately;

  volatile boolean hasQuotas;

  @Override
  public boolean hasQuotas() {
    return hasQuotas;
  }

  @Override
  public String describe() {
    return "a simulated broker";
  }

  @Override
  public PublishLink openPublish(PublishRequest request, PublishLink.Listener listener) {
    if (refuseConnections) {
      throw new BrokerException(refusalKind, "refused by the test", null);
    }
    FakeChannel channel = new FakeChannel(request, listener);
    onOpen.accept(channel);
    channels.add(channel);
    opened.add(channel);
    return channel;
  }

  @Override
  public void close(Duration timeout) {}

  /** Waits for the next channel. */
  FakeChannel nextChannel() throws InterruptedException {
    FakeChannel channel = opened.poll(30, TimeUnit.SECONDS);
    if (channel == null) {
      throw new AssertionError("no channel was opened");
    }
    return channel;
  }

  /** Waits until the first channel has sent this many messages, and confirms them. */
  public void confirm(int messages) throws InterruptedException {
    FakeChannel channel = nextChannel();
    channel.awaitSent(messages);
    channel.listener.confirmed(channel.lastSequence, true, null);
  }

  final class FakeChannel implements PublishLink {
    final PublishRequest request;
    final Listener listener;
    final boolean atOnce = sendsImmediately;
    final BlockingQueue<Message> sent = new LinkedBlockingQueue<>();
    final List<Message> messages = new CopyOnWriteArrayList<>();
    // The partitions to which messages were sent, in the order of the messages.
    final List<Integer> partitionsSentTo = new CopyOnWriteArrayList<>();
    volatile int partitions;
    private int nextPartition;
    volatile long lastSequence;
    volatile @Nullable IOException failure;
    volatile long firstFailingSequence; // the sequence number of the first message that fails
    volatile @Nullable CountDownLatch sendBlocked;

    /** Called with the sequence number of each message after it was sent. */
    volatile @Nullable LongConsumer onSent;

    volatile int hurryCalls;
    volatile boolean closed;
    volatile boolean aborted;

    FakeChannel(PublishRequest request, Listener listener) {
      this.request = request;
      this.listener = listener;
    }

    @Override
    public @Nullable String refusal(Message message) {
      if ("overflow".equals(message.messageId())) {
        throw new StackOverflowError("caused by the test");
      }
      return "unsendable".equals(message.messageId()) ? "its id is 'unsendable'" : null;
    }

    @Override
    public void send(long sequence, Message message) throws Exception {
      CountDownLatch latch = sendBlocked;
      if (latch != null) {
        latch.await();
      }
      IOException e = failure;
      if (e != null && sequence >= firstFailingSequence) {
        throw e;
      }
      if (sequence != lastSequence + 1) {
        throw new AssertionError("sequence " + sequence + " after " + lastSequence);
      }
      lastSequence = sequence;
      messages.add(message);
      sent.add(message);
      if (confirmImmediately) {
        listener.confirmed(sequence, false, null);
      }
      LongConsumer now = onSent;
      if (now != null) {
        now.accept(sequence);
      }
    }

    @Override
    public int partition(Message message) {
      return partitions == 0 ? -1 : nextPartition++ % partitions;
    }

    @Override
    public void sendTo(int partition, long sequence, Message message) throws Exception {
      partitionsSentTo.add(partition);
      send(sequence, message);
    }

    @Override
    public boolean sendsImmediately() {
      return atOnce;
    }

    @Override
    public void flush() {}

    @Override
    public synchronized void flushAsync() {
      hurryCalls++;
    }

    @Override
    public void close(Duration timeout) {
      closed = true;
    }

    @Override
    public void abort() {
      aborted = true;
      CountDownLatch latch = sendBlocked;
      if (latch != null) {
        failure = new IOException("the channel was aborted");
        latch.countDown();
      }
    }

    /** Waits until {@code count} more messages were sent. */
    void awaitSent(int count) throws InterruptedException {
      for (int i = 0; i < count; i++) {
        if (sent.poll(10, TimeUnit.SECONDS) == null) {
          throw new AssertionError("only " + i + " of " + count + " messages were sent");
        }
      }
    }
  }
}
