package io.floatvalve.internal.consume.receive;

import io.floatvalve.Message;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.OpenBatch;
import io.floatvalve.internal.consume.state.Redeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.consume.statistics.MissingKeys;
import io.floatvalve.internal.spi.Ordering;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Holds a message back while an earlier one must be handled first. In an ordered consumer, that is
 * an earlier message with its key: see {@link KeyOrder}. Without ordering, a redelivered message
 * waits while its earlier delivery is still in a handler, except for {@code HungCalls}.
 *
 * <p>Guarded by the consumer's lock, which is released while the key function of the application
 * runs.
 */
public final class OrderCheck {
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final KeyOrder keys;
  private final OpenBatch batch;
  private final MissingKeys missingKeys;
  private boolean keyFunctionRuns; // a thread runs the key function without holding the lock
  private boolean wakeAfterKeyFunction; // another thread has asked for a message meanwhile

  public OrderCheck(ConsumerContext context, HeldMessages held, MissingKeys missingKeys) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.keys = held.keys();
    this.batch = held.batch();
    this.missingKeys = missingKeys;
  }

  /**
   * Returns true while another thread runs the key function. The caller must then take no message,
   * so that the order is kept, and is woken afterwards.
   */
  boolean mustWaitForKeyFunction() {
    wakeAfterKeyFunction |= keyFunctionRuns;
    return keyFunctionRuns;
  }

  /**
   * With {@code ordered()}, the later messages stay in the channel while one is unsettled, unless
   * they can join its batch.
   */
  boolean blocksAllMessages() {
    return settings.ordering() == Ordering.TOTAL && keys.isAnyBusy() && batch.messages().isEmpty();
  }

  /** Returns true if a message may be handled now. Otherwise it waits for an earlier message. */
  boolean admit(InboundDelivery d) {
    if (settings.ordering() == Ordering.NONE) {
      return !d.redelivered() || !waitsForOtherDelivery(d);
    }
    String key = "";
    Function<Message, @Nullable String> function = settings.keyOf();
    if (function != null) {
      String found = callKeyFunction(d, function);
      if (d.stage() == null) {
        return false; // the channel was lost while the key function was running
      }
      if (d.keyFailure() != null) {
        return true; // the HandlerChain then reports keyFailure and does not call the handler
      }
      missingKeys.record(found);
      key = Objects.requireNonNullElse(found, "");
    }
    if (keys.acquire(key, d)) {
      return true;
    }
    if (d.key() != null && d.key().isFailing()) {
      unsettled.changeStage(d, Stage.DELAYED);
    }
    return false;
  }

  /**
   * Calls the key function without holding the lock. Meanwhile, no other thread polls messages, so
   * that the order is kept.
   */
  private @Nullable String callKeyFunction(
      InboundDelivery d, Function<Message, @Nullable String> function) {
    keyFunctionRuns = true;
    state.unlock();
    String key = null;
    Throwable failure = null;
    try {
      key = function.apply(d.message());
    } catch (Throwable e) {
      failure = e;
    } finally {
      state.lock();
      keyFunctionRuns = false;
    }
    d.keyFunctionEnded(failure);
    if (wakeAfterKeyFunction) {
      wakeAfterKeyFunction = false;
      state.wakeSoon();
    }
    return key;
  }

  /**
   * Returns true if another delivery of the same message is in a handler. This delivery is then
   * checked again afterwards. It is not ignored, because the acknowledgement of the other delivery
   * may be lost.
   */
  private boolean waitsForOtherDelivery(InboundDelivery d) {
    Predicate<InboundDelivery> holdsBack =
        each -> each.stage() != null && Redeliveries.holdBack(each, d);
    return unsettled.anyInHandler(holdsBack) || batch.messages().stream().anyMatch(holdsBack);
  }
}
