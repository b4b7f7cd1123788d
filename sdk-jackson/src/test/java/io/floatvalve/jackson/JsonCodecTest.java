package io.floatvalve.jackson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonRootName;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonTypeName;
import io.floatvalve.Message;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.DefaultTyping;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsontype.BasicPolymorphicTypeValidator;

final class JsonCodecTest {
  record Order(String customer, int items, @Nullable Instant at) {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
  sealed interface Shape permits Circle {}

  @JsonTypeName("circle")
  record Circle(int radius) implements Shape {}

  sealed interface Event permits Placed {}

  record Placed(String id) implements Event {}

  @JsonRootName("parcel")
  static class Parcel {
    public int grams = 1;
  }

  static final class InsuredParcel extends Parcel {
    public int value = 2;
  }

  interface Envelope<T> {}

  record Letter<T>(T content) implements Envelope<T> {}

  private final JsonCodec<Order> codec = JsonCodec.of(Order.class);

  @Test
  void tombstone_isDecodedAsNull() throws Exception {
    assertThat(JsonCodec.of(String.class).decode(Message.tombstone("k"))).isNull();
  }

  @Test
  void value_isTheSameAfterEncodingAndDecoding() {
    var order = new Order("Łucja", 3, Instant.parse("2026-12-17T14:05:11.123456789Z"));
    assertThat(codec.decode(codec.encode(order))).isEqualTo(order);
  }

  @Test
  void message_isJsonWithoutClassNames() {
    Message message = codec.encode(new Order("ada", 3, Instant.EPOCH));
    assertThat(message.contentType()).isEqualTo("application/json");
    assertThat(new String(message.payload(), UTF_8))
        .isEqualTo("{\"customer\":\"ada\",\"items\":3,\"at\":\"1970-01-01T00:00:00Z\"}");
    assertThat(message.headers()).isEmpty();
  }

  @Test
  void missingAndUnknownFields_areAccepted() {
    assertThat(codec.decode(json("{\"customer\":\"ada\",\"items\":3,\"colour\":\"red\"}")))
        .isEqualTo(new Order("ada", 3, null));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "null", "{", "[]", "{\"items\":\"many\"}", "{\"items\":1} {}"})
  void invalidPayload_isRejected(String payload) {
    assertThatThrownBy(() -> codec.decode(json(payload))).isInstanceOf(RuntimeException.class);
  }

  @Test
  void exceptions_doNotContainThePayload() {
    assertThatThrownBy(() -> codec.decode(json("{\"customer\":\"secret\",\"items\":[]}")))
        .message()
        .doesNotContain("secret");
  }

  @Test
  @SuppressWarnings("NullAway") // an application can pass null nevertheless
  void encodingNull_throwsAnException() {
    assertThatThrownBy(() -> codec.encode(null)).hasMessage("null cannot be published as JSON");
  }

  @Test
  void genericType_isDecodedWithTheTypeOfItsElements() {
    var shapes = JsonCodec.of(new TypeReference<List<Shape>>() {});
    List<Shape> circles = List.of(new Circle(1), new Circle(2));
    assertThat(shapes.decode(shapes.encode(circles))).isEqualTo(circles);
  }

  @Test
  void mapperOfTheApplication_isUsed() {
    var strict =
        JsonMapper.builder().enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES).build();
    var strictCodec = JsonCodec.of(Order.class, strict);
    assertThatThrownBy(() -> strictCodec.decode(json("{\"items\":3,\"colour\":\"red\"}")))
        .hasMessageContaining("the class has no such field");
  }

  @Test
  void valueOfASubtype_keepsItsFields() {
    assertThat(encoded(JsonCodec.of(Event.class), new Placed("1"))).isEqualTo("{'id':'1'}");
    assertThat(encoded(JsonCodec.of(Parcel.class), new InsuredParcel()))
        .isEqualTo("{'grams':1,'value':2}");
  }

  @Test
  void elementsOfASubtype_keepTheirFields() {
    Event event = new Placed("1");
    assertThat(encoded(JsonCodec.of(new TypeReference<List<Event>>() {}), List.of(event)))
        .isEqualTo("[{'id':'1'}]");
    assertThat(
            encoded(JsonCodec.of(new TypeReference<Map<String, Event>>() {}), Map.of("a", event)))
        .isEqualTo("{'a':{'id':'1'}}");
    assertThat(encoded(JsonCodec.of(Event[].class), new Event[] {event})).isEqualTo("[{'id':'1'}]");
  }

  @Test
  void declaredTypeInformation_isWritten() {
    String circle = "{'@type':'circle','radius':1}";
    assertThat(encoded(JsonCodec.of(Shape.class), new Circle(1))).isEqualTo(circle);
    assertThat(encoded(JsonCodec.of(Circle.class), new Circle(1))).isEqualTo(circle);
    assertThat(encoded(JsonCodec.of(Object.class), new Circle(1))).isEqualTo(circle);
    var envelopes = JsonCodec.of(new TypeReference<Envelope<Shape>>() {});
    assertThat(encoded(envelopes, new Letter<Shape>(new Circle(1))))
        .isEqualTo("{'content':" + circle + "}");
  }

  @Test
  void defaultTypingOfTheMapper_appliesToTheDeclaredType() {
    var allowed = BasicPolymorphicTypeValidator.builder().allowIfSubType(Event.class).build();
    var mapper =
        JsonMapper.builder().activateDefaultTyping(allowed, DefaultTyping.NON_FINAL).build();
    var events = JsonCodec.of(Event.class, mapper);
    assertThat(events.decode(events.encode(new Placed("1")))).isEqualTo(new Placed("1"));
  }

  @Test
  void rootName_isThatOfTheDeclaredType() {
    var mapper = JsonMapper.builder().enable(SerializationFeature.WRAP_ROOT_VALUE).build();
    assertThat(encoded(JsonCodec.of(Parcel.class, mapper), new Parcel()))
        .isEqualTo("{'parcel':{'grams':1}}");
    assertThat(encoded(JsonCodec.of(Event.class, mapper), new Placed("1")))
        .isEqualTo("{'Event':{'id':'1'}}");
  }

  private static <T> String encoded(JsonCodec<T> codec, T value) {
    return new String(codec.encode(value).payload(), UTF_8).replace('"', '\'');
  }

  private static Message json(String payload) {
    return Message.of(payload.getBytes(UTF_8));
  }
}
