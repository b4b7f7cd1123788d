package io.floatvalve.compatibility;

import io.floatvalve.Message;
import io.floatvalve.jackson.JsonCodec;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;

/** The payloads of {@link Story#SEALED_JSON}. Recordings contain these names and values. */
sealed interface OrderEvent {
  Map<String, OrderEvent> BY_ID =
      Map.of(
          "retry",
          new Placed(
              "Zoë", List.of(new Item("Größe 42", 2)), Instant.parse("2026-01-02T03:04:05.678Z")),
          "dead",
          new Paid(
              (1L << 53) + 1,
              new BigDecimal("19.90"),
              0.1,
              OffsetDateTime.parse("2026-01-02T03:04:05+02:00")),
          "queued",
          new Shipped(Carrier.POST, LocalDate.parse("2026-01-05"), Duration.ofHours(36), true),
          "archived",
          new Archived("33a64df5"));

  enum Carrier {
    POST
  }

  record Item(String name, int count) {}

  record Placed(String customer, List<Item> items, Instant at) implements OrderEvent {}

  record Paid(long number, BigDecimal amount, double fee, OffsetDateTime at)
      implements OrderEvent {}

  record Shipped(Carrier carrier, LocalDate day, Duration within, boolean isGift)
      implements OrderEvent {}

  /** Formats before 13 leave out a field whose getter has such a name. */
  final class Archived implements OrderEvent {
    private String eTag;

    Archived() {}

    Archived(String eTag) {
      this.eTag = eTag;
    }

    public String geteTag() {
      return eTag;
    }

    public void seteTag(String eTag) {
      this.eTag = eTag;
    }

    @Override
    public String toString() {
      return "Archived[eTag=" + eTag + "]";
    }
  }

  static Message message(String id) {
    return JsonCodec.of(OrderEvent.class).encode(BY_ID.get(id)).toBuilder().messageId(id).build();
  }
}
