package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.library.Usage;

/** The runs that publish each message of a backlog to another queue, and count the confirms. */
final class Relays {
  private interface Start {
    void on(String from, String to, Progress confirmed) throws Exception;
  }

  private Relays() {}

  static Progress floatvalve(Trial trial) throws Exception {
    return measure(trial, trial.floatvalve()::relay);
  }

  static Progress pipelined(Trial trial) throws Exception {
    return measure(trial, trial.plain(new Usage().acknowledgeSooner())::relayPipelined);
  }

  static Progress waiting(Trial trial) throws Exception {
    return measure(trial, trial.plain()::relay);
  }

  private static Progress measure(Trial trial, Start relay) throws Exception {
    Progress progress = trial.progress();
    relay.on(trial.queue, trial.task.target(), progress);
    progress.awaitAllMessages();
    return progress;
  }
}
