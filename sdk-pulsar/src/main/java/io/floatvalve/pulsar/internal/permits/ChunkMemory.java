package io.floatvalve.pulsar.internal.permits;

import java.lang.management.ManagementFactory;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Limits the direct memory of the incomplete chunked messages of all consumers in the process.
 *
 * <p>Pulsar's client reserves the whole size of a message at its first chunk, and a publisher that
 * dies leaves such a message incomplete. The client's own limit of ten for each partition is
 * switched off, because it also drops good messages. Instead, the partition that holds the most
 * drops its oldest, but only while it has more than ten, and all together take more than three
 * quarters of {@code MaxDirectMemorySize}, which is the heap's size by default. The limit is that
 * high because the dropped messages may be good ones whose chunks are still arriving. As with the
 * client's limit, they stay unacknowledged, and come again after a reconnect.
 *
 * <p>Only the network thread of a consumer may drop its messages. So the consumers of another
 * {@code PulsarMessaging} can exceed the limit by their ten.
 */
final class ChunkMemory {
  /** Guards the state of this class, and the sizes in each {@link IncompleteMessages}. */
  static final Object LOCK = new Object();

  private static final int ALWAYS_KEPT = 10;
  private static final Pattern OPTION =
      Pattern.compile("-XX:MaxDirectMemorySize=(\\d{1,18})([kKmMgG]?)");

  // By identity, because these are maps whose contents change.
  private static final Set<IncompleteMessages> HOLDERS =
      Collections.newSetFromMap(new IdentityHashMap<>());

  private ChunkMemory() {}

  /** Must be called with the lock, after a consumer has begun a message. */
  static void reserved(IncompleteMessages holder) throws ReflectiveOperationException {
    HOLDERS.add(holder);
    List<IncompleteMessages> largestFirst =
        HOLDERS.stream()
            .filter(IncompleteMessages::mayDropOnThisThread)
            .sorted(Comparator.comparingLong(IncompleteMessages::bytes).reversed())
            .toList();
    for (IncompleteMessages each : largestFirst) {
      for (int left = each.size(); left > ALWAYS_KEPT && isExceeded(); left--) {
        each.dropOldest();
      }
    }
  }

  /** Must be called with the lock, when a consumer has no incomplete message left. */
  static void released(IncompleteMessages holder) {
    HOLDERS.remove(holder);
  }

  private static boolean isExceeded() {
    return HOLDERS.stream().mapToLong(IncompleteMessages::bytes).sum() > Limit.BYTES;
  }

  /** Returns the limit of direct memory that the JVM's options set. */
  static long available(long heapBytes, List<String> options) {
    double direct = 0; // the JVM's value for "as large as the heap"
    for (String each : options) {
      Matcher size = OPTION.matcher(each);
      if (size.matches()) {
        int unit = List.of("", "k", "m", "g").indexOf(size.group(2).toLowerCase(Locale.ROOT));
        direct = Long.parseLong(size.group(1)) * Math.pow(1024, unit);
      }
    }
    return direct == 0 ? heapBytes : (long) direct;
  }

  /** Only a service with many incomplete messages pays for loading the management classes. */
  private static final class Limit {
    static final long BYTES = available(Runtime.getRuntime().maxMemory(), options()) / 4 * 3;

    private static List<String> options() {
      return ModuleLayer.boot().findModule("java.management").isEmpty()
          ? List.of()
          : ManagementFactory.getRuntimeMXBean().getInputArguments();
    }
  }
}
