package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import java.util.Collections;
import java.util.HashSet;
import java.util.Set;

/**
 * The keys whose further messages in a batch must wait, because an earlier one is not handled yet.
 * They are postponed without using an attempt, so that they do not overtake it. Thread-safe.
 */
final class StoppedKeys {
  private final Set<KeyOrder.Key> keys = Collections.synchronizedSet(new HashSet<>());

  boolean contains(InboundDelivery d) {
    return keys.contains(d.key());
  }

  void add(InboundDelivery d) {
    if (d.key() != null) {
      keys.add(d.key());
    }
  }

  /** Returns false if the message is postponed, or cannot be decoded and so stops its key. */
  <T> boolean decodeInOrder(DecodedDelivery<T> delivery, Decoder<T> decoder) {
    InboundDelivery d = delivery.inbound;
    if (contains(d)) {
      d.decide(FailureDecision.POSTPONED);
      return false;
    }
    boolean decoded = delivery.decode(decoder);
    if (!decoded) {
      add(d);
    }
    return decoded;
  }
}
