package io.floatvalve.internal.health;

import io.floatvalve.internal.spi.Address;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Reads the broker's own statistics for health checks. */
@FunctionalInterface
public interface BrokerStatisticsReader {
  /**
   * Returns the latest statistics of a queue or topic. This is called often and from any thread, so
   * it must not wait for the network.
   *
   * @param addresses the queue or the topics of a publisher or consumer
   * @param group the subscription of a consumer, or null
   * @param name the consumer's name at the broker, or empty if unknown. The consumer with this name
   *     is marked as {@link BrokerStatistics.Member#own}
   * @return empty if no management API is set; {@link BrokerStatistics#unavailable} if it has no
   *     recent response
   */
  Optional<BrokerStatistics> of(List<Address> addresses, @Nullable String group, String name);
}
