package io.floatvalve.internal.consume.state;

import io.floatvalve.Message;
import io.floatvalve.internal.flow.OutageHistory;
import io.floatvalve.internal.spi.Received;
import org.jspecify.annotations.Nullable;

/** Creates deliveries without a broker, for tests of the classes that store them. */
final class Deliveries {
  private Deliveries() {}

  @SuppressWarnings("NullAway") // these tests use neither the settler nor the channel
  static InboundDelivery of(int id, @Nullable String key, int size) {
    return new InboundDelivery(
        null, null, new TestReceived(id, key, size), size, 0, OutageHistory.NONE, id);
  }

  private record TestReceived(int id, @Nullable String key, int size) implements Received {
    @Override
    public Message message() {
      return Message.builder(new byte[size]).key(key).build();
    }

    @Override
    public Object nativeMessage() {
      return id;
    }

    @Override
    public long arrivedNanos() {
      return 0;
    }

    @Override
    public int attempts() {
      return 0;
    }

    @Override
    public int deliveryCount() {
      return 1;
    }

    @Override
    public boolean redelivered() {
      return false;
    }

    @Override
    public Object identity() {
      return id;
    }

    @Override
    public String describe() {
      return "message " + id;
    }
  }
}
