package io.floatvalve.benchmarks.outbox;

import static io.floatvalve.testkit.Eventually.eventually;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadPoolExecutor;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.modulith.events.EventExternalizationConfiguration;
import org.springframework.modulith.events.IncompleteEventPublications;
import org.springframework.modulith.events.RoutingTarget;
import org.springframework.modulith.events.support.EventExternalizerModuleListener;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

/** Spring Modulith, which sends an event after the commit, or when it is resubmitted. */
final class Modulith implements Library {
  private static final String[] TUNED = {
    "spring.modulith.events.completion-mode=delete", "spring.task.execution.pool.core-size=16"
  };
  private static final Exception OUTAGE = new Exception("the benchmark holds this event back");

  private final Broker.Sender sender;
  private final SpringService service;
  private final ThreadPoolExecutor executor;
  private volatile boolean held;

  Modulith(Database database, Broker.Sender sender, boolean tuned) {
    this.sender = sender;
    service = new SpringService(database.pool(), this::register, tuned ? TUNED : new String[0]);
    executor =
        service
            .context()
            .getBean("applicationTaskExecutor", ThreadPoolTaskExecutor.class)
            .getThreadPoolExecutor();
  }

  private void register(GenericApplicationContext beans) {
    EventExternalizationConfiguration events =
        EventExternalizationConfiguration.externalizing()
            .selectByType(Event.class)
            .routeAll(event -> RoutingTarget.forTarget("events").withoutKey())
            .build();
    beans.registerBean(EventExternalizationConfiguration.class, () -> events);
    beans.registerBean(
        EventExternalizerModuleListener.class,
        () -> new EventExternalizerModuleListener(events, (event, target) -> send((Event) event)));
  }

  /** Replaces its transport for RabbitMQ, which does not wait for confirms. */
  private CompletableFuture<?> send(Event event) {
    if (held) {
      return CompletableFuture.failedFuture(OUTAGE);
    }
    sender.send(event.key(), event.text());
    return CompletableFuture.completedFuture(event);
  }

  @Override
  public String table() {
    return "EVENT_PUBLICATION";
  }

  @Override
  public void commit(List<Event> events) {
    service.commit(() -> events.forEach(service.context()::publishEvent));
    if (held) {
      executor.getQueue().clear(); // as a crash would
    }
  }

  @Override
  public void hold() {
    held = true;
    executor.getQueue().clear();
    eventually().until(() -> executor.getActiveCount() == 0);
  }

  @Override
  public void release() {
    held = false;
    service
        .context()
        .getBean(IncompleteEventPublications.class)
        .resubmitIncompletePublications(publication -> !held);
  }
}
