package io.floatvalve.internal.base;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Follows the causes of an exception, which can form a cycle. */
public final class CauseChain {
  private static final int MAX = 16;

  private CauseChain() {}

  /** Returns the exception itself, and then its causes. */
  public static List<Throwable> of(Throwable thrown) {
    return Stream.iterate(thrown, Objects::nonNull, Throwable::getCause).limit(MAX).toList();
  }
}
