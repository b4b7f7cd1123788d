package io.floatvalve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import org.junit.jupiter.api.Test;

class ChildProcessesTest {
  @Test
  void suspendedProcess_answersOnlyAfterItIsResumed() throws Exception {
    Process echo = ChildJvm.of(BusyEcho.class).start();
    try {
      InputStream answers = echo.getInputStream();
      send(echo, 0);
      assertThat(answers.read()).isZero();

      for (int round = 1; round <= 100; round++) {
        ChildProcesses.suspend(echo.pid());
        send(echo, round);
        Thread.sleep(10);
        assertThat(answers.available()).as("answers in round %d", round).isZero();

        ChildProcesses.signal("CONT", echo.pid());
        assertThat(answers.read()).isEqualTo(round);
      }
    } finally {
      ChildProcesses.kill(echo);
    }
  }

  private static void send(Process process, int value) throws IOException {
    process.getOutputStream().write(value);
    process.getOutputStream().flush();
  }

  /** Repeats its input. It keeps all cores busy, which delays the effect of a signal. */
  static final class BusyEcho {
    private BusyEcho() {}

    public static void main(String[] arguments) throws IOException {
      for (int i = 0; i < 2 * Runtime.getRuntime().availableProcessors(); i++) {
        Thread busy = new Thread(BusyEcho::spin);
        busy.setDaemon(true);
        busy.start();
      }
      for (int value = System.in.read(); value >= 0; value = System.in.read()) {
        System.out.write(value);
        System.out.flush();
      }
    }

    private static void spin() {
      while (true) {
        Thread.onSpinWait();
      }
    }
  }
}
