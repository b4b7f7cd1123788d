package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import java.time.Duration;

/** The runs that republish each message of a backlog. */
final class Failures {
  private static final Duration DELAY = Duration.ofMillis(10);

  /** Floatvalve asks Pulsar for a second more, because the broker may deliver that much early. */
  private static final Duration DELAY_ON_PULSAR = DELAY.plusSeconds(1);

  private Failures() {}

  /** Each message fails once, and counts when its second attempt arrives. */
  static Progress retry(Trial trial) throws Exception {
    ConsumerBuilder<byte[]> builder = trial.consumer(trial.connect(), Codec.bytes());
    Progress progress = trial.progress();
    builder
        .retryDelays(DELAY)
        .start(
            delivery -> {
              if (delivery.attempt() == 1) {
                delivery.retry();
              } else {
                progress.countMessage();
              }
            });
    progress.awaitAllMessages();
    return progress;
  }

  static Progress deadLetter(Trial trial) throws Exception {
    Messaging messaging = trial.connect();
    Progress progress = trial.progress();
    deadLetterAll(trial.task, messaging, progress);
    return progress;
  }

  /** Counts the dead letters that the broker confirms, and returns after the last one. */
  static void deadLetterAll(Task task, Messaging messaging, Progress confirmed)
      throws InterruptedException {
    messaging
        .consumer(task.queue())
        .subscription(Broker.SUBSCRIPTION)
        .deadLetter(task.target())
        .start(delivery -> delivery.deadLetter("unknown customer"));
    long start = System.nanoTime();
    while (confirmed.done() < task.messages()) {
      if (System.nanoTime() - start > Trial.LIMIT.toNanos()) {
        throw new IllegalStateException(
            "Only " + confirmed.done() + " dead letters were confirmed");
      }
      Thread.sleep(20); // Reading the metrics is too expensive to do it more often.
      for (int count = deadLettered(messaging); confirmed.done() < count; ) {
        confirmed.countMessage();
      }
    }
  }

  private static int deadLettered(Messaging messaging) {
    return messaging.metrics().stream()
        .filter(each -> each.name().equals("floatvalve.consumer.messages"))
        .filter(each -> each.tags().containsValue("dead_lettered"))
        .mapToInt(each -> (int) each.value())
        .sum();
  }

  /** The plain client moves each message, and acknowledges it when the confirm arrives. */
  static Progress relay(Trial trial) throws Exception {
    return relayAll(trial, trial.plain(likeOurs()), trial.queue, trial.task.target());
  }

  static Progress relayDeadLetters(Trial trial) throws Exception {
    return relayAll(trial, trial.plain(likeOurs()), trial.task.target(), trial.queue);
  }

  /** Like a retry, this delivers each message twice, and publishes it once. */
  static Progress relayAndRead(Trial trial) throws Exception {
    Library plain = trial.plain(likeOurs().relayDelay(DELAY_ON_PULSAR));
    Progress progress = trial.progress();
    plain.relayPipelined(trial.queue, trial.task.target(), Progress.fromNow(trial.messages));
    plain.consume(trial.task.target(), progress);
    return progress;
  }

  /** The time includes connecting, like that of the commands. */
  static Progress readDeadLetters(Trial trial) throws Exception {
    Progress progress = Progress.fromNow(trial.messages);
    trial.plain().consume(trial.task.target(), progress);
    return progress;
  }

  /** Pulsar's client sends its own retries and dead letters without batches too. */
  private static Usage likeOurs() {
    return new Usage().withoutBatches().relayHeaders();
  }

  private static Progress relayAll(Trial trial, Library plain, String from, String to)
      throws Exception {
    Progress confirmed = trial.progress();
    plain.relayPipelined(from, to, confirmed);
    confirmed.awaitAllMessages();
    return confirmed;
  }
}
