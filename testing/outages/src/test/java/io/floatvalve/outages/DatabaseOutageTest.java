package io.floatvalve.outages;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.outages.ShopDatabase.Fault;
import io.floatvalve.outages.Store.Access;
import io.floatvalve.testkit.DatabaseProduct;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Consumers with {@code Outages.database()} store every row, whatever their database does. */
@NeedsRabbit
final class DatabaseOutageTest {
  @Test
  void stoppedPostgresqlBehindTransactional_isWaitedOut() throws Exception {
    try (var database = new ShopDatabase(DatabaseProduct.POSTGRESQL);
        var messaging = Broker.RABBITMQ.connect();
        var shop =
            new Shop(Broker.RABBITMQ, messaging, Driver.PGJDBC, Access.TRANSACTIONAL, database)) {
      assertWaitedOut(Fault.STOPPED, List.of(database), List.of(shop));
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  @NeedsPulsar
  void outage_isWaitedOutInAllCombinations(Fault fault) throws Exception {
    List<Shop> shops = new ArrayList<>();
    try (var postgresql = new ShopDatabase(DatabaseProduct.POSTGRESQL);
        var mariadb = new ShopDatabase(DatabaseProduct.MARIADB);
        var rabbit = Broker.RABBITMQ.connect();
        var pulsar = Broker.PULSAR.connect()) {
      for (Driver driver : Driver.values()) {
        var database = driver.product == DatabaseProduct.POSTGRESQL ? postgresql : mariadb;
        for (Access access : Access.values()) {
          shops.add(new Shop(Broker.RABBITMQ, rabbit, driver, access, database));
          shops.add(new Shop(Broker.PULSAR, pulsar, driver, access, database));
        }
      }
      assertWaitedOut(fault, List.of(postgresql, mariadb), shops);
    } finally {
      shops.forEach(Shop::close);
    }
  }

  private static void assertWaitedOut(Fault fault, List<ShopDatabase> databases, List<Shop> shops)
      throws Exception {
    shops.forEach(shop -> shop.publish(20));
    awaitEach(shops, DatabaseOutageTest::assertAllStored);

    List<ShopDatabase.Repair> repairs = causeDuringACall(fault, databases, shops);
    // Two messages fail so often that they would have used all their attempts.
    shops.forEach(shop -> shop.publish(1));
    awaitEach(
        shops,
        shop -> assertThat(shop.failures).as("%s", shop).hasSizeGreaterThan(2 * Shop.ATTEMPTS));
    shops.forEach(shop -> shop.publish(78));
    for (var repair : repairs) {
      repair.run();
    }

    awaitEach(shops, DatabaseOutageTest::assertAllStored);
    for (Shop shop : shops) {
      System.out.println(fault + " " + shop);
      assertThat(shop.endsWithDeadLetters()).as("dead letters of %s", shop).isFalse();
    }
  }

  private static List<ShopDatabase.Repair> causeDuringACall(
      Fault fault, List<ShopDatabase> databases, List<Shop> shops) throws Exception {
    List<ShopDatabase.Repair> repairs = new ArrayList<>();
    var begun = new CompletableFuture<Boolean>();
    try {
      for (Shop shop : shops) {
        shop.beginCall(begun);
        shop.failures.clear();
      }
      for (ShopDatabase database : databases) {
        repairs.add(database.cause(fault));
      }
      return repairs;
    } finally {
      begun.complete(true);
    }
  }

  private static void assertAllStored(Shop shop) {
    assertThat(shop.missingRows()).as("missing rows of %s", shop).isEmpty();
  }

  private static void awaitEach(List<Shop> shops, Consumer<Shop> assertion) {
    for (Shop shop : shops) {
      eventually().untilAsserted(() -> assertion.accept(shop));
    }
  }
}
