package io.floatvalve;

import java.util.List;

/**
 * Shows whether publishers and consumers work, and lists their problems.
 *
 * @param status the overall result
 * @param findings the problems; empty if the status is {@code UP}
 */
public record Health(Status status, List<Finding> findings) {
  /** The overall result of a health check. */
  public enum Status {
    /** There are no findings. */
    UP,
    /**
     * There are findings, such as slow handlers or a rate limit, but none of those that mean {@link
     * #DOWN}.
     */
    DEGRADED,
    /**
     * A publisher or consumer is not connected, the broker does not respond or has rejected a
     * declaration, or the {@link Messaging} is closed.
     */
    DOWN
  }

  /**
   * A problem and how to solve it.
   *
   * @param code the kind of problem, such as {@code not-connected}. Alerts can use it, because an
   *     upgrade keeps it unless the changelog says otherwise
   * @param source the publisher, consumer or other object that has the problem
   * @param problem what is wrong, with the measurements that show it
   * @param advice what to do about it
   */
  public record Finding(String code, String source, String problem, String advice) {}
}
