package io.floatvalve.json;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonMerge;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.annotation.JsonValue;
import java.math.BigDecimal;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import org.bson.types.ObjectId;
import tools.jackson.databind.annotation.JsonDeserialize;

/** The classes that {@link PayloadsTest} reads and writes. */
@SuppressWarnings({
  "UnusedVariable",
  "ArrayRecordComponent"
}) // the test reads their fields by reflection
final class Models {
  private Models() {}

  record Line(String skuCode, BigDecimal unitPrice) {}

  record Order(
      String orderId,
      String customerName,
      int quantity,
      boolean isFragile,
      Instant placedAt,
      List<Line> lines) {}

  static final class PojoLine {
    public String skuCode;
    public BigDecimal unitPrice;
  }

  /** What Lombok makes of {@code @Data}. */
  @JsonIgnoreProperties(ignoreUnknown = true)
  static final class Pojo {
    private String orderId;
    private String customerName;
    private int quantity;
    private boolean isFragile;
    private Instant placedAt;
    private List<PojoLine> lines;

    public String getOrderId() {
      return orderId;
    }

    public void setOrderId(String v) {
      orderId = v;
    }

    public String getCustomerName() {
      return customerName;
    }

    public void setCustomerName(String v) {
      customerName = v;
    }

    public int getQuantity() {
      return quantity;
    }

    public void setQuantity(int v) {
      quantity = v;
    }

    public boolean isFragile() {
      return isFragile;
    }

    public void setFragile(boolean v) {
      isFragile = v;
    }

    public Instant getPlacedAt() {
      return placedAt;
    }

    public void setPlacedAt(Instant v) {
      placedAt = v;
    }

    public List<PojoLine> getLines() {
      return lines;
    }

    public void setLines(List<PojoLine> v) {
      lines = v;
    }
  }

  enum Status {
    PENDING,
    PAID,
    SHIPPED
  }

  @JsonFormat(shape = JsonFormat.Shape.NUMBER)
  enum Numbered {
    A,
    B
  }

  enum Coded {
    A,
    B;

    @JsonValue
    int code() {
      return this == A ? 10 : 11;
    }
  }

  record WithStatus(Status status) {}

  record WithNumbered(Numbered v) {}

  record WithCoded(Coded v) {}

  record Stock(String sku, int quantity) {}

  record Boxed(String sku, Integer quantity, Optional<String> note) {}

  record Gift(String sku, boolean gift) {}

  static final class StockPojo {
    public String sku;
    public int quantity;
  }

  static final class Defaults {
    public String sku;
    public int quantity = 7;
  }

  static final class Limits {
    @JsonProperty private final Integer most;
    @JsonProperty private final List<String> names;

    Limits() {
      most = 100;
      names = List.of("all");
    }
  }

  record Marker() {}

  static final class MarkerClass {}

  record Patch(String id, String name, String email, Integer age) {}

  record Changes(String name, String email) {}

  record NestedPatch(String id, Changes changes) {}

  record At(Instant at) {}

  record AtMillis(
      @JsonFormat(without = JsonFormat.Feature.READ_DATE_TIMESTAMPS_AS_NANOSECONDS) Instant at) {}

  record Offset(OffsetDateTime at) {}

  record Local(LocalDateTime at) {}

  record Day(LocalDate at) {}

  record OldDate(Date at) {}

  record Wait(Duration d) {}

  record Amount(BigDecimal v) {}

  record Count(int v) {}

  record Big(long v) {}

  record Real(double v) {}

  record Text(String v) {}

  record Flag(boolean v) {}

  record Bytes(byte[] v) {}

  record Id(UUID v) {}

  record Tick(String e, String s) {}

  record Ticks(@JsonProperty("e") String event, @JsonProperty("E") long time, String symbolName) {}

  record Doc(String id, String name) {}

  record Address(String addressLine1, String zipCode, String imageURL) {}

  record Envelope(String messageId, Stock message) {}

  record Cloud(String id, String type, Instant time, Stock data) {}

  record Change(String op, Instant tsMs, Stock after) {}

  record Paid(String id, Boolean isPaid) {}

  record Checked(String orderId) {
    Checked {
      Objects.requireNonNull(orderId, "orderId");
    }
  }

  record Counts(Map<String, Integer> byName) {}

  static final class Event {
    private final UUID eventId = UUID.randomUUID();
    private final Instant occurredAt = Instant.now();
    public String sku = "a";

    public UUID getEventId() {
      return eventId;
    }

    public Instant getOccurredAt() {
      return occurredAt;
    }
  }

