package io.floatvalve.benchmarks.incidents;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Timer;
import java.util.TimerTask;

/** Appends the time and the first finding of {@code health()} to a file every five seconds. */
final class FindingsLog extends TimerTask {
  private final Messaging messaging;
  private final Path file;

  private FindingsLog(Messaging messaging, Path file) {
    this.messaging = messaging;
    this.file = file;
  }

  static Timer start(Messaging messaging, Path file) {
    Timer timer = new Timer(true);
    timer.schedule(new FindingsLog(messaging, file), 5_000, 5_000);
    return timer;
  }

  @Override
  public void run() {
    List<Health.Finding> findings = messaging.health().findings();
    if (!findings.isEmpty()) {
      Health.Finding first = findings.get(0);
      try {
        Files.writeString(
            file,
            Instant.now().getEpochSecond() + " " + first.code() + " " + first.problem() + "\n",
            CREATE,
            APPEND);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
