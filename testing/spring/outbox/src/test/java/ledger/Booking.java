package ledger;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.PostPersist;
import jakarta.persistence.Table;
import jakarta.persistence.Transient;
import java.util.UUID;

/** Has an ID from the start, so that JPA inserts it only at the commit. */
@Entity
@Table(name = "bookings")
class Booking {
  @Id String id = UUID.randomUUID().toString();
  String text;
  @Transient Runnable whenInserted = () -> {};

  Booking() {}

  Booking(String text) {
    this.text = text;
  }

  @PostPersist
  void inserted() {
    whenInserted.run();
  }
}
