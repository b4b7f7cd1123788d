package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Payloads;
import io.floatvalve.benchmarks.library.Usage;
import java.time.Duration;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;

/**
 * The runs that republish each message of a backlog. They are measured from the creation of the
 * consumer.
 */
final class Failures {
  private static final Duration DELAY = Duration.ofMillis(10);

  /** Floatvalve asks Pulsar for a second more, because the broker may deliver that much early. */
  private static final Duration DELAY_ON_PULSAR = DELAY.plusSeconds(1);

  private Failures() {}

  /** Each message fails once, and counts when its second attempt arrives. */
  static Progress retry(Trial trial) throws Exception {
    trial.fill();
    ConsumerBuilder<byte[]> builder = trial.consumer(trial.connect(), Codec.bytes());
    Progress progress = Progress.withoutWarmUp(trial.messages);
    builder
        .retryDelays(DELAY)
        .start(
            delivery -> {
              if (delivery.attempt() == 1) {
                delivery.retry();
              } else {
                progress.countMessage(0);
              }
            });
    progress.awaitAllMessages();
    return progress;
  }

  static Progress deadLetter(Trial trial) throws Exception {
    trial.fill();
    Broker.Queue dead = trial.createQueue(target(trial), Trial.QUORUM);
    Messaging messaging = trial.connect();
    Progress progress = Progress.of(() -> deadLetterAll(trial, messaging));
    messaging.close();
    requireMessages(dead, trial.messages);
    return progress;
  }

  /** Moves the backlog to dead letters without measuring that, and returns their queue. */
  static Broker.Queue prepareDeadLetters(Trial trial) throws Exception {
    Broker.Queue dead = trial.createQueue(target(trial), Trial.QUORUM);
    try (Messaging nearby = trial.broker.address().connect()) {
      deadLetterAll(trial, nearby);
    }
    return dead;
  }

  /** Returns when the broker has confirmed all dead letters. */
  private static int deadLetterAll(Trial trial, Messaging messaging) throws InterruptedException {
    Progress handled = trial.progress();
    trial
        .consumer(messaging, Codec.bytes())
        .deadLetter(target(trial))
        .start(
            delivery -> {
              delivery.deadLetter("unknown customer");
              handled.countMessage(0);
            });
    handled.awaitAllMessages();
    return awaitConfirms(trial, () -> deadLettered(messaging));
  }

  private static int deadLettered(Messaging messaging) {
    return messaging.metrics().stream()
        .filter(each -> each.name().equals("floatvalve.consumer.messages"))
        .filter(each -> each.tags().containsValue("dead_lettered"))
        .mapToInt(each -> (int) each.value())
        .sum();
  }

  private static int awaitConfirms(Trial trial, IntSupplier confirmed) throws InterruptedException {
    long start = System.nanoTime();
    while (confirmed.getAsInt() < trial.messages
        && System.nanoTime() - start < Trial.LIMIT.toNanos()) {
      Thread.sleep(10); // Reading the metrics is too expensive to do it more often.
    }
    Trial.requireCount("confirms", trial.messages, confirmed.getAsInt());
    return trial.messages;
  }

  /** The plain client moves each message, and acknowledges it when the confirm arrives. */
  static Progress relay(Trial trial) throws Exception {
    Library plain = prepareRelay(trial, new Usage());
    return Progress.of(() -> relayAll(trial, plain));
  }

  /** Like a retry, this delivers each message twice, and publishes it once. */
  static Progress relayAndRead(Trial trial) throws Exception {
    Library plain = prepareRelay(trial, new Usage().relayDelay(DELAY_ON_PULSAR));
    return Progress.of(
        () -> {
          relayAll(trial, plain);
          return read(trial, plain);
        });
  }

  private static Library prepareRelay(Trial trial, Usage usage) throws Exception {
    trial.fill();
    trial.createQueue(target(trial), Trial.QUORUM);
    return trial.plain(usage);
  }

  private static int relayAll(Trial trial, Library plain) throws Exception {
    AtomicInteger confirmed = new AtomicInteger();
    plain.relayPipelined(trial.queue, target(trial), confirmed);
    return awaitConfirms(trial, confirmed::get);
  }

  private static int read(Trial trial, Library plain) throws Exception {
    plain.consume(target(trial), trial.progress());
    return trial.messages;
  }

  /** Returns the name of the queue that receives the dead letters or the relayed messages. */
  static String target(Trial trial) {
    return trial.queue + ".dead";
  }

  /** Empties a queue with a plain client, and throws unless it had this many different messages. */
  static void requireMessages(Broker.Queue queue, int expected) throws Exception {
    BitSet found = new BitSet();
    queue.drain(payload -> found.set(Payloads.numberOf(payload)));
    Trial.requireCount("messages in the queue", expected, found.cardinality());
  }
}
