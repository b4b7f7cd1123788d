package io.floatvalve.internal.latencylog;

import io.floatvalve.Latency;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.latency.LatencyView;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Keeps track of the open publishers and consumers for the {@link LatencyLogger}, and returns their
 * new latencies for each interval, added up by name. Once logging has begun, each latency is
 * returned exactly once, even if its publisher or consumer has closed in the meantime. Thread-safe.
 */
public final class LatencySources {
  private static final class Source {
    final String name;
    final Supplier<LatencyView> latency;
    LatencySnapshot collected = LatencySnapshot.empty();

    Source(String name, Supplier<LatencyView> latency) {
      this.name = LogLines.nameInTags(name);
      this.latency = latency;
    }
  }

  private final Map<Object, Source> open = new ConcurrentHashMap<>();

  // Guarded by the lock of this object.
  private final Map<String, LatencyView> pending = new TreeMap<>();
  private boolean begun;

  /** Adds a publisher or consumer that has no latencies yet. */
  public void add(Object owner, String name, Supplier<LatencyView> latency) {
    open.put(owner, new Source(name, latency));
  }

  /** Removes a closed publisher or consumer. Caller must not hold its lock. */
  public synchronized void remove(Object owner) {
    Source source = open.remove(owner);
    if (source != null && begun) {
      collect(source);
    }
  }

  /** Forgets the latencies until now. */
  synchronized void begin() {
    open.values().forEach(each -> each.collected = each.latency.get().snapshot());
    begun = true;
  }

  /** Returns the latencies of each name since the last call. */
  synchronized Map<String, Latency> next() {
    open.values().forEach(this::collect);
    Map<String, Latency> interval = new TreeMap<>(pending);
    pending.clear();
    return interval;
  }

  private void collect(Source source) {
    LatencyView all = source.latency.get();
    LatencyView added = new LatencyView(all.snapshot().since(source.collected), all.names());
    source.collected = all.snapshot();
    pending.merge(source.name, added, LatencySources::sum);
  }

  /** A publisher and a consumer have different stages, so they can share a name. */
  private static LatencyView sum(LatencyView a, LatencyView b) {
    Map<Latency.Stage, String> names = new HashMap<>(a.names());
    names.putAll(b.names());
    return new LatencyView(a.snapshot().plus(b.snapshot()), names);
  }
}
