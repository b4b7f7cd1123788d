package io.floatvalve.internal.health.rules;

import java.time.Duration;

/** How long a state must last, or how many messages it must affect, before a rule reports it. */
public final class ConsumerThresholds {
  static final Duration SHORT_SILENCE = Duration.ofSeconds(1);
  static final Duration MIN_SILENCE = Duration.ofSeconds(2);
  static final Duration LONG_SILENCE = Duration.ofSeconds(5);
  static final int MIN_MESSAGES = 10;

  private ConsumerThresholds() {}
}
