package ledger;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.orm.jpa.JpaTransactionManager;

class JpaTest extends InboxContract {
  @Test
  void entityListener_canPublishDuringTheFlushOfTheCommit() {
    assertThat(manager).isInstanceOf(JpaTransactionManager.class);
    Booking booking = new Booking("a");
    booking.whenInserted = () -> receipts.publish("a");

    books.add(booking);

    assertBookedOnce("a");
  }

  @Test
  void commit_waitsForAPlainPublisher_evenOfAnEntityListener() {
    assertCommitWaitsFor(
        publish -> {
          Booking booking = new Booking("b");
          booking.whenInserted = publish;
          books.add(booking);
        });

    assertThat(books.all()).containsExactlyInAnyOrder("a", "b");
  }
}
