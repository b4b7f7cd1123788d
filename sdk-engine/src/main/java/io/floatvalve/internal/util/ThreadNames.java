package io.floatvalve.internal.util;

/** Names threads for logs and findings. */
public final class ThreadNames {
  private ThreadNames() {}

  /** Is never empty. A virtual thread has no name by default, so a thread dump shows its number. */
  @SuppressWarnings("deprecation") // threadId() needs Java 19
  public static String of(Thread thread) {
    String name = thread.getName();
    return name.isEmpty() ? "#" + thread.getId() : name;
  }
}
