package io.floatvalve.faults.setups;

import static io.floatvalve.faults.setups.Interruptions.Kind.BUSY;

/** Records the times at which all handlers of an instance are in a call. Thread-safe. */
final class BusyHandlers {
  private final int handlers;
  private final Interruptions interruptions;
  private int calls;

  BusyHandlers(int handlers, Interruptions interruptions) {
    this.handlers = handlers;
    this.interruptions = interruptions;
  }

  synchronized void callBegan() {
    if (++calls == handlers) {
      interruptions.begin(BUSY);
    }
  }

  synchronized void callEnded() {
    if (calls-- == handlers) {
      interruptions.end(BUSY);
    }
  }
}
