package io.floatvalve.benchmarks.outbox;

import io.namastack.outbox.Outbox;
import io.namastack.outbox.handler.OutboxHandler;
import io.namastack.outbox.handler.OutboxRecordMetadata;
import java.util.List;
import org.springframework.context.Lifecycle;

/** namastack-outbox, which polls for keys, and gives each of them to one thread. */
final class Namastack implements Library {
  /** The settings of its own performance test, except that it polls 100 times as often. */
  private static final String[] TUNED = {
    "namastack.outbox.polling.batch-size=1200",
    "namastack.outbox.polling.fixed.interval=10ms",
    "namastack.outbox.processing.delete-completed-records=true",
    "namastack.outbox.processing.executor-core-pool-size=16",
    "namastack.outbox.processing.executor-max-pool-size=32",
    "namastack.outbox.multicaster.publish-after-save=false"
  };

  /** Replaces its handler for RabbitMQ, which does not wait for confirms. */
  public record Handler(Broker.Sender sender) implements OutboxHandler {
    @Override
    public void handle(Object payload, OutboxRecordMetadata metadata) {
      Event event = (Event) payload;
      sender.send(event.key(), event.text());
    }
  }

  private final SpringService service;
  private final Outbox outbox;
  private final Lifecycle poller;

  Namastack(Database database, Broker.Sender sender, boolean tuned) {
    service =
        new SpringService(
            database.pool(),
            beans -> beans.registerBean(Handler.class, () -> new Handler(sender)),
            tuned ? TUNED : new String[0]);
    outbox = service.context().getBean(Outbox.class);
    poller = service.context().getBean("outboxProcessingScheduler", Lifecycle.class);
  }

  @Override
  public String table() {
    return "outbox_record";
  }

  @Override
  public void commit(List<Event> events) {
    service.commit(() -> events.forEach(event -> outbox.schedule(event, event.key())));
  }

  @Override
  public void hold() {
    poller.stop();
  }

  @Override
  public void release() {
    poller.start();
  }
}
