package io.floatvalve.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.jackson.JsonCodec;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Each payload gives the right value or an error, with Jackson 2 and 3. */
final class PayloadsTest {
  private static final String ERROR = "error ";

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(resources = "/orders.csv", delimiter = '|')
  void order_isReadIntoEachKindOfClass(String style, boolean envelope, String json)
      throws Exception {
    for (Class<?> type : List.of(Models.Order.class, Models.Pojo.class, Models.Immutable.class)) {
      assertRead(
          type,
          json,
          envelope
              ? ERROR + type.getSimpleName() + ": the JSON has no field"
              : "{A1,Zoë,3,true,2026-03-01T10:00:00Z,[{pen,19.9}]}");
    }
  }

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(resources = "/payloads.csv", delimiter = '|')
  void payload_givesItsValueOrAnError(String name, String type, String json, String expected)
      throws Exception {
    Class<?> model = Class.forName(Models.class.getName() + "$" + type.replace("[]", ""));

    assertRead(type.endsWith("[]") ? model.arrayType() : model, json, expected);
  }

  static List<Object> values() {
    return List.of(
        new Models.Event(),
        new Models.Constant(),
        new Models.FinalService(),
        new Models.Marker(),
        new Models.MarkerClass(),
        new Models.Unwrapped(),
        new Models.Point(1, 2),
        new Models.Wrapped(new Models.Wrapper("a")),
        new Models.Placed("1", 2),
        new Models.WithNumbered(Models.Numbered.B),
        new Models.WithCoded(Models.Coded.B),
        new Models.Offset(OffsetDateTime.parse("2026-03-01T00:30+01:00")),
        new Models.At(Instant.parse("1975-01-01T00:00:00Z")));
  }

  @ParameterizedTest
  @MethodSource("values")
  void value_isReadAsItWasWritten(Object value) throws Exception {
    byte[] json = JsonCodec.of(Object.class).encode(value).payload();

    assertRead(value.getClass(), new String(json, UTF_8), show(value));
  }

  @Test
  void computedList_isIgnored_butJackson2TriesToFillIt() throws Exception {
    byte[] json = Ours.JSON_CODEC.side.writer().write(new Models.Derived());

    assertThat(show(Ours.JSON_CODEC.side.reader().read(json, Models.Derived.class)))
        .isEqualTo("{[a]}");
    assertThatThrownBy(() -> Ours.BOOT_3.side.reader().read(json, Models.Derived.class))
        .hasMessageStartingWith("Derived.sorted");
  }

  private static void assertRead(Class<?> type, String json, String expected) throws Exception {
    for (Ours way : Ours.values()) {
      if (expected.startsWith(ERROR)) {
        assertThatThrownBy(() -> way.side.value(json, type), way.name())
            .isInstanceOf(IllegalArgumentException.class)
            .hasMessageStartingWith(expected.substring(ERROR.length()))
            .hasNoCause();
      } else {
        assertThat(show(way.side.value(json, type)))
            .as(way + " " + type.getSimpleName())
            .isEqualTo(expected);
      }
    }
  }

  /** Returns the values of all fields, so that different classes can be compared. */
  private static String show(Object value) {
    if (value instanceof Optional<?> optional) {
      return show(optional.orElse(null));
    } else if (value instanceof BigDecimal number) {
      return number.stripTrailingZeros().toPlainString();
    } else if (value instanceof Date date) {
      return date.toInstant().toString();
    } else if (value instanceof Collection<?> elements) {
      return elements.stream().map(PayloadsTest::show).collect(joining(",", "[", "]"));
    } else if (value != null && value.getClass().isArray()) {
      return show(
          IntStream.range(0, Array.getLength(value)).mapToObj(i -> Array.get(value, i)).toList());
    } else if (value == null
        || value instanceof Enum
        || value.getClass().getClassLoader() == null) {
      return String.valueOf(value).replace(", ", ",");
    }
    return Stream.of(value.getClass().getDeclaredFields())
        .filter(field -> !Modifier.isStatic(field.getModifiers()))
        .map(field -> show(valueOf(field, value)))
        .collect(joining(",", "{", "}"));
  }

  private static Object valueOf(Field field, Object owner) {
    try {
      field.setAccessible(true);
      return field.get(owner);
    } catch (IllegalAccessException e) {
      throw new LinkageError(field.toString(), e);
    }
  }
}
