package io.floatvalve.internal.consume;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.internal.spi.start.StartupWait;
import java.time.Duration;
import java.util.List;

/** The settings that a builder makes if only a dead letter is set. */
public record ConsumerDefaults(
    int concurrency, long memoryLimit, int maxAttempts, List<Duration> retryDelays) {
  public static ConsumerDefaults read() {
    Consumers consumers =
        new Consumers(
            new FakeConsumeBroker(),
            event -> {},
            new StartupWait(),
            Timeouts.DEFAULTS,
            new HeapBudget());
    var builder =
        new AbstractConsumerBuilder<byte[], ConsumerBuilder<byte[]>>(
            consumers, Address.queue("orders"), Codec.bytes(), null) {};
    builder.deadLetter("orders.dead");
    ConsumerSettings s = builder.settings();
    return new ConsumerDefaults(
        s.concurrency(), s.memoryLimit().bytes(), s.maxAttempts(), s.retryDelays());
  }
}
