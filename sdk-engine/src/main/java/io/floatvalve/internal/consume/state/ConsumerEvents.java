package io.floatvalve.internal.consume.state;

import io.floatvalve.Event;
import io.floatvalve.internal.event.Events;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reports the events of one consumer under its name. Never blocks. */
public final class ConsumerEvents {
  private final String source;
  private final Consumer<Event> listener;

  public ConsumerEvents(String source, Consumer<Event> listener) {
    this.source = source;
    this.listener = listener;
  }

  public void report(Event.Type type, String text, @Nullable Throwable cause) {
    listener.accept(Events.of(type, source, text, cause));
  }
}
