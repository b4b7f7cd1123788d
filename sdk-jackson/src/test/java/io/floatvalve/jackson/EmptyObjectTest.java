package io.floatvalve.jackson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.ser.std.ToStringSerializer;

@Isolated("replaces System.err")
final class EmptyObjectTest {
  static final class Order {
    String id = "s3cret";
  }

  @JsonIgnoreProperties(ignoreUnknown = true)
  static final class Item {
    int count = 1;
  }

  record Cart(List<Item> items, Cart previous) {}

  static final class Ping {
    transient int cached;
    @JsonIgnore int local;
  }

  static final class Id {
    int value = 1;
  }

  static final class Extras {
    final Map<String, Integer> all = Map.of("a", 1);

    @JsonAnyGetter
    Map<String, Integer> all() {
      return all;
    }
  }

  record Correct(
      Ping ping,
      Extras extras,
      Object any,
      @JsonSerialize(using = ToStringSerializer.class) Id id) {}

  @Test
  void classWithoutGetters_isReportedOnce() {
    assertThat(logOf(JsonCodec.of(Order.class), new Order()))
        .contains(Order.class.getName(), "add getters")
        .doesNotContain("s3cret");
    assertThat(logOf(JsonCodec.of(Order.class), new Order())).isEmpty();
  }

  @Test
  void nestedClass_isReported_alsoWithTheMapperOfTheApplication() {
    assertThat(
            logOf(JsonCodec.of(Cart.class, new JsonMapper()), new Cart(List.of(new Item()), null)))
        .contains(Item.class.getName())
        .hasLineCount(1);
  }

  @Test
  void classThatLosesNothing_isNotReported() {
    JsonMapper readsFields =
        JsonMapper.builder()
            .changeDefaultVisibility(each -> each.withFieldVisibility(Visibility.ANY))
            .build();

    assertThat(logOf(JsonCodec.of(Id.class, readsFields), new Id())).isEmpty();
    assertThat(
            logOf(JsonCodec.of(Correct.class), new Correct(new Ping(), new Extras(), 1, new Id())))
        .isEmpty();
  }

  private static <T> String logOf(JsonCodec<T> codec, T value) {
    PrintStream original = System.err;
    var log = new ByteArrayOutputStream();
    System.setErr(new PrintStream(log, true, UTF_8));
    try {
      codec.encode(value);
    } finally {
      System.setErr(original);
    }
    return log.toString(UTF_8);
  }
}
