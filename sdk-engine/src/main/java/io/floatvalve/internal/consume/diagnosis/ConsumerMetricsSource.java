package io.floatvalve.internal.consume.diagnosis;

import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.rate.Usage;
import io.floatvalve.internal.spi.Address;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A read-only view of one consumer: its name, addresses, counters and latencies. The code that
 * creates metrics is in another package, and reads consumers through this interface because the
 * engine is not public.
 */
public interface ConsumerMetricsSource {
  String name();

  List<Address> addresses();

  /** Returns the name of the Pulsar subscription. */
  @Nullable String group();

  @Nullable Address deadLetter();

  ConsumerStatus status();

  Usage usage();

  LatencySnapshot latency();

  /** Returns the codes of the findings that are known without a request to the broker. */
  List<String> findingCodes();
}
