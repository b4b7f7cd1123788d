package io.floatvalve.faults.setups;

import static io.floatvalve.faults.setups.Interruptions.Kind.BUSY;
import static io.floatvalve.faults.setups.Interruptions.Kind.CUT;
import static io.floatvalve.faults.setups.Interruptions.Kind.PAUSE;

import io.floatvalve.testkit.AmqpTap;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * Decides whether a nack has the documented reason: its instance was paused or had no free handler,
 * and the queue had another consumer.
 *
 * @param plainConsumer whether a plain client consumes the source too
 * @param adapts whether the consumer has handlers and no fixed prefetch. Otherwise it passes
 *     messages on only in a pause
 */
record RabbitPassingOn(
    List<AmqpTap.Event> frames,
    List<Interruptions> instances,
    boolean plainConsumer,
    boolean adapts) {
  /** Allows for the time from the consumer's decision to its frame. */
  private static final Duration DELAY = Duration.ofMillis(500);

  /** The consumer relies on the broker's count of consumers for this long. */
  private static final Duration COUNT_VALID = Duration.ofSeconds(3);

  boolean explains(AmqpTap.Event nack) {
    int instance = Fleet.instanceOf(nack.connection());
    return couldNotHandle(instances.get(instance), nack.nanoTime())
        && (plainConsumer || wasAnotherSubscribed(instance, nack.nanoTime()));
  }

  private boolean couldNotHandle(Interruptions own, long nanos) {
    long since = nanos - DELAY.toNanos();
    return own.count(since, nanos, PAUSE) > 0 || (adapts && own.count(since, nanos, BUSY) > 0);
  }

  private boolean wasAnotherSubscribed(int instance, long nanos) {
    return frames.stream()
        .filter(frame -> frame.is("basic.consume") && frame.nanoTime() <= nanos)
        .filter(consume -> RabbitSetup.SOURCE.equals(consume.arguments().get("queue")))
        .filter(consume -> Fleet.instanceOf(consume.connection()) != instance)
        .anyMatch(consume -> !hasEnded(consume, nanos - COUNT_VALID.toNanos()));
  }

  private boolean hasEnded(AmqpTap.Event consume, long nanos) {
    Interruptions own = instances.get(Fleet.instanceOf(consume.connection()));
    return own.hasBegun(consume.nanoTime(), nanos, CUT)
        || frames.stream()
            .filter(frame -> frame.connection() == consume.connection())
            .filter(frame -> frame.nanoTime() > consume.nanoTime() && frame.nanoTime() < nanos)
            .anyMatch(frame -> ends(frame, consume));
  }

  private static boolean ends(AmqpTap.Event frame, AmqpTap.Event consume) {
    boolean cancels =
        frame.is("basic.cancel")
            && Objects.equals(
                frame.arguments().get("consumer-tag"), consume.arguments().get("consumer-tag"));
    return frame.is("connection.close")
        || (frame.channel() == consume.channel() && (cancels || frame.is("channel.close")));
  }
}
