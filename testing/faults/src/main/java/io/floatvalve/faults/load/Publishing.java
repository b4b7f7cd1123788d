package io.floatvalve.faults.load;

import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.faults.ledger.Messages;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * Publishes the messages of a {@link LoadEpisode} at a constant rate. Each publisher has its own
 * thread, and so has the {@link HostileClient}.
 */
final class Publishing {
  /** Publishing is suspended while more messages than this wait for a handler. */
  private static final int MAX_UNFINISHED = 3_000;

  /** Replaces {@link #MAX_UNFINISHED} if all messages are handled one by one. */
  private static final int MAX_UNFINISHED_IN_ORDER = 300;

  private static final int PAUSE_AFTER_FAILURE_MILLIS = 5;

  private final EpisodeSettings settings;
  private final MessagePlan plan;
  private final Timeline timeline;
  private final int normalMessages;
  private final int millis;
  private final int maxUnfinished;
  private final BooleanSupplier stopped;
  private final List<Publisher<byte[]>> publishers = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private volatile boolean notConfirmed;

  /**
   * Prepares to publish. Call {@code start} to begin.
   *
   * @param normalMessages the number of messages, without those of the {@link HostileClient}
   * @param time how long to publish. Messages that remain afterwards are not published.
   * @param stopped returns true to end publishing earlier
   */
  Publishing(
      EpisodeSettings settings,
      MessagePlan plan,
      Timeline timeline,
      int normalMessages,
      Duration time,
      BooleanSupplier stopped) {
    this.settings = settings;
    this.plan = plan;
    this.timeline = timeline;
    this.normalMessages = normalMessages;
    this.millis = (int) time.toMillis();
    this.stopped = stopped;
    this.maxUnfinished =
        settings.order() == EpisodeSettings.Order.TOTAL ? MAX_UNFINISHED_IN_ORDER : MAX_UNFINISHED;
  }

  void start(Messaging messaging) {
    for (int i = 0; i < settings.publishers(); i++) {
      Publisher<byte[]> publisher =
          messaging
              .publisher(LoadSetup.SOURCE)
              .resendUnconfirmed(settings.resend())
              .maxInFlight(settings.maxInFlight())
              .open();
      publishers.add(publisher);
      int first = i;
      startThread(() -> publishShareOfMessages(publisher, first));
    }
  }

  /** Publishes the messages of the {@link HostileClient} on one more thread. */
  void startHostile(HostileClient hostile) {
    startThread(() -> publishHostile(hostile));
  }

  private void startThread(Runnable publish) {
    Thread thread = new Thread(publish, "publishing");
    threads.add(thread);
    thread.start();
  }

  /** Waits until all threads have finished publishing. Returns false after the timeout. */
  boolean await(Duration timeout) throws InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    for (Thread each : threads) {
      each.join(Math.max(1, (end - System.nanoTime()) / 1_000_000));
    }
    return threads.stream().noneMatch(Thread::isAlive);
  }

  /** Waits until every message has an outcome. Returns false after the timeout. */
  boolean flush(Duration timeout) {
    return publishers.stream().allMatch(each -> each.flush(timeout));
  }

  private void publishShareOfMessages(Publisher<byte[]> publisher, int first) {
    for (int i = first;
        i < normalMessages && awaitTurn(i, normalMessages);
        i += settings.publishers()) {
      int message = i;
      if (timeline.isPublished(message)) {
        continue; // An earlier process has published the message before it was killed.
      }
      timeline.recordPublished(message);
      var unused =
          publisher
              .publishAsync(message(message))
              .thenAccept(
                  outcome -> {
                    timeline.recordOutcome(message, outcome.kind());
                    notConfirmed |= outcome.kind() != PublishOutcome.Kind.CONFIRMED;
                  });
    }
  }

  private Message message(int number) {
    Message.Builder message = Message.builder(Messages.payload(number)).key(plan.keyName(number));
    if (plan.hasId(number)) {
      message.messageId("message-" + number);
    }
    return message.build();
  }

  private void publishHostile(HostileClient client) {
    int count = timeline.capacity() - normalMessages;
    for (int i = 0; i < count && awaitTurn(i, count); i++) {
      int message = normalMessages + i;
      timeline.recordPublished(message);
      timeline.recordOutcome(message, client.publish(message, i));
    }
  }

  /**
   * Waits until message {@code i} of {@code count} is due. Returns false if publishing must end
   * instead.
   */
  private boolean awaitTurn(int i, int count) {
    int due = (int) ((long) millis * i / count);
    try {
      if (notConfirmed) {
        notConfirmed = false;
        Thread.sleep(PAUSE_AFTER_FAILURE_MILLIS);
      }
      while (timeline.now() < due || timeline.unfinishedCount() > maxUnfinished) {
        if (stopped.getAsBoolean() || timeline.now() > millis) {
          return false;
        }
        Thread.sleep(1);
      }
      return timeline.now() <= millis;
    } catch (InterruptedException e) {
      return false;
    }
  }
}
