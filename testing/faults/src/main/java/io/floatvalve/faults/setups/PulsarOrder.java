package io.floatvalve.faults.setups;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.faults.ledger.Messages;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.schema.GenericRecord;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;

/**
 * The plan for one message.
 *
 * @param failures how many of its attempts fail
 */
record PulsarOrder(int number, Writer writer, Content content, int failures) {
  static final String NUMBER = "number";
  static final String CUSTOMER = "customer";

  enum Writer {
    FLOATVALVE,
    PLAIN,
    PLAIN_WITH_OLD_SCHEMA
  }

  /** What must be equal at each attempt and in the dead letter. An event time of 0 means none. */
  record Content(
      @Nullable Integer price,
      @Nullable String key,
      @Nullable String orderingKey,
      long eventTime,
      @Nullable String customer) {
    static Content of(@Nullable Object value, Message<?> message) {
      return new Content(
          priceIn(value),
          message.hasKey() ? message.getKey() : null,
          message.hasOrderingKey() ? new String(message.getOrderingKey(), UTF_8) : null,
          message.getEventTime(),
          message.getProperty(CUSTOMER));
    }

    /** Returns -1 for a value that is no order. */
    private static @Nullable Integer priceIn(@Nullable Object value) {
      if (value instanceof GenericRecord any) {
        return any.getSchemaType() == SchemaType.AVRO
            ? (Integer) any.getField("price")
            : priceIn(any.getNativeObject());
      }
      if (value instanceof byte[] bytes) {
        int price = Messages.number(bytes);
        return Arrays.equals(bytes, Messages.payload(price)) ? price : -1;
      }
      return value == null ? null : Integer.valueOf(((Order) value).price);
    }
  }

  /** The current version of the schema. Avro requires the same name for all versions. */
  public static final class Order {
    public int price;
  }

  /** An old version that cannot read the current one. */
  interface Counted {
    /** Read with the current version, its count would be taken for the price. */
    final class Order {
      public int count = 3;
      public int price;
    }
  }

  /** An old version that is compatible in both directions. */
  interface Noted {
    /** Its note is optional. */
    final class Order {
      public String note = "gift";
      public int price;
    }
  }

  static PulsarOrder draw(int number, PulsarSetup setup, Random random) {
    Writer writer = List.of(Writer.values()).get(random.nextInt(setup.twoVersions ? 3 : 2));
    boolean plain = writer != Writer.FLOATVALVE;
    Content content =
        new Content(
            plain && setup.nulls && random.nextInt(5) == 0 ? null : Integer.valueOf(100 + number),
            random.nextInt(4) == 0 ? null : "ü" + random.nextInt(8),
            plain && random.nextInt(4) == 0 ? "o" + random.nextInt(8) : null,
            random.nextBoolean() ? 0 : random.nextLong(1, 2_000_000_000_000L),
            "Zoë " + number);
    return new PulsarOrder(
        number, writer, content, random.nextInt(6) == 0 ? random.nextInt(1, 4) : 0);
  }

  @SuppressWarnings("unchecked") // `value` returns the matching class
  static Schema<Object> schema(PulsarSetup setup, Writer writer) {
    Schema<?> schema =
        setup.compatibility == null
            ? Schema.BYTES
            : Schema.AVRO(value(setup, writer, 0).getClass());
    return (Schema<Object>) schema;
  }

  static Object value(PulsarSetup setup, Writer writer, int price) {
    if (setup.compatibility == null) {
      return Messages.payload(price);
    }
    if (writer != Writer.PLAIN_WITH_OLD_SCHEMA) {
      Order order = new Order();
      order.price = price;
      return order;
    }
    if (setup.compatibility.equals("FULL")) {
      Noted.Order order = new Noted.Order();
      order.price = price;
      return order;
    }
    Counted.Order order = new Counted.Order();
    order.price = price;
    return order;
  }
}
