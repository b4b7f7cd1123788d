package io.floatvalve.internal.publish.state;

import io.floatvalve.Event;
import io.floatvalve.internal.event.Events;
import io.floatvalve.internal.health.RateMonitor;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.publish.threads.PublisherThreads;
import io.floatvalve.internal.util.Ticker;
import java.util.function.Consumer;

/**
 * What nearly every part of a publisher needs: the settings, the lock, the places where messages
 * wait, the statistics and the shared threads. It must hold no part that acts on messages, so that
 * a constructor still shows which parts a class can call.
 *
 * @param name the publisher's name in logs and events
 * @param ticks schedules the {@code PeriodicChecks}
 */
public record PublisherContext(
    String name,
    PublisherSettings settings,
    PublisherLock lock,
    SendQueue queue,
    PublisherChannels channels,
    PublisherMemory memory,
    OutcomeCounter outcomes,
    PublishLatency latency,
    RateMonitor throttling,
    PublisherThreads threads,
    Ticker.Entry ticks,
    Consumer<Event> events) {
  @Override
  public OutcomeCounter outcomes() {
    assert lock.isHeld();
    return outcomes;
  }

  @Override
  public RateMonitor throttling() {
    assert lock.isHeld();
    return throttling;
  }

  public void report(Event.Type type, String text) {
    events.accept(Events.of(type, name, text));
  }
}
