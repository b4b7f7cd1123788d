package io.floatvalve.internal.consume.settle;

import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the handled messages that wait for the confirms of their replies, or of what their
 * handlers have published. They occupy no handler, so late confirms do not limit the rate. For
 * example, at 200 messages a second and confirms that take a second, 200 messages wait, and the
 * prefetch grows by that.
 *
 * <p>Each of them is handled twice if the process is killed. So the consumer takes no more messages
 * while 256 wait, or 8 MiB are unconfirmed, as in a memory alarm. A service that has more of them
 * while the broker works may have twice as many as when the last confirmed one began to wait.
 */
public final class ConfirmWaits {
  /** Health reports a wait that lasts longer. */
  public static final long LONG_NANOS = Duration.ofSeconds(2).toNanos();

  private static final int USUAL_MESSAGES = 256;
  private static final long USUAL_BYTES = 8 << 20;

  /** The wait of one call, with the messages and bytes of all calls when it began. */
  public record Wait(long beganNanos, long bytes, int allMessages, long allBytes) {}

  private final UnsettledDeliveries unsettled;
  private final AtomicLong unconfirmedBytes = new AtomicLong();
  private volatile int maxMessages = USUAL_MESSAGES;
  private volatile long maxBytes = USUAL_BYTES;

  public ConfirmWaits(HeldMessages held) {
    this.unsettled = held.unsettled();
  }

  /** {@code bytes} is the size of what the call has sent. Caller must hold the lock. */
  Wait begin(List<InboundDelivery> messages, long bytes, long now) {
    for (int i = 0; i < messages.size(); i++) {
      if (messages.get(i).stage() == Stage.HANDLING) {
        unsettled.changeStage(messages.get(i), Stage.CONFIRMING);
      }
    }
    return new Wait(
        now, bytes, unsettled.count(Stage.CONFIRMING), unconfirmedBytes.addAndGet(bytes));
  }

  /** Must be called once for each wait, on any thread. */
  void end(Wait wait, boolean confirmed) {
    unconfirmedBytes.addAndGet(-wait.bytes);
    if (confirmed) {
      maxMessages = Math.max(USUAL_MESSAGES, 2 * wait.allMessages);
      maxBytes = Math.max(USUAL_BYTES, 2 * wait.allBytes);
    }
  }

  /** Returns whether the consumer should poll no more messages. Caller must hold the lock. */
  public boolean isFull() {
    return unsettled.count(Stage.CONFIRMING) >= maxMessages || unconfirmedBytes.get() >= maxBytes;
  }
}
