package io.floatvalve.json;

import java.math.BigDecimal;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.Map;
import java.util.function.Function;
import org.bson.types.ObjectId;
import org.instancio.Random;

/** A kind of field, with its declaration in Java and in Kotlin. */
enum Kind {
  TEXT("String customerName", "String"),
  INT("int itemCount", "Int"),
  LONG("long cents", "Long"),
  DOUBLE("double weight", "Double"),
  CHAR("char grade", "Char"),
  BOXED("Integer floor", "Int?"),
  BOOLEAN("boolean paid", "Boolean"),
  BOOLEAN_WITH_IS("boolean isGift", "Boolean"),
  BOXED_WITH_IS("Boolean isExpress", "Boolean?"),
  ACRONYM_WITH_IS("boolean isVIP", "Boolean"),
  SECOND_CAPITAL("String eTag", "String"),
  NUMBER_WITH_SECOND_CAPITAL("int xOffset", "Int"),
  CAPITALS("String URL", "String"),
  RENAMED("@JsonProperty(\"order_no\") String number", "String"),
  DECIMAL("BigDecimal total", "BigDecimal"),
  ENUM("DayOfWeek day", "DayOfWeek"),
  ID("UUID reference", "UUID"),
  BYTES("byte[] scan", "ByteArray"),
  NUMBERS("int[] sizes", "IntArray"),
  LIST("List<String> tags", "List<String>"),
  SET("Set<Long> codes", "Set<Long>"),
  MAP("Map<String, Integer> stock", "Map<String, Int>"),
  OPTIONAL("Optional<String> note", "Optional<String>"),
  INSTANT("Instant placedAt", "Instant"),
  DAY("LocalDate dueDay", "LocalDate"),
  DURATION("Duration delay", "Duration"),
  OFFSET(
      "OffsetDateTime seenAt",
      "OffsetDateTime",
      random -> time(random, ZoneOffset.ofHours(2)).toOffsetDateTime()),
  ZONED("ZonedDateTime sentAt", "ZonedDateTime", random -> time(random, ZoneOffset.ofHours(2))),
  /** Both versions of Jackson can write this type without the annotations. */
  TIME_WITH_ANNOTATIONS(
      "@JsonSerialize(using = LocalDateTimeSerializer.class)"
          + " @JsonDeserialize(using = LocalDateTimeDeserializer.class) LocalDateTime localTime",
      "LocalDateTime"),
  UNTYPED(
      "Map<String, Object> extras",
      "Map<String, Any>",
      random -> Map.of("ratio", random.doubleRange(0, 1), "count", random.intRange(1, 99))),

  // The plain mappers get these wrong, or need more than their defaults.
  REGION(
      "ZonedDateTime startsAt", "ZonedDateTime", random -> time(random, ZoneId.of("Europe/Paris"))),
  UNTYPED_DECIMAL(
      "Map<String, Object> amounts",
      "Map<String, Any>",
      random -> Map.of("ether", new BigDecimal("0.12345678901234567" + random.intRange(1, 9)))),
  OBJECT_ID("ObjectId documentId", "ObjectId", random -> new ObjectId(random.digits(24))),
  LAZY_ENTITY("Customer customer", "Customer", random -> Database.lazyCustomer()),
  TREE_OF_JACKSON_2(
      "com.fasterxml.jackson.databind.JsonNode oldTree",
      "com.fasterxml.jackson.databind.JsonNode",
      random -> Peers.JACKSON_2.createObjectNode().put("a", random.digits(3))),
  TREE_OF_JACKSON_3(
      "tools.jackson.databind.JsonNode tree",
      "tools.jackson.databind.JsonNode",
      random -> Peers.JACKSON_3.createObjectNode().put("a", random.digits(3))),
  SERIALIZER_OF_JACKSON_2(
      "@JsonSerialize(using = Cents.Writer.class) @JsonDeserialize(using = Cents.Reader.class)"
          + " BigDecimal price",
      "BigDecimal",
      random -> BigDecimal.valueOf(random.intRange(100, 9999), 2));

  final String annotations;
  final String javaType;
  final String field;
  final String kotlinType;

  /** Null if Instancio chooses the value. */
  @SuppressWarnings("ImmutableEnumChecker") // the functions have no state
  final Function<Random, Object> values;

  Kind(String declaration, String kotlinType) {
    this(declaration, kotlinType, null);
  }

  Kind(String declaration, String kotlinType, Function<Random, Object> values) {
    int type = declaration.lastIndexOf(')') + 1;
    int name = declaration.lastIndexOf(' ') + 1;
    this.annotations = declaration.substring(0, type);
    this.javaType = declaration.substring(type, name).strip();
    this.field = declaration.substring(name);
    this.kotlinType = kotlinType;
    this.values = values;
  }

  boolean isOrdinary() {
    return compareTo(REGION) < 0;
  }

  private static ZonedDateTime time(Random random, ZoneId zone) {
    return ZonedDateTime.of(2026, random.intRange(1, 12), random.intRange(1, 28), 9, 0, 0, 0, zone);
  }
}
