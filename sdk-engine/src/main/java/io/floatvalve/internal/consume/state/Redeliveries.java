package io.floatvalve.internal.consume.state;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Lets a redelivered message wait until the handler of its earlier delivery has ended. Callers must
 * hold the consumer's lock.
 */
public final class Redeliveries {
  private Redeliveries() {}

  /** Returns true if {@code other} must wait until {@link #removeFrom} returns it. */
  public static boolean holdBack(InboundDelivery first, InboundDelivery other) {
    boolean beingHandled =
        (first.inHandler() || first.inBatch) && !first.isAbandoned() && first.holdsBackRedeliveries;
    if (other == first || !beingHandled || !isSameMessage(other, first)) {
      return false;
    }
    if (first.redeliveries == null) {
      first.redeliveries = new ArrayList<>(1);
    }
    first.redeliveries.add(other);
    return true;
  }

  public static List<InboundDelivery> removeFrom(InboundDelivery first) {
    List<InboundDelivery> removed = first.redeliveries;
    first.redeliveries = null;
    return removed == null ? List.of() : removed;
  }

  /** If a redelivery has waited for this call, later ones may run beside it. */
  public static void stopHoldingBack(InboundDelivery first) {
    first.holdsBackRedeliveries &= first.redeliveries == null;
  }

  /**
   * Messages without an ID are compared by content, but only across channels, because one channel
   * never has a message twice.
   */
  private static boolean isSameMessage(InboundDelivery one, InboundDelivery other) {
    Object id = identity(one);
    return id != null
        ? id.equals(identity(other))
        : one.channel() != other.channel() && fingerprint(one).equals(fingerprint(other));
  }

  private static Object fingerprint(InboundDelivery d) {
    if (d.fingerprint == null) {
      d.fingerprint = Objects.requireNonNullElse(d.received().fingerprint(), d);
    }
    return d.fingerprint;
  }

  private static @Nullable Object identity(InboundDelivery d) {
    Object id = d.received().identity();
    return id == null ? d.message().messageId() : id;
  }
}
