package io.floatvalve.internal.consume.container;

import io.floatvalve.internal.consume.lifecycle.ChannelOpener;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;

/** Lets a consumer subscribe only while Spring's own connection is open. */
public final class ContainerOpening implements ChannelOpener.Conditions {
  private static final String WAITING =
      "waiting for Spring's connection, which a memory or disk alarm of the broker can block";

  private final Container container;
  private final ConsumerSettings settings;
  private final ConsumerStatistics statistics;

  public ContainerOpening(
      Container container, ConsumerSettings settings, ConsumerStatistics statistics) {
    this.container = container;
    this.settings = settings;
    this.statistics = statistics;
  }

  @Override
  public void beforeReopening() {
    container.connect();
  }

  @Override
  public void afterOpening() {
    statistics.setReasonOfWait(WAITING);
    try {
      container.connect();
    } finally {
      statistics.setReasonOfWait("");
    }
  }

  @Override
  public boolean isReplaced(ReceiveLink link) {
    return settings.ordering() == Ordering.NONE
        && container.replacesUnordered(link.traits().singleActive());
  }
}
