package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.spi.request.ReplyingDelivery;

/** What each {@code Delivery} of a handler also offers to code of Floatvalve. */
public interface HandledDelivery {
  InboundDelivery inbound();

  /** Lets the message wait for what the call has sent. Must be the handler's last step. */
  void settleAfter(ReplyingDelivery.Reply sent);
}
