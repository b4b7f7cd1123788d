package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.jackson.JsonCodec;
import java.util.Collections;
import java.util.List;
import tools.jackson.databind.json.JsonMapper;

/** The value of the messages in JSON. A large order has many items, rather than one long text. */
record Order(long id, String customer, List<Item> items) {
  record Item(String article, int quantity, long cents) {}

  private static final JsonMapper MAPPER = new JsonMapper();
  private static final int BYTES_OF_ITEM = 50;

  static final Codec<Order> CODEC = JsonCodec.of(Order.class);

  /** Jackson with its defaults, and without the rules of {@link JsonCodec}. */
  static final Codec<Order> BY_HAND =
      new Codec<>() {
        @Override
        public Message encode(Order order) {
          return Message.builder(MAPPER.writeValueAsBytes(order)).build();
        }

        @Override
        public Order decode(Message message) {
          return parse(message.payload());
        }
      };

  static Order parse(byte[] json) {
    return MAPPER.readValue(json, Order.class);
  }

  /** Returns an order whose JSON has about this size. */
  static Order ofSize(int bytes) {
    int items = Math.max(1, bytes / BYTES_OF_ITEM - 1);
    return new Order(
        4711, "Ada Lovelace", Collections.nCopies(items, new Item("green tea", 2, 1_299)));
  }
}
