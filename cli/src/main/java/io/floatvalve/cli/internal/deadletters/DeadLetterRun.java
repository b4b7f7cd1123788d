package io.floatvalve.cli.internal.deadletters;

import static io.floatvalve.cli.internal.deadletters.DeadLetterText.counted;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.cli.internal.common.Progress;
import io.floatvalve.cli.internal.common.Terminal;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Counts and prints the progress of one {@code list}, {@code replay} or {@code delete}. At Ctrl-C,
 * it delays the exit until the command is between two messages, so that no message is replayed and
 * also left among the dead letters.
 */
final class DeadLetterRun implements DeadLetters.Listener, AutoCloseable {
  private static final long PROGRESS_SECONDS = 2;

  /** Ends a call after Ctrl-C. */
  static final class Stopped extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private final String verb;
  private final PrintWriter err;
  private final Progress progress;
  private final long startNanos = System.nanoTime();
  private final Thread hook = new Thread(this::stop, "floatvalve-stop");
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private volatile boolean stopping;

  // Guarded by this.
  private final Map<String, Long> destinations = new TreeMap<>();
  private final Map<String, Long> skipped = new TreeMap<>();
  private long read;
  private long done;

  /** The verb is in the past tense, such as {@code Replayed}. */
  DeadLetterRun(String verb, PrintWriter err) {
    this.verb = verb;
    this.err = err;
    this.progress = new Progress(err);
    Runtime.getRuntime().addShutdownHook(hook);
    var unused =
        timer.scheduleWithFixedDelay(
            this::showProgress, PROGRESS_SECONDS, PROGRESS_SECONDS, TimeUnit.SECONDS);
  }

  DeadLetters follow(DeadLetters all) {
    return all.listener(this).filter(this::countOrStop);
  }

  private synchronized boolean countOrStop(DeadLetter unused) {
    if (stopping) {
      throw new Stopped();
    }
    read++;
    return true;
  }

  synchronized void listed() {
    done++;
  }

  @Override
  public synchronized void replayed(String destination) {
    done++;
    destinations.merge(destination, 1L, Long::sum);
  }

  @Override
  public synchronized void deleted() {
    done++;
  }

  @Override
  public synchronized void skipped(String subscription) {
    skipped.merge(subscription, 1L, Long::sum);
  }

  @Override
  public void warning(String text) {
    note("Warning: " + text + ".");
  }

  synchronized long done() {
    return done;
  }

  /** Prints a line that is not part of the result. */
  void note(String line) {
    print(err, Terminal.safe(line));
  }

  /** Prints a line that is safe for a terminal, without mixing it with the progress. */
  synchronized void print(PrintWriter to, String line) {
    progress.clear();
    to.println(line);
    to.flush();
  }

  private synchronized void showProgress() {
    if (!timer.isShutdown()) {
      long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
      progress.show(
          seconds + " s: read " + read + ", " + verb.toLowerCase(Locale.ROOT) + " " + done);
    }
  }

  /** Ends the progress, and prints the destinations and what was left out. */
  synchronized void finish() {
    timer.shutdownNow();
    progress.clear();
    destinations.forEach((name, count) -> note("Sent " + count + " to " + name + "."));
    skipped.forEach(
        (name, count) ->
            note("Skipped " + counted(count) + " of the subscription '" + name + "'."));
    destinations.clear();
    skipped.clear();
  }

  private void stop() {
    stopping = true;
    note(
        "Stopping after the messages in progress. On RabbitMQ, a quorum queue is first read to its end, to restore the order of its messages.");
    ended.join(); // the call ends by itself if the broker is silent
  }

  @Override
  public void close() {
    timer.shutdownNow();
    ended.complete(null);
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      // The JVM is already shutting down.
    }
  }
}
