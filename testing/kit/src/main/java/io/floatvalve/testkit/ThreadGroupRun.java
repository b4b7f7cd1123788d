package io.floatvalve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs a job as {@code mvn exec:java} does: in a thread group, all of whose threads must end. */
public final class ThreadGroupRun {
  private ThreadGroupRun() {}

  /** Starts a program whose {@code main} calls {@link #run}, and checks that it succeeds. */
  public static void assertSucceeds(ChildJvm program, Path folder) throws Exception {
    Path output = folder.resolve("output");
    Process process = program.options("-XX:TieredStopAtLevel=1").startWritingTo(output);
    try {
      assertThat(process.waitFor(2, TimeUnit.MINUTES)).as(Files.readString(output)).isTrue();
      assertThat(process.exitValue()).as(Files.readString(output)).isZero();
    } finally {
      ChildProcesses.kill(process);
    }
  }

  /** Throws if the job fails, or leaves a thread behind. */
  public static void run(Callable<?> job) throws Exception {
    ThreadGroup group = new ThreadGroup("job");
    FutureTask<?> task = new FutureTask<>(job);
    new Thread(group, task).start();
    task.get();
    Eventually.eventually()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() -> assertThat(threadsOf(group)).isEmpty());
  }

  private static Stream<Thread> threadsOf(ThreadGroup group) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(each -> group.parentOf(each.getThreadGroup()));
  }
}
