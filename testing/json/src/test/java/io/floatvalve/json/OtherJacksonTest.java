package io.floatvalve.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonNaming;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import io.floatvalve.Message;
import io.floatvalve.jackson.JsonCodec;
import java.math.BigDecimal;
import java.util.LinkedList;
import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/** What a class has prepared for the other version of Jackson is refused only if it matters. */
final class OtherJacksonTest {
  private static final Side JACKSON_3 = Ours.JSON_CODEC.side;

  record Price(
      String id,
      @JsonSerialize(using = Cents.Writer.class) @JsonDeserialize(using = Cents.Reader.class)
          BigDecimal amount) {}

  @JsonSerialize(using = ToStringSerializer.class)
  record Sku(int number) {}

  @JsonSerialize(using = ToStringSerializer.class)
  enum Size {
    LARGE
  }

  @JsonNaming(PropertyNamingStrategies.SnakeCaseStrategy.class)
  record Snake(String customerName) {}

  record Both(
      @JsonSerialize(using = ToStringSerializer.class)
          @tools.jackson.databind.annotation.JsonSerialize(
              using = tools.jackson.databind.ser.std.ToStringSerializer.class)
          long id) {}

  record OnlyNew(
      @tools.jackson.databind.annotation.JsonSerialize(
              using = tools.jackson.databind.ser.std.ToStringSerializer.class)
          long id) {}

  @JsonSerialize
  @JsonDeserialize(using = JsonDeserializer.None.class)
  record Harmless(@JsonDeserialize(as = LinkedList.class) List<String> tags) {}

  @Test
  void ignoredCode_isNamedByTheError() {
    assertThatThrownBy(() -> JACKSON_3.text(new Price("1", BigDecimal.ONE)))
        .hasMessageContainingAll("Price.amount: @JsonSerialize is from Jackson 2", "tools.jackson");
    assertThatThrownBy(() -> JACKSON_3.value("{'amount':1990}", Price.class))
        .hasMessageContaining("Price.amount: @JsonDeserialize is from Jackson 2");
    assertThatThrownBy(() -> JACKSON_3.text(new Sku(1))).hasMessageContaining("@JsonSerialize");
    assertThatThrownBy(() -> JACKSON_3.text(Size.LARGE)).hasMessageContaining("@JsonSerialize");
    assertThatThrownBy(() -> Ours.BOOT_3.side.text(new OnlyNew(1)))
        .hasMessageContaining("OnlyNew.id: @JsonSerialize is from Jackson 3");
  }

  @Test
  void ignoredNames_areNotWritten_butRead() throws Exception {
    assertThatThrownBy(() -> JACKSON_3.text(new Snake("a"))).hasMessageContaining("@JsonNaming");
    assertThat(JACKSON_3.value("{'customer_name':'a'}", Snake.class)).isEqualTo(new Snake("a"));
  }

  @Test
  void annotationThatChangesNothing_isAccepted() throws Exception {
    assertThat(JACKSON_3.text(new Price("1", null))).isEqualTo("{'id':'1','amount':null}");
    assertThat(JACKSON_3.value("{'id':'1'}", Price.class)).isEqualTo(new Price("1", null));
    assertThat(JACKSON_3.text(new Harmless(List.of("a")))).isEqualTo("{'tags':['a']}");
    assertThat(JACKSON_3.value("{'tags':[]}", Harmless.class)).isEqualTo(new Harmless(List.of()));
  }

  @Test
  void annotationsOfBothVersions_areAccepted() throws Exception {
    for (Ours way : Ours.values()) {
      assertThat(way.side.text(new Both(1))).isEqualTo("{'id':'1'}");
    }
  }

  @Test
  void mapperThatDoesTheSameJob_comesFirst() throws Exception {
    var mapper =
        JsonMapper.builder()
            .propertyNamingStrategy(tools.jackson.databind.PropertyNamingStrategies.SNAKE_CASE)
            .addModule(
                new SimpleModule()
                    .addSerializer(
                        BigDecimal.class,
                        tools.jackson.databind.ser.std.ToStringSerializer.instance))
            .build();
    Side side = Side.ofCodecs("own mapper", type -> JsonCodec.of(type, mapper));

    assertThat(side.text(new Snake("a"))).isEqualTo("{'customer_name':'a'}");
    assertThat(side.text(new Price("1", BigDecimal.ONE))).isEqualTo("{'id':'1','amount':'1'}");
  }

  @Test
  void serializerInAModule_replacesTheAnnotation() {
    var module =
        new SimpleModule()
            .addSerializer(Sku.class, tools.jackson.databind.ser.std.ToStringSerializer.instance);
    Message message =
        JsonCodec.of(Sku.class, JsonMapper.builder().addModule(module).build()).encode(new Sku(1));

    assertThat(message.payload()).asString(UTF_8).isEqualTo("\"Sku[number=1]\"");
  }
}
