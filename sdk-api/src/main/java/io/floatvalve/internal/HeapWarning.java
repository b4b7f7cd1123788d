package io.floatvalve.internal;

import io.floatvalve.internal.health.TextFormat;
import java.util.IdentityHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns once if the memory limits of the open publishers and consumers add up to more than the
 * heap. A load test does not reveal that, because only an outage fills them all.
 */
final class HeapWarning {
  private static final Logger LOG = LoggerFactory.getLogger(HeapWarning.class);

  private final long heap = Runtime.getRuntime().maxMemory();
  private final IdentityHashMap<Object, Long> limits = new IdentityHashMap<>();
  private boolean warned;

  void add(Object owner, long limit) {
    long sum;
    synchronized (this) {
      if (warned) {
        return;
      }
      limits.put(owner, limit);
      sum = limits.values().stream().mapToLong(Long::longValue).sum();
      warned = sum > heap;
    }
    if (sum > heap) {
      LOG.warn(
          "The memory limits of the publishers and consumers add up to at least {}, but the heap has"
              + " only {}. If they all fill up in an outage, the process runs out of memory. Set a"
              + " lower memoryLimit for each of them",
          TextFormat.bytes(sum),
          TextFormat.bytes(heap));
    }
  }

  synchronized void remove(Object owner) {
    limits.remove(owner);
  }
}
