package io.floatvalve.test;

import io.floatvalve.DeadLetter;
import io.floatvalve.Message;
import io.floatvalve.internal.spi.DeadLetterReader;
import java.util.Iterator;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Reads the dead letters of a queue in memory, except those that a consumer has received. */
final class MemoryDeadLetters implements DeadLetterReader {
  private static final String ORIGIN = "x-floatvalve-origin-queue";

  private final MemoryBroker broker;
  private final String queue;
  private final Listener listener;
  private final Iterator<StoredMessage> remaining;
  private @Nullable StoredMessage current;

  MemoryDeadLetters(MemoryBroker broker, String queue, Listener listener) {
    this.broker = broker;
    this.queue = queue;
    this.listener = listener;
    this.remaining = broker.ready(queue).iterator();
  }

  @Override
  public @Nullable DeadLetter next() {
    if (!remaining.hasNext()) {
      return null;
    }
    current = remaining.next();
    Message message = current.message;
    return DeadLetterReader.describe(
        message, message.headers().get(ORIGIN) instanceof String origin ? origin : null);
  }

  @Override
  public void replay(String origin) {
    if (broker.replay(queue, Objects.requireNonNull(current), origin)) {
      listener.replayed();
    }
  }

  @Override
  public void close() {}
}
