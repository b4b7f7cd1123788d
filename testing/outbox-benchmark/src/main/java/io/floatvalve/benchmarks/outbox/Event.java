package io.floatvalve.benchmarks.outbox;

/**
 * A message of the benchmark. It is public, because the peers store it as JSON.
 *
 * @param text the payload: the trial, the key, the number, the time of the call, and padding
 */
public record Event(String key, String text) {
  static Event of(long trial, int key, int number, String padding) {
    String text = trial + " " + key + " " + number + " " + System.nanoTime() + " " + padding;
    return new Event(Integer.toString(key), text);
  }

  static String keyOf(String text) {
    int start = text.indexOf(' ') + 1;
    return text.substring(start, text.indexOf(' ', start));
  }
}
