package io.floatvalve.simulation;

import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.PriorityQueue;

/**
 * Computes how long each message would wait in an ideal consumer that has no retries, but only half
 * of the handlers and half of the rate limit. That wait comes from a burst, from several failing
 * first attempts in a row, or from a long call with the same key, so retries are not its cause.
 *
 * <p>For example, if three messages arrive at once at four handlers, and a call takes 10 s, the
 * third waits for 10 s. Half of a single handler is one whose calls take twice as long.
 */
final class FirstAttempts {
  private final PriorityQueue<Double> handlersFreeAt;
  private final Map<Integer, Double> keysFreeAt = new HashMap<>();
  private final int slowdown;
  private final boolean ordered;
  private final double secondsPerPermit;
  private double nextPermit;

  /** A {@code rateLimit} of 0 means none. */
  FirstAttempts(int handlers, boolean ordered, int rateLimit) {
    handlersFreeAt = new PriorityQueue<>(Collections.nCopies(Math.max(1, handlers / 2), 0.0));
    slowdown = handlers == 1 ? 2 : 1;
    this.ordered = ordered;
    secondsPerPermit = rateLimit == 0 ? 0 : 2.0 / rateLimit;
  }

  /** Adds a message whose first attempt takes these seconds, and returns how long it waits. */
  double add(int key, double seconds, double now) {
    double permit = Math.max(Math.max(now, nextPermit), handlersFreeAt.remove());
    nextPermit = permit + secondsPerPermit;
    double start = ordered ? Math.max(permit, keysFreeAt.getOrDefault(key, 0.0)) : permit;
    double end = start + slowdown * seconds;
    handlersFreeAt.add(end);
    keysFreeAt.put(key, end);
    return start - now;
  }
}
