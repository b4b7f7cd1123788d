package io.floatvalve.jackson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.floatvalve.Message;
import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks JSON as other programs write it. */
final class ForeignJsonTest {
  record Customer(String customerName) {}

  @JsonIgnoreProperties(ignoreUnknown = true)
  record Order(int items, boolean paid, List<Customer> customers, Map<String, Long> counts) {}

  record Checked(String id) {
    Checked {
      Objects.requireNonNull(id, "id");
    }
  }

  record Tick(@JsonProperty("e") String event, @JsonProperty("E") String time) {}

  record Optionals(OptionalInt items, OptionalLong cents) {}

  static final class Bean {
    public int items = 7;
    public int[] sizes = {};
  }

  @ParameterizedTest
  @CsvSource({
    "latin1, latin1",
    "UTF-16LE, utf-16",
    "UTF-16, binary",
    "UTF-32LE, unknown",
    "UTF-8, utf-16",
    "UTF-8, unknown"
  })
  void charsets_areReadWithAndWithoutGzip(String actual, String declared) throws Exception {
    byte[] plain = "{\"customerName\":\"Zoë\"}".getBytes(actual);
    var compressed = new ByteArrayOutputStream();
    try (var out = new GZIPOutputStream(compressed)) {
      out.write(plain);
    }
    for (byte[] payload : List.of(plain, compressed.toByteArray())) {
      var message = Message.builder(payload).contentType("application/json; charset=" + declared);
      assertThat(JsonCodec.of(Customer.class).decode(message.build()))
          .isEqualTo(new Customer("Zoë"));
    }
  }

  @Test
  void fieldsInAnotherCase_areRead() {
    assertThat(
            read(
                Order.class,
                "{'items':2,'paid':false,'Customers':[{'CustomerName':'Zoë'}],'counts':{'a':1,'A':2}}"))
        .isEqualTo(new Order(2, false, List.of(new Customer("Zoë")), Map.of("a", 1L, "A", 2L)));
    assertThat(read(Checked.class, "{'ID':'1'}").id()).isEqualTo("1");
    assertThat(read(Bean.class, "{'Items':1}").items).isEqualTo(1);
  }

  @Test
  void fieldsThatDifferOnlyByCase_stayApart() {
    assertThat(read(Tick.class, "{'e':'a','E':'b','x':1}")).isEqualTo(new Tick("a", "b"));
    assertThat(read(Bean.class, "{'items':1,'Items':2}").items).isEqualTo(1);
    assertThat(read(Checked.class, "{'ID':'2','id':'1'}").id()).isEqualTo("1");
  }

  @ParameterizedTest
  @CsvSource({
    "1767323045123, 2026-01-02T03:04:05.123Z",
    "\"1767323045000\", 2026-01-02T03:04:05Z",
    "1767323045000.5, 2026-01-02T03:04:05.000500Z",
    "-315619200000, 1960-01-01T00:00:00Z",
    "1767323045, 2026-01-02T03:04:05Z",
    "1767323045.000000001, 2026-01-02T03:04:05.000000001Z",
    "253402300799, 9999-12-31T23:59:59Z",
    "\"+57974-01-01T00:00:00Z\", +57974-01-01T00:00:00Z",
  })
  void time_isReadInSecondsOrMilliseconds(String json, Instant time) {
    assertThat(read(Instant.class, json)).isEqualTo(time);
    assertThat(read(OffsetDateTime.class, json).toInstant()).isEqualTo(time);
    assertThat(read(ZonedDateTime.class, json).toInstant()).isEqualTo(time);
  }

  @Test
  void microseconds_areRejected_butTheLargestInstantIsRead() {
    assertThatThrownBy(() -> read(Instant.class, "1767323045000000"))
        .hasMessageContaining("too large");
    assertThat(read(Instant.class, "31556889864403199.999999999")).isEqualTo(Instant.MAX);
  }

  @Test
  void fraction_isRejectedWithItsField() {
    assertThatThrownBy(() -> read(Order.class, "{'items':2.9}"))
        .hasMessageContainingAll("fraction", "items");
    assertThatThrownBy(() -> read(Order.class, "{'counts':{'a':0.1}}"))
        .hasMessageContainingAll("fraction", "counts");
    assertThatThrownBy(() -> read(Bean.class, "{'sizes':[1,2.9]}"))
        .hasMessageContainingAll("fraction", "sizes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"items", "cents"})
  void fractionForAnOptionalInteger_isRejected(String field) {
    assertThatThrownBy(() -> read(Optionals.class, "{'" + field + "':2.9}"))
        .hasMessageContainingAll("fraction", field);
  }

  @Test
  void optionalIntegers_areReadOrEmpty() {
    assertThat(read(Optionals.class, "{'items':2.0}"))
        .isEqualTo(new Optionals(OptionalInt.of(2), OptionalLong.empty()));
    assertThat(read(Optionals.class, "{'items':null,'cents':3}"))
        .isEqualTo(new Optionals(OptionalInt.empty(), OptionalLong.of(3)));
  }

  @ParameterizedTest
  @ValueSource(strings = {"20", "20.0", "2e1", "'20'"})
  void wholeNumber_isReadInEveryNotation(String number) {
    assertThat(read(Order.class, "{'paid':true,'items':" + number + "}").items()).isEqualTo(20);
    assertThat(read(int[].class, "[" + number + "]")).containsExactly(20);
  }

  @Test
  void missingPrimitive_needsADefault_andNullIsRejected() {
    assertThatThrownBy(() -> read(Order.class, "{'items':1}"))
        .hasMessageContainingAll("Order.paid", "is missing", "Boolean");
    assertThat(read(Bean.class, "{}").items).isEqualTo(7);
    assertThatThrownBy(() -> read(Order.class, "{'items':1,'paid':null}"))
        .hasMessageContaining("paid");
  }

  private static <T> T read(Class<T> type, String json) {
    return JsonCodec.of(type).decode(json(json));
  }

  private static Message json(String text) {
    return Message.of(text.replace('\'', '"').getBytes(UTF_8));
  }
}
