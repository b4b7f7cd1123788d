package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;

/**
 * Gives a way or a baseline enough messages for a run of the wanted length. A run that ends too
 * soon is a warm-up, and is repeated with more messages. So is a run in which the JVM's compilers
 * were busy, because on two cores they can halve the rate.
 *
 * <p>For example, if 2 seconds are wanted and 10,000 messages take 0.5 s, the next run has 52,000.
 */
final class Contestant {
  interface Run {
    Progress with(int messages) throws Exception;
  }

  private static final int FIRST_MESSAGES = 256;

  /** Few runs end too soon with this margin, so leaving those out hardly lowers the result. */
  private static final double MARGIN = 1.3;

  /** A very short run says little about the rate. */
  private static final double MAX_GROWTH = 30;

  private static final double MAX_COMPILING_SHARE = 0.25;

  /** Each run has new clients, so some code is compiled again and again. */
  private static final int MAX_LONG_WARM_UPS = 2;

  private static final CompilationMXBean COMPILERS = ManagementFactory.getCompilationMXBean();

  private final Run run;
  private final double seconds;
  private int messages = FIRST_MESSAGES;
  private int warmUpsLeft = MAX_LONG_WARM_UPS;
  private boolean isFirst = true;

  Contestant(Run run, double seconds) {
    this.run = run;
    this.seconds = seconds;
  }

  Progress measure() throws Exception {
    while (true) {
      long compiledMillis = COMPILERS.getTotalCompilationTime();
      Progress progress = run.with(messages);
      double compiling = (COMPILERS.getTotalCompilationTime() - compiledMillis) / 1e3;
      boolean isLong = progress.seconds() >= seconds;
      boolean isCold = isFirst || compiling > MAX_COMPILING_SHARE * progress.seconds();
      isFirst = false;
      if (!isLong || progress.seconds() > 2 * seconds) {
        double growth = Math.min(MAX_GROWTH, MARGIN * seconds / progress.seconds());
        messages = (int) Math.ceil(messages * growth);
      }
      if (isLong && isCold && warmUpsLeft > 0) {
        warmUpsLeft--;
      } else if (isLong) {
        warmUpsLeft = 0;
        return progress;
      }
    }
  }
}
