package io.floatvalve.internal.memory;

import java.lang.management.ManagementFactory;

/** The heap that a large array takes beyond its length, because G1 gives it whole regions. */
final class ArrayPadding {
  private static final int REGION_BYTES = 1 << 20; // in a heap of up to 2 GiB

  private ArrayPadding() {}

  /** An array that fills its regions exactly needs another one for its header. */
  static int withG1(int length) {
    return length < REGION_BYTES / 2 ? 0 : REGION_BYTES - length % REGION_BYTES;
  }

  static int inThisJvm(int length) {
    int padding = withG1(length);
    return padding > 0 && Collector.IS_G1 ? padding : 0;
  }

  /** Only a service with large messages pays for loading the management classes. */
  private static final class Collector {
    static final boolean IS_G1 =
        ModuleLayer.boot().findModule("java.management").isEmpty()
            || ManagementFactory.getGarbageCollectorMXBeans().stream()
                .anyMatch(each -> each.getName().startsWith("G1"));
  }
}
