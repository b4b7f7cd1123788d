package ledger;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.test.InMemoryMessaging;
import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionPhase;
import org.springframework.transaction.event.TransactionalEventListener;

/** A service whose listeners do what a test tells them. It uses JPA if that is switched on. */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
@Import({LedgerService.Books.class, LedgerService.Listeners.class})
class LedgerService {
  interface Step {
    void run(Delivery<String> delivery) throws Exception;
  }

  record BeforeCommit(Runnable task) {}

  record AfterCommit(Runnable task) {}

  @Bean
  InMemoryMessaging messaging() {
    return InMemoryMessaging.create();
  }

  @Bean
  OutboxPublisher<String> receipts(Outbox outbox, Messaging messaging) {
    return outbox.open(messaging.publisher("receipts", Codec.text()).keyedBy(text -> "one"));
  }

  @Bean
  MessageConsumer withOwnIds(Outbox outbox, Messaging messaging, Books books) {
    return messaging
        .consumer("own-ids", Codec.text())
        .start(
            outbox.inbox(Delivery::value, (delivery, connection) -> books.add(delivery.value())));
  }

  static class Books {
    private final JdbcTemplate database;
    private final EntityManagerFactory entities;

    Books(JdbcTemplate database, ObjectProvider<EntityManagerFactory> entities) {
      this.database = database;
      this.entities = entities.getIfAvailable();
    }

    @Transactional
    void add(String text) {
      add(new Booking(text));
    }

    @Transactional
    void add(Booking booking) {
      if (entities == null) {
        database.update("insert into bookings values (?, ?)", booking.id, booking.text);
      } else {
        SharedEntityManagerCreator.createSharedEntityManager(entities).persist(booking);
      }
    }

    @Transactional
    void clear() {
      database.execute(
          "create table if not exists bookings (id varchar primary key, text varchar)");
      database.update("delete from bookings");
    }

    List<String> all() {
      return database.queryForList("select text from bookings", String.class);
    }
  }

  static class Listeners {
    private final Books books;
    private final OutboxPublisher<String> receipts;
    private volatile Step step = delivery -> {};

    Listeners(Books books, OutboxPublisher<String> receipts) {
      this.books = books;
      this.receipts = receipts;
    }

    /** Sets what a listener does after it has booked a message, and published its receipt. */
    void then(Step step) {
      this.step = step;
    }

    @FloatvalveListener(value = "payments", inbox = true, deadLetter = "dead")
    void plain(Delivery<String> delivery) throws Exception {
      books.add(delivery.value());
      receipts.publish(delivery.value());
      step.run(delivery);
    }

    @Transactional(isolation = Isolation.SERIALIZABLE, timeoutString = "${timeout:600}")
    @FloatvalveListener(value = "annotated", inbox = true, deadLetter = "dead")
    void annotated(Delivery<String> delivery) throws Exception {
      plain(delivery);
    }

    @FloatvalveListener(value = "batches", inbox = true, deadLetter = "dead")
    void batch(List<Delivery<String>> deliveries) throws Exception {
      for (Delivery<String> each : deliveries) {
        plain(each);
      }
    }

    @TransactionalEventListener(phase = TransactionPhase.BEFORE_COMMIT)
    void on(BeforeCommit event) {
      event.task().run();
    }

    @TransactionalEventListener
    void on(AfterCommit event) {
      event.task().run();
    }
  }
}
