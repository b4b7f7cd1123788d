package io.floatvalve.json;

import static org.assertj.core.api.Assertions.assertThat;

import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.Id;
import jakarta.persistence.ManyToOne;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.Configuration;
import org.hibernate.proxy.HibernateProxy;

/** A database in memory, from which Hibernate loads an entity lazily. */
final class Database {
  @Entity(name = "Purchase")
  static class Purchase {
    @Id long id;

    @ManyToOne(fetch = FetchType.LAZY)
    Customer customer = new Customer();
  }

  private static final Session SESSION = open();

  private Database() {}

  static Customer lazyCustomer() {
    Customer customer = SESSION.find(Purchase.class, 0L).customer;
    assertThat(customer).isInstanceOf(HibernateProxy.class);
    return customer;
  }

  private static Session open() {
    SessionFactory sessions =
        new Configuration()
            .addAnnotatedClasses(Customer.class, Purchase.class)
            .setProperty("hibernate.connection.url", "jdbc:h2:mem:json")
            .setProperty("hibernate.hbm2ddl.auto", "create")
            .buildSessionFactory();
    sessions.inTransaction(
        session -> {
          Purchase purchase = new Purchase();
          purchase.customer.setName("Zoë");
          session.persist(purchase.customer);
          session.persist(purchase);
        });
    return sessions.openSession();
  }
}
