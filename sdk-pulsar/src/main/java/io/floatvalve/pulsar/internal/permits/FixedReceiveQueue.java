package io.floatvalve.pulsar.internal.permits;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A receive queue that keeps its first size, so the prefetch does not adapt. It uses only the
 * public API of Pulsar's client, and is the fallback for a version of the client that lacks the
 * internal methods which {@link ResizableReceiveQueue} needs. It can neither see unsent permits nor
 * replace lost ones, and it requests a redelivery with negative acknowledgements, which take at
 * least 100 ms.
 */
public record FixedReceiveQueue(
    Consumer<byte[]> consumer,
    int size,
    Duration acknowledgementDelay,
    ScheduledExecutorService scheduler,
    ArrivalTimes arrivalTimes)
    implements ReceiveQueue {
  private static final Logger LOG = LoggerFactory.getLogger(FixedReceiveQueue.class);
  private static final Duration ARRIVAL_DELAY = Duration.ofMillis(1);

  @Override
  @SuppressWarnings("deprecation") // no other public method returns the number of messages
  public int depth() {
    Integer depth = consumer.getStats().getMsgNumInReceiverQueue();
    return depth == null ? 0 : depth;
  }

  @Override
  public long bytes() {
    return depth() == 0 ? 0 : arrivalTimes.bytes();
  }

  @Override
  public int unsentPermits() {
    return 0;
  }

  @Override
  public boolean hasInitialPermits() {
    return true;
  }

  @Override
  public boolean isClosed() {
    return false; // the next call of receive() fails if the consumer is closed
  }

  @Override
  public void resize(int target) {}

  @Override
  public int replaceLostPermits() {
    return 0;
  }

  @Override
  public boolean grant(int permits) {
    return permits == 0;
  }

  @Override
  public void flushAcknowledgements() {
    LockSupport.parkNanos(acknowledgementDelay.plus(ARRIVAL_DELAY).toNanos());
  }

  @Override
  public void redeliver(List<Message<byte[]>> messages) {
    messages.forEach(consumer::negativeAcknowledge);
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // the result is not needed
  public void runWhenMessagesAreQueued(Runnable task) {
    try {
      scheduler.schedule(task, ARRIVAL_DELAY.toNanos(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      LOG.debug("the client is closed; no more messages arrive", e);
    }
  }
}
