package io.floatvalve.internal.consume.lifecycle;

import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.memory.ConsumerMemory;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveSession;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Opens a channel with the settings and the current prefetch of a consumer. */
public final class ChannelOpener {
  /** What a consumer needs besides its channel. An exception ends the attempt to open one. */
  public interface Conditions {
    Conditions NONE = new Conditions() {};

    default void beforeReopening() {}

    /** The first channel opens before this, so that a start throws what the broker has rejected. */
    default void afterOpening() {}

    /** Returns whether the channel must not be used, because another consumer follows. */
    default boolean isReplaced(ReceiveLink link) {
      return false;
    }
  }

  private static final AtomicLong GENERATIONS = new AtomicLong();

  private final ConsumerSettings settings;
  private final ReceiveSession session;
  private final ConsumerMemory memory;
  private final PrefetchController prefetch;
  private final Conditions conditions;
  private final boolean hasQuotas;
  private volatile @Nullable ReceiveLink newest;

  public ChannelOpener(
      ConsumerContext context,
      ReceiveSession session,
      ConsumerMemory memory,
      PrefetchController prefetch,
      Conditions conditions,
      boolean hasQuotas) {
    this.conditions = conditions;
    this.settings = context.settings();
    this.session = session;
    this.memory = memory;
    this.prefetch = prefetch;
    this.hasQuotas = hasQuotas;
  }

  /** Waits for the broker. The broker sends no messages until the channel has a prefetch. */
  ConsumerChannel open(ConsumerChannel.Listener listener) {
    if (newest != null) {
      conditions.beforeReopening();
    }
    ConsumerChannel next = subscribe(listener);
    try {
      conditions.afterOpening();
    } catch (RuntimeException e) {
      next.link().close(settings.timeouts().channelClose());
      throw e;
    }
    return next;
  }

  /** See {@link Conditions#isReplaced}. */
  boolean isReplaced(ConsumerChannel channel) {
    return conditions.isReplaced(channel.link());
  }

  private ConsumerChannel subscribe(ConsumerChannel.Listener listener) {
    ConsumerChannel next =
        new ConsumerChannel(listener, GENERATIONS.incrementAndGet(), newest == null, hasQuotas);

    ReceiveLink link =
        session.open(
            new Broker.ReceiveRequest(
                settings.addresses(),
                settings.group(),
                settings.ordering(),
                prefetch.usualInHandlers(),
                prefetch.current(),
                prefetch.maxPrefetch(),
                settings.memoryLimit().bytes(),
                settings.memoryLimit().unscaled(),
                memory::bytes,
                settings.retryDelays(),
                settings.deadLetter(),
                next.generation(),
                settings.nativeSettings(),
                settings.timeouts().open()),
            next);
    newest = link;
    next.setLink(link);
    if (settings.addsDeadLetters()) {
      next.addDeadLetters();
    }
    return next;
  }

  /** Returns the channel that was opened last, or null. The channel may be lost. */
  public @Nullable ReceiveLink newest() {
    return newest;
  }

  /** Releases what outlives a channel, such as the retries of a lost one. */
  void closeSession(Duration timeout) {
    session.close(timeout);
  }

  /** Like {@link #closeSession}, when the consumer ends. */
  void endSession(Duration timeout) {
    session.close(timeout);
    if (!settings.restarts()) {
      session.release();
    }
  }
}
