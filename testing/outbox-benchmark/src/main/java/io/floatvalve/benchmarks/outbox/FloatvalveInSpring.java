package io.floatvalve.benchmarks.outbox;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.beans.factory.config.BeanDefinition;

/** Like {@link Floatvalve}, in Spring's transactions. Each release takes a new bean. */
final class FloatvalveInSpring implements Library {
  private final Messaging messaging;
  private final String destination;
  private final SpringService service;
  private Outbox outbox;
  private OutboxPublisher<String> publisher;

  FloatvalveInSpring(DataSource dataSource, Broker broker, String destination) {
    this.messaging = broker.newMessaging();
    this.destination = destination;
    Outbox.createTables(dataSource);
    service =
        new SpringService(
            dataSource,
            beans -> {
              beans.registerBean(Messaging.class, () -> messaging);
              beans.registerBean(
                  Outbox.class,
                  () -> Outbox.create(dataSource, messaging),
                  bean -> bean.setScope(BeanDefinition.SCOPE_PROTOTYPE));
            });
    release();
  }

  @Override
  public String table() {
    return "floatvalve_outbox";
  }

  @Override
  public void commit(List<Event> events) {
    service.commit(
        () -> {
          if (events.size() == 1) {
            publisher.publish(events.get(0).text());
          } else {
            publisher.publishAll(events.stream().map(Event::text).toList());
          }
        });
  }

  @Override
  public void hold() {
    outbox.close();
  }

  @Override
  public void release() {
    outbox = service.context().getBean(Outbox.class);
    publisher = outbox.open(messaging.publisher(destination, Codec.text()).keyedBy(Event::keyOf));
  }
}
