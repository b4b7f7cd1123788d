package shop;

import static io.floatvalve.testkit.Eventually.eventually;

import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;

/** A memory alarm that is in force from the end of the constructor until {@link #close}. */
final class MemoryAlarm implements AutoCloseable {
  private final AtomicBoolean blocked = new AtomicBoolean();
  private final RabbitNode broker;
  private final PlainClient publisher;

  MemoryAlarm(RabbitNode broker) throws Exception {
    this.broker = broker;
    publisher = new PlainClient(broker);
    publisher
        .channel
        .getConnection()
        .addBlockedListener(reason -> blocked.set(true), () -> blocked.set(false));
    broker.setMemoryAlarm(true);
    eventually()
        .until(
            () -> {
              publisher.channel.basicPublish("", "nowhere", null, new byte[1]);
              return blocked.get();
            });
  }

  @Override
  public void close() throws IOException {
    broker.setMemoryAlarm(false);
    eventually().until(() -> !blocked.get());
    publisher.close();
  }
}
