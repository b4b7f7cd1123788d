package io.floatvalve.faults.load;

import io.floatvalve.testkit.NeedsPulsar;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class PulsarFaultRunTest {
  @Test
  @NeedsPulsar(ownProcess = true)
  void nothingIsLost_whenTopicsAreDeletedAndConnectionsReset() throws Exception {
    FaultRunTest.expectNoViolation(
        new PulsarLoadSetup(false),
        "connection reset",
        "cursor reset",
        "topic unloaded",
        "retry topic deleted",
        "dead-letter topic deleted");
  }

  @Test
  @NeedsPulsar(ownProcess = true)
  void nothingIsLost_withRandomSettingsAndFaults() throws Exception {
    FaultRunTest.expectNoViolationWithRandomSettings(new PulsarLoadSetup(false));
  }

  @Test
  @Tag("long")
  @NeedsPulsar(ownProcess = true)
  void nothingIsLost_whenTheProcessIsKilledAndRunsOutOfResources() throws Exception {
    FaultRunTest.expectNoViolationWithProcessFaults(new PulsarLoadSetup(false));
  }
}
