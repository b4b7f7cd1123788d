package io.floatvalve.load;

import io.floatvalve.testkit.NeedsPulsar;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class PulsarFaultRunTest {
  @Test
  @NeedsPulsar(ownProcess = true)
  void nothingIsLost_whenTopicsAreDeletedAndConnectionsReset() throws Exception {
    try (TestBroker broker = new PulsarTestBroker()) {
      FaultRunTest.expectNoViolation(
          broker,
          "connection reset",
          "cursor reset",
          "topic unloaded",
          "retry topic deleted",
          "dead-letter topic deleted");
    }
  }

  @Test
  @NeedsPulsar(ownProcess = true)
  void nothingIsLost_withRandomSettingsAndFaults() throws Exception {
    try (TestBroker broker = new PulsarTestBroker()) {
      FaultRunTest.expectNoViolationWithRandomSettings(broker);
    }
  }

  @Test
  @Tag("long")
  @NeedsPulsar(ownProcess = true)
  void nothingIsLost_whenTheProcessIsKilledAndRunsOutOfResources() throws Exception {
    try (TestBroker broker = new PulsarTestBroker()) {
      FaultRunTest.expectNoViolationWithProcessFaults(broker);
    }
  }
}
