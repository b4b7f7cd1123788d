package io.floatvalve.faults.soak;

import static io.floatvalve.faults.broker.Broker.SUBSCRIPTION;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Outages;
import io.floatvalve.Publisher;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** A queue or topic of the steady load in which something stays broken for a few customers. */
final class TroubledQueue {
  enum Trouble {
    BAD_MESSAGES(false, 1),
    BAD_KEY(true, 1),
    SLOW_FAILURES(false, 1),
    HUNG_CALL(false, 1),
    HUNG_KEY(true, 1),
    REFUSING_HOSTS(false, 50),
    REFUSING_KEYS(true, 50),
    SILENT_HOSTS(false, 50),
    SILENT_KEYS(true, 50);

    private final boolean ordered;
    private final int badCustomers;

    Trouble(boolean ordered, int badCustomers) {
      this.ordered = ordered;
      this.badCustomers = badCustomers;
    }
  }

  private static final String BAD = "bad ";
  private static final int GOOD_CUSTOMERS = 450;
  private static final int MESSAGES_PER_BAD_ONE = 10;
  private static final int MAX_BAD_MESSAGES = 150;
  private static final int HIGH_PREFETCH = 250;

  final String name;
  final Punctuality punctuality = new Punctuality();

  private final Trouble trouble;
  private final Ledger ledger;
  private final Publisher<byte[]> publisher;
  private final CountDownLatch repaired = new CountDownLatch(1);
  private final AtomicBoolean hasHung = new AtomicBoolean();
  private int published;
  private int badMessages;

  /** {@code adapts} is false if the broker gives a single active consumer a constant prefetch. */
  TroubledQueue(Messaging messaging, String name, Trouble trouble, boolean adapts, Ledger ledger) {
    this.name = name;
    this.trouble = trouble;
    this.ledger = ledger;
    if (trouble.ordered && messaging instanceof RabbitMessaging rabbit) {
      rabbit.declare(RabbitQueue.quorum(name).singleActiveConsumer().withoutDeliveryLimit());
    } else {
      messaging.declare(name);
    }
    publisher = messaging.publisher(name).open();
    var builder =
        messaging
            .consumer(name)
            .subscription(SUBSCRIPTION)
            .retryDelays(Duration.ofSeconds(1), Duration.ofSeconds(30))
            .backOffOn(Outages.network());
    if (trouble.ordered) {
      builder.orderedBy(Message::key);
    }
    if (trouble.ordered && !adapts) {
      builder.prefetch(HIGH_PREFETCH);
    }
    builder.start(this::handle);
  }

  void publish(boolean addsBadMessages) {
    int number = ledger.total(Ledger.PUBLISHED); // One thread publishes to all queues.
    String key = "good " + published % GOOD_CUSTOMERS;
    if (published++ % MESSAGES_PER_BAD_ONE == 0
        && addsBadMessages
        && badMessages < MAX_BAD_MESSAGES) {
      key = BAD + badMessages++ % trouble.badCustomers;
    } else {
      punctuality.published(number, System.nanoTime());
    }
    var unused = ledger.publish(publisher, Messages.builder(number).key(key).build());
  }

  void repair() {
    repaired.countDown();
  }

  private void handle(Delivery<byte[]> delivery) throws InterruptedException, ConnectException {
    if (Objects.requireNonNull(delivery.message().key()).startsWith(BAD)
        && repaired.getCount() > 0) {
      meetTheTrouble();
    }
    punctuality.handled(Messages.number(delivery.value()), System.nanoTime());
    ledger.handled(delivery.value(), delivery.message().headers());
  }

  private void meetTheTrouble() throws InterruptedException, ConnectException {
    switch (trouble) {
      case BAD_MESSAGES, BAD_KEY -> throw new ArithmeticException("a planned failure");
      case SLOW_FAILURES -> {
        TimeUnit.SECONDS.sleep(4); // so long that the retries alone could keep all handlers busy
        throw new ArithmeticException("a planned failure");
      }
      case HUNG_CALL, HUNG_KEY -> {
        if (!hasHung.getAndSet(true)) {
          repaired.await();
        }
      }
      case REFUSING_HOSTS, REFUSING_KEYS -> throw new ConnectException("Connection refused");
      case SILENT_HOSTS, SILENT_KEYS -> {
        TimeUnit.SECONDS.sleep(1);
        throw new ConnectException("Connection timed out");
      }
    }
  }
}
