package io.floatvalve.benchmarks.outbox;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import java.sql.SQLException;
import java.util.List;
import javax.sql.DataSource;

/** Floatvalve with its defaults. A closed outbox still stores messages, for the next one. */
final class Floatvalve implements Library {
  private final DataSource dataSource;
  private final Messaging messaging;
  private final String destination;
  private Outbox outbox;
  private OutboxPublisher<String> publisher;

  Floatvalve(DataSource dataSource, Broker broker, String destination) {
    this.dataSource = dataSource;
    this.messaging = broker.newMessaging();
    this.destination = destination;
    Outbox.createTables(dataSource);
    release();
  }

  @Override
  public String table() {
    return "floatvalve_outbox";
  }

  @Override
  public void commit(List<Event> events) throws SQLException {
    outbox.inTransaction(
        connection -> {
          Library.insertOrders(connection, 1);
          if (events.size() == 1) {
            publisher.publish(connection, events.get(0).text());
          } else {
            publisher.publishAll(connection, events.stream().map(Event::text).toList());
          }
        });
  }

  @Override
  public void hold() {
    outbox.close();
  }

  @Override
  public void release() {
    outbox = Outbox.create(dataSource, messaging);
    publisher = outbox.open(messaging.publisher(destination, Codec.text()).keyedBy(Event::keyOf));
  }
}
