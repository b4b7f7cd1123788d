package io.floatvalve.jdbc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.PackageLayers;
import java.security.MessageDigest;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.util.HexFormat;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;

/** What does not depend on the kind of database. */
final class StoredFormatTest extends OutboxFixture {
  StoredFormatTest() {
    super(null);
  }

  /** Rows of earlier versions have these bytes and hashes, so they must never change. */
  @Test
  void rows_haveTheDocumentedBytes() throws Exception {
    var unused = messaging.consumer("orders").subscription("s").start(outbox.inbox((d, c) -> {}));
    var bytes = outbox.open(messaging.publisher("orders", Codec.bytes()));
    nack(value -> true);
    outbox.inTransaction(
        connection -> bytes.publish(new byte[] {'p'}, m -> m.messageId("1").header("n", 7L)));

    assertThat(database.column("select destination from floatvalve_outbox"))
        .containsExactly("queue(orders)");
    assertThat(database.column("select rawtohex(message) from floatvalve_outbox"))
        .containsExactly(
            "01"
                + "4d00000002"
                + "53000000026964"
                + "530000000131" // version 1, {id: "1",
                + "530000000768656164657273"
                + "4d00000001"
                + "53000000016e"
                + "6c0000000137" // headers: {n: 7L}}
                + "70");
    String broker = database.column("select broker from floatvalve_outbox").get(0);
    assertThat(database.column("select route from floatvalve_outbox"))
        .containsExactly("" + Long.parseUnsignedLong(hash(8, broker + "\0queue(orders)"), 16));
    nack(value -> false);
    messaging.awaitIdle();
    assertThat(database.column("select rawtohex(id) from floatvalve_inbox"))
        .containsExactly(hash(16, broker + "\0orders\0s\0" + "1"));
    assertThat(database.column("select content from floatvalve_inbox"))
        .containsExactly("1481096887605153049");
  }

  private static String hash(int bytes, String text) throws Exception {
    byte[] all = MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8));
    return HexFormat.of().formatHex(all, 0, bytes);
  }

  @Test
  void otherDatabase_isRefusedByName() {
    DatabaseMetaData about =
        TestDatabase.proxy(DatabaseMetaData.class, (self, method, arguments) -> "Oracle");
    Connection connection =
        TestDatabase.proxy(
            Connection.class,
            (self, method, arguments) -> method.getName().equals("getMetaData") ? about : true);
    DataSource oracle =
        TestDatabase.proxy(DataSource.class, (self, method, arguments) -> connection);

    assertThatThrownBy(() -> Outbox.create(oracle, messaging))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("this database is Oracle");
  }

  @Test
  void packages_useOnlyThoseBelowThem() throws Exception {
    PackageLayers.check(
        "io.floatvalve.jdbc", "framework", "monitor", "relay", "inbox", "transaction", "table");
  }
}
