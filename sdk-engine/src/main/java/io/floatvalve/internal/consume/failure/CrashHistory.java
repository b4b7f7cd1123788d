package io.floatvalve.internal.consume.failure;

/**
 * What the {@code CrashGuard} knows about one message.
 *
 * @param count how many processes have crashed while they handled it
 * @param runsAlone whether this attempt must be the only call
 * @param runsAloneNext whether the next attempt must be the only call
 */
public record CrashHistory(int count, boolean runsAlone, boolean runsAloneNext) {
  public static final CrashHistory NONE = new CrashHistory(0, false, false);

  public CrashHistory forNextAttempt() {
    return runsAlone || runsAloneNext ? new CrashHistory(count, runsAloneNext, false) : this;
  }
}
