package io.floatvalve.faults.load;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import java.util.List;

/**
 * Checks {@code health()} during a {@link LoadEpisode}. It must report a problem if messages wait
 * for a long time, and none after all messages were handled.
 */
final class ProgressWatch implements AutoCloseable {
  private static final int CHECK_MILLIS = 1_000;

  /**
   * {@code health()} must report a problem if messages wait, but no handler was called for this
   * long. Clients need up to 35 s to notice that a broker does not answer.
   */
  private static final int STALLED_MILLIS = 40_000;

  private final Messaging messaging;
  private final Timeline timeline;
  private final Thread thread = new Thread(this::watchProgress, "watching");
  private volatile boolean closed;

  ProgressWatch(Messaging messaging, Timeline timeline) {
    this.messaging = messaging;
    this.timeline = timeline;
    thread.start();
  }

  private void watchProgress() {
    int checksWithoutFinding = 0;
    while (!closed) {
      try {
        Thread.sleep(CHECK_MILLIS);
      } catch (InterruptedException e) {
        return;
      }
      int quietMillis = timeline.quietMillis();
      boolean stalled = timeline.unfinishedCount() > 0 && quietMillis > STALLED_MILLIS;
      boolean missing = stalled && messaging.health().findings().isEmpty();
      checksWithoutFinding = missing ? checksWithoutFinding + 1 : 0;
      // One check is not enough: the consumer may have continued just before the call of health().
      if (checksWithoutFinding == 2) {
        timeline.ledger.violation(
            "no message was handled for %.1f s, but health() reports no problem; %s%n%s"
                .formatted(quietMillis / 1e3, timeline.progress(), messaging.explain()));
      }
    }
  }

  /**
   * Waits until {@code health()} reports no problem. Call this after all messages were handled.
   * Returns the findings that remain.
   */
  List<Health.Finding> awaitHealthy(int millis) throws InterruptedException {
    long end = System.nanoTime() + millis * 1_000_000L;
    List<Health.Finding> findings = currentFindings();
    while (!findings.isEmpty() && System.nanoTime() < end) {
      Thread.sleep(CHECK_MILLIS / 5);
      findings = currentFindings();
    }
    return findings;
  }

  private List<Health.Finding> currentFindings() {
    return messaging.health().findings().stream()
        .filter(each -> !concernsEarlierMessages(each))
        .toList();
  }

  /** Some findings describe earlier messages, and remain until new messages follow. */
  private boolean concernsEarlierMessages(Health.Finding finding) {
    return switch (finding.code()) {
      case "messages-not-confirmed" -> timeline.ledger.hasUnconfirmed();
      case "handlers-failing" -> timeline.hasFailures();
      default -> false;
    };
  }

  @Override
  public void close() {
    closed = true;
    thread.interrupt();
  }
}
