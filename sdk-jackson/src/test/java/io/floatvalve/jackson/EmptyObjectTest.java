package io.floatvalve.jackson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.floatvalve.Message;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.ser.std.ToStringSerializer;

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

  static final class OnlyRead {
    int count;

    public void setCount(int count) {
      this.count = count;
    }
  }

  @Test
  void classWithoutGetters_cannotBeEncoded() {
    assertThatThrownBy(() -> JsonCodec.of(Order.class).encode(new Order()))
        .hasMessageContainingAll(Order.class.getName(), "add getters")
        .hasMessageNotContaining("s3cret");
  }

  @Test
  void nestedClass_cannotBeEncoded_alsoWithTheMapperOfTheApplication() {
    var codec = JsonCodec.of(Cart.class, new JsonMapper());

    assertThatThrownBy(() -> codec.encode(new Cart(List.of(new Item()), null)))
        .hasMessageContainingAll("Cart.items[0]", Item.class.getName());
    assertThat(json(codec, new Cart(List.of(), null))).isEqualTo("{'items':[],'previous':null}");
  }

  @Test
  void classWithoutGetters_canBeDecoded() {
    Message message = Message.of("{\"count\":3}".getBytes(UTF_8));

    assertThat(JsonCodec.of(OnlyRead.class).decode(message).count).isEqualTo(3);
  }

  @Test
  void classThatLosesNothing_isEncoded() {
    JsonMapper readsFields =
        JsonMapper.builder()
            .changeDefaultVisibility(each -> each.withFieldVisibility(Visibility.ANY))
            .build();

    assertThat(json(JsonCodec.of(Id.class, readsFields), new Id())).isEqualTo("{'value':1}");
    assertThat(
            json(JsonCodec.of(Correct.class), new Correct(new Ping(), new Extras(), 1, new Id())))
        .startsWith("{'ping':{},'extras':{'a':1},'any':1,'id':'");
  }

  private static <T> String json(JsonCodec<T> codec, T value) {
    return new String(codec.encode(value).payload(), UTF_8).replace('"', '\'');
  }
}