  static final class Basket {
    private final List<String> items = new ArrayList<>();
    public String id;

    public List<String> getItems() {
      return items;
    }
  }

  static final class Jaxb {
    private List<String> item;

    public List<String> getItem() {
      if (item == null) {
        item = new ArrayList<>();
      }
      return item;
    }
  }

  static final class Derived {
    public List<String> items = List.of("a");

    public int getSize() {
      return items.size();
    }

    public List<String> getSorted() {
      return List.copyOf(items);
    }
  }

  static final class Constant {
    private final String type = "order";
    public String id = "a";

    public String getType() {
      return type;
    }
  }

  static final class FinalService {
    public String id = "a";
    private final Clock clock = null;
    private final Number total = 1;

    public Number getTotal() {
      return total;
    }
  }

  interface Money {
    long getCents();
  }

  record Euro(long cents) implements Money {
    @Override
    public long getCents() {
      return cents;
    }
  }

  static final class FinalInterface {
    public String id = "a";
    private final Money fee = new Euro(5);

    public Money getFee() {
      return fee;
    }
  }

  static final class Gson {
    String id = "a";
    int count = 1;
  }

  static final class Extras {
    public String customerName;
    final Map<String, Object> rest = new TreeMap<>();

    @JsonAnySetter
    void put(String k, Object v) {
      rest.put(k, v);
    }
  }

  static final class Secret {
    public String id;
    @JsonIgnore public boolean isAdmin;
  }

  static final class Unwrapped {
    public String id = "a";
    @JsonUnwrapped public PojoLine line = new PojoLine();
  }

  record Aliased(@JsonAlias("no") String id) {}

  record Wrapper(@JsonValue String value) {
    @JsonCreator
    Wrapper {}
  }

  record Wrapped(Wrapper v) {}

  record FromMap(Map<String, Object> all) {
    @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
    FromMap {}
  }

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  record Point(int x, int y) {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
  @JsonSubTypes({
    @JsonSubTypes.Type(value = Placed.class, name = "placed"),
    @JsonSubTypes.Type(value = Closed.class, name = "closed")
  })
  interface Kind {}

  record Placed(String orderId, int itemCount) implements Kind {}

  record Closed(String reason) implements Kind {}

  @JsonDeserialize(builder = Built.Builder.class)
  @com.fasterxml.jackson.databind.annotation.JsonDeserialize(builder = Built.Builder.class)
  static final class Built {
    String orderId;

    public static final class Builder {
      String orderId;

      public Builder withOrderId(String v) {
        orderId = v;
        return this;
      }

      public Built build() {
        var b = new Built();
        b.orderId = orderId;
        return b;
      }
    }
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, defaultImpl = Branch.class)
  interface Guessed {}

  record Branch(Doc firstDoc, String nodeName) implements Guessed {}

  static final class Merged {
    @JsonMerge public PojoLine line = new PojoLine();
  }

  record Rest(String id, @JsonAnySetter Map<String, Object> others) {}

  record Loose(Map<String, Object> all) {}

  record Priced(String id, String text, BigDecimal amount) {}

  record WithId(ObjectId id) {}

  record Zoned(ZonedDateTime at) {}

  record Tree(String nodeName, List<Tree> subNodes) {}

  /** What Lombok makes of {@code @Value}. */
  static final class Immutable {
    private final String orderId;
    private final String customerName;
    private final int quantity;
    private final boolean isFragile;
    private final Instant placedAt;
    private final List<Line> lines;

    public Immutable(
        String orderId,
        String customerName,
        int quantity,
        boolean isFragile,
        Instant placedAt,
        List<Line> lines) {
      this.orderId = orderId;
      this.customerName = customerName;
      this.quantity = quantity;
      this.isFragile = isFragile;
      this.placedAt = placedAt;
      this.lines = lines;
    }

    public String getOrderId() {
      return orderId;
    }

    public String getCustomerName() {
      return customerName;
    }

    public int getQuantity() {
      return quantity;
    }

    public boolean isFragile() {
      return isFragile;
    }

    public Instant getPlacedAt() {
      return placedAt;
    }

    public List<Line> getLines() {
      return lines;
    }
  }

  static final class Tagged {
    private String id;
    private String eTag;

    public void setId(String id) {
      this.id = id;
    }

    public void setETag(String eTag) {
      this.eTag = eTag;
    }
  }

  static final class Fluent {
    private String id = "a";
    private int count = 1;

    public String id() {
      return id;
    }

    public int count() {
      return count;
    }
  }
}
