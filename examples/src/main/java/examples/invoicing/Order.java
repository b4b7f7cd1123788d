package examples.invoicing;

import java.time.Instant;
import java.util.Objects;

/** The message that the service consumes, as JSON. */
record Order(long id, long cents, Instant orderedAt) {
  Order {
    Objects.requireNonNull(orderedAt, "orderedAt");
  }
}
