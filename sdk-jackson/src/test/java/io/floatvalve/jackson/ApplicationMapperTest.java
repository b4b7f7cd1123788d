package io.floatvalve.jackson;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.floatvalve.Message;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.TimeZone;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.bean.BeanDeserializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/** What the application has told Jackson comes before the rules of the codec. */
final class ApplicationMapperTest {
  record Customer(String customerName) {}

  record Count(int v) {}

  record At(Instant at) {}

  record Offset(OffsetDateTime at) {}

  record Doc(String id, String name) {}

  record Stock(String sku, int quantity) {}

  @JsonIgnoreProperties("_id")
  record Row(String id, String name) {}

  @JsonInclude(JsonInclude.Include.NON_DEFAULT)
  record Sparse(String id, int count) {}

  @JsonIgnoreProperties("named")
  record Local(
      String id,
      @JsonIgnore int cached,
      int named,
      @JsonProperty(access = JsonProperty.Access.READ_ONLY) int derived,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) int sparse) {}

  @Test
  void mapper_isNotChanged() {
    JsonMapper mapper = new JsonMapper();

    assertThatThrownBy(() -> read(Count.class, mapper, "{'v':2.9}"))
        .hasMessageContaining("fraction");
    assertThat(mapper.readValue("{\"v\":2.9}", Count.class)).isEqualTo(new Count(2));
  }

  @Test
  void namingStrategy_decidesTheExactName() {
    var mapper =
        JsonMapper.builder().propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE).build();

    assertThat(read(Customer.class, mapper, "{'customer_name':'a','customerName':'b'}"))
        .isEqualTo(new Customer("a"));
    assertThat(read(Customer.class, mapper, "{'customerName':'b'}")).isEqualTo(new Customer("b"));
    assertThat(JsonCodec.of(Customer.class, mapper).encode(new Customer("a")).payload())
        .asString(UTF_8)
        .contains("customer_name");
  }

  @Test
  void ownDeserializers_getTheJsonAsItIs() {
    var module =
        new SimpleModule()
            .addDeserializer(int.class, reading(json -> (int) Math.round(json.getDoubleValue())))
            .addDeserializer(
                Instant.class, reading(json -> Instant.ofEpochSecond(json.getLongValue())))
            .addDeserializer(
                Doc.class, reading(json -> new Doc(json.readValueAsTree().toString(), "")));
    var mapper = JsonMapper.builder().addModule(module).build();

    assertThat(read(Count.class, mapper, "{'v':2.9}").v()).isEqualTo(3);
    assertThat(read(At.class, mapper, "{'at':1772359200000}").at().getEpochSecond())
        .isEqualTo(1_772_359_200_000L);
    assertThat(read(Doc.class, mapper, "{'ID':1}").id()).isEqualTo("{\"ID\":1}");
  }

  @Test
  @SuppressWarnings("serial") // the modifier is never serialised
  void ownModifier_stillGetsJacksonsDeserializer() {
    List<Class<?>> seen = new ArrayList<>();
    var modifier =
        new ValueDeserializerModifier() {
          @Override
          public ValueDeserializer<?> modifyDeserializer(
              DeserializationConfig config,
              BeanDescription.Supplier bean,
              ValueDeserializer<?> found) {
            seen.add(found.getClass());
            return found;
          }
        };
    var mapper =
        JsonMapper.builder().addModule(new SimpleModule().setDeserializerModifier(modifier));

    assertThat(read(Doc.class, mapper.build(), "{'ID':'1'}").id()).isEqualTo("1");
    assertThat(seen).contains(BeanDeserializer.class);
  }

  @Test
  void ignoredName_isNoOtherSpelling() {
    assertThat(read(Row.class, new JsonMapper(), "{'_id':'1','name':'n'}"))
        .isEqualTo(new Row(null, "n"));
  }

  @Test
  void primitiveThatTheClassLeavesOut_mayBeMissing() {
    assertThat(read(Sparse.class, new JsonMapper(), "{'id':'1'}")).isEqualTo(new Sparse("1", 0));
    assertThat(read(Local.class, new JsonMapper(), "{'id':'1'}"))
        .isEqualTo(new Local("1", 0, 0, 0, 0));
  }

  @Test
  void primitive_mayBeMissing_ifTheMapperSaysSo() {
    var lenient = JsonMapper.builder().disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES);
    var sparse =
        JsonMapper.builder()
            .changeDefaultPropertyInclusion(
                all -> all.withValueInclusion(JsonInclude.Include.NON_DEFAULT));

    assertThat(read(Stock.class, lenient.build(), "{'sku':'a'}")).isEqualTo(new Stock("a", 0));
    assertThat(read(Stock.class, sparse.build(), "{'sku':'a'}")).isEqualTo(new Stock("a", 0));
  }

  @Test
  void timeZoneOfTheMapper_replacesTheOffset() {
    var mapper = JsonMapper.builder().defaultTimeZone(TimeZone.getTimeZone("Asia/Tokyo")).build();

    assertThat(read(Offset.class, mapper, "{'at':'2026-03-01T00:30+01:00'}").at())
        .hasToString("2026-03-01T08:30+09:00");
  }

  private static <T> ValueDeserializer<T> reading(Function<JsonParser, T> read) {
    return new ValueDeserializer<>() {
      @Override
      public T deserialize(JsonParser parser, DeserializationContext context) {
        return read.apply(parser);
      }
    };
  }

  private static <T> T read(Class<T> type, JsonMapper mapper, String json) {
    return JsonCodec.of(type, mapper).decode(Message.of(json.replace('\'', '"').getBytes(UTF_8)));
  }
}
