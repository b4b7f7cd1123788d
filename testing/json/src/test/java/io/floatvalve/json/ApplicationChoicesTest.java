package io.floatvalve.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.module.SimpleModule;
import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.spring.JsonCodecs;
import java.io.IOException;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.TimeZone;
import kotlin.Pair;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.cfg.ConstructorDetector;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.json.JsonMapper;

/** What the application has told Jackson comes first, with both versions. */
final class ApplicationChoicesTest {
  private static final ZonedDateTime PARIS =
      ZonedDateTime.parse("2026-03-01T10:00+01:00[Europe/Paris]");

  public static final class Order {
    public String id;
    public String currency = "EUR";

    public Order() {}

    public Order(String id, String currency) {
      this.id = id;
      this.currency = currency;
    }
  }

  public static final class Annotated {
    public String id = "none";

    public Annotated() {}

    @JsonCreator
    public Annotated(String id, String prefix) {
      this.id = prefix + id;
    }
  }

  public static final class Converted {
    public String id;

    public Converted() {}

    public Converted(Order order, Clock clock) {
      id = order.id + clock.millis();
    }
  }

  public static final class Fluent {
    private String id;
    private String name;

    public Fluent() {}

    public Fluent(String id, String name) {
      this.id = id;
      this.name = name;
    }

    @Override
    public String toString() {
      return id + name;
    }
  }

  static final class Hidden {
    public final String id;
    public final String name;

    @SuppressWarnings("UnusedMethod") // Jackson calls it
    private Hidden(String id, String name) {
      this.id = id;
      this.name = name;
    }
  }

  @JsonIgnoreProperties("currency")
  interface WithoutCurrency {}

  record Agenda(Map<ZonedDateTime, String> topics) {}

  record Meeting(ZonedDateTime at) {}

  record Logged(@JsonFormat(shape = JsonFormat.Shape.STRING) ZonedDateTime at) {}

  record Planned(
      @JsonFormat(with = JsonFormat.Feature.WRITE_DATES_WITH_ZONE_ID) ZonedDateTime at) {}

  record HoldsKotlin(List<Pair<String, Integer>> pairs) {}

  private static Side using(Object mapper) {
    return Side.ofCodecs("own mapper", JsonCodecs.using(mapper)::of);
  }

  @Test
  void constructorDetector_stays() throws Exception {
    Side side =
        using(
            JsonMapper.builder()
                .constructorDetector(ConstructorDetector.USE_PROPERTIES_BASED)
                .build());

    assertThat(side.value("{'id':'1'}", Order.class).currency).isNull();
    assertThat(Ours.BOOT_4.side.value("{'id':'1'}", Order.class).currency).isEqualTo("EUR");
  }

  @Test
  void visibilityOfConstructors_stays() throws Exception {
    Side side =
        using(
            JsonMapper.builder()
                .changeDefaultVisibility(each -> each.withCreatorVisibility(Visibility.NON_PRIVATE))
                .build());

    assertThatThrownBy(() -> side.value("{'id':'1'}", Hidden.class))
        .hasMessageContaining("cannot create");
    assertThat(Ours.BOOT_4.side.value("{'id':'1'}", Hidden.class).id).isEqualTo("1");
  }

  @ParameterizedTest
  @EnumSource
  void otherConstructor_isCalledIfItIsACreator_butNotIfItConverts(Ours way) throws Exception {
    assertThat(way.side.value("{'id':'1','prefix':'a'}", Annotated.class).id).isEqualTo("a1");
    assertThat(way.side.value("{'id':'1'}", Converted.class).id).isEqualTo("1");
  }

  @Test
  void otherConstructor_isCalledForFieldsWithoutAccessors() throws Exception {
    assertThat(Ours.JSON_CODEC.side.value("{'id':'1','name':'a'}", Fluent.class)).hasToString("1a");
  }

  @ParameterizedTest
  @EnumSource
  void region_needsAChoice_unlessItIsAnOffset(Ours way) throws Exception {
    assertThatThrownBy(() -> way.side.text(new Meeting(PARIS)))
        .hasMessageContainingAll("Meeting.at: the time would lose its region", "@JsonFormat");
    assertThat(way.side.text(new Meeting(PARIS.withZoneSameInstant(ZoneId.of("Etc/UTC")))))
        .isEqualTo("{'at':'2026-03-01T09:00:00Z'}");
    assertThat(way.side.text(new Logged(PARIS))).isEqualTo("{'at':'2026-03-01T10:00:00+01:00'}");
    assertThat(way.side.value(way.side.text(new Planned(PARIS)), Planned.class))
        .isEqualTo(new Planned(PARIS));
  }

  @ParameterizedTest
  @EnumSource
  void regionInTheKeyOfAMap_needsAChoiceToo(Ours way) throws Exception {
    Agenda withOffset = new Agenda(Map.of(PARIS.withFixedOffsetZone(), "a"));

    assertThatThrownBy(() -> way.side.text(new Agenda(Map.of(PARIS, "a"))))
        .hasMessageContainingAll("Agenda.topics", "would lose its region", "OffsetDateTime")
        .hasMessageNotContaining("2026");
    assertThat(way.side.value(way.side.text(withOffset), Agenda.class)).isEqualTo(withOffset);
  }

  @Test
  void timeZoneOrZoneIdsOfTheMapper_areAChoice() throws Exception {
    TimeZone utc = TimeZone.getTimeZone("UTC");
    for (Object mapper :
        List.of(
            JsonMapper.builder().defaultTimeZone(utc).build(),
            Peers.JACKSON_2.copy().setTimeZone(utc))) {
      assertThat(using(mapper).text(new Meeting(PARIS))).contains("09:00:00Z");
    }
    var ids = JsonMapper.builder().enable(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID).build();
    assertThat(using(ids).text(new Meeting(PARIS))).contains("[Europe/Paris]");
    assertThat(using(ids).text(new Agenda(Map.of(PARIS, "a")))).contains("[Europe/Paris]");
  }

  @Test
  void laterSettingOfJackson2_appliesToLaterCodecs() throws Exception {
    ObjectMapper mapper = new ObjectMapper();
    Side side = using(mapper);
    assertThat(side.text(new Converted())).isEqualTo("{'id':null}");

    mapper.addMixIn(Order.class, WithoutCurrency.class);

    assertThat(side.text(new Order("1", "EUR"))).isEqualTo("{'id':'1'}");
  }

  @Test
  void laterMixInOfJackson2_alsoHidesAFieldInAnEarlierCodec() throws Exception {
    ObjectMapper mapper = new ObjectMapper();
    Codec<Order> codec = JsonCodecs.using(mapper).of(Order.class);

    mapper.addMixIn(Order.class, WithoutCurrency.class);

    assertThat(codec.encode(new Order("1", "EUR")).payload()).asString().doesNotContain("EUR");
  }

  @Test
  void laterSerializerOfJackson2ForNull_appliesToAnEarlierCodec() throws Exception {
    ObjectMapper mapper = new ObjectMapper();
    Codec<Order> codec = JsonCodecs.using(mapper).of(Order.class);

    mapper
        .getSerializerProvider()
        .setNullValueSerializer(
            new JsonSerializer<>() {
              @Override
              public void serialize(Object none, JsonGenerator json, SerializerProvider unused)
                  throws IOException {
                json.writeString("none");
              }
            });

    assertThat(codec.encode(new Order("1", null)).payload()).asString().contains("none");
  }

  @Test
  void serializerOfJackson2_findsTheApplicationsMapperInTheGenerator() throws Exception {
    var asText =
        new JsonSerializer<Agenda>() {
          @Override
          public void serialize(Agenda agenda, JsonGenerator json, SerializerProvider unused)
              throws IOException {
            ObjectMapper copy = ((ObjectMapper) json.getCodec()).copy();
            json.writeString(copy.writeValueAsString(new Order("1", "EUR")));
          }
        };
    ObjectMapper mapper =
        new ObjectMapper()
            .addMixIn(Order.class, WithoutCurrency.class)
            .registerModule(new SimpleModule().addSerializer(Agenda.class, asText));

    assertThat(using(mapper).text(new Agenda(Map.of()))).contains("id").doesNotContain("EUR");
  }

  @Test
  void laterFeatureOfJackson2_appliesToTheNextCodecOfTheSameType() throws Exception {
    ObjectMapper mapper = new ObjectMapper();
    Side side = using(mapper);
    Date epoch = Date.from(Instant.EPOCH);
    assertThat(side.text(epoch)).isEqualTo("0");

    mapper.disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS);

    assertThat(side.text(epoch)).startsWith("'1970-01-01");
  }

  @Test
  @SuppressWarnings("serial") // the modifier is never serialised
  void codecsOfJackson2_inspectAClassThatTheyShareOnce() {
    List<Class<?>> inspected = new ArrayList<>();
    var counting =
        new BeanDeserializerModifier() {
          @Override
          public JsonDeserializer<?> modifyDeserializer(
              DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> standard) {
            inspected.add(bean.getBeanClass());
            return standard;
          }
        };
    JsonCodecs json =
        JsonCodecs.using(
            new ObjectMapper()
                .registerModule(new SimpleModule().setDeserializerModifier(counting)));

    json.of(Order.class);
    json.of(Order[].class);

    assertThat(inspected).containsOnlyOnce(Order.class);
  }

  @Test
  void neverAsATimestamp_comesBack() throws Exception {
    Instant never = Instant.ofEpochMilli(Long.MAX_VALUE).truncatedTo(ChronoUnit.DAYS);
    for (Object mapper :
        List.of(
            JsonMapper.builder().enable(DateTimeFeature.WRITE_DATES_AS_TIMESTAMPS).build(),
            Peers.JACKSON_2.copy().enable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS))) {
      Side side = using(mapper);
      assertThat(side.value(side.text(never), Instant.class)).isEqualTo(never);
    }
  }

  @Test
  void kotlinClassWithoutTheModule_givesNoCodec() {
    assertThatThrownBy(() -> JsonCodecs.using(new JsonMapper()).of(HoldsKotlin.class))
        .isInstanceOf(MessagingException.class)
        .hasMessageContainingAll("kotlin.Pair", "tools.jackson.module:jackson-module-kotlin");
    assertThatThrownBy(() -> JsonCodecs.using(new ObjectMapper()).of(HoldsKotlin.class))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining("com.fasterxml.jackson.module:jackson-module-kotlin");
  }

  @Test
  @SuppressWarnings("serial") // the modifier is never serialised
  void ownModifierOfJackson2_stillGetsJacksonsDeserializer() throws Exception {
    List<Class<?>> seen = new ArrayList<>();
    var modifier =
        new BeanDeserializerModifier() {
          @Override
          public JsonDeserializer<?> modifyDeserializer(
              DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> found) {
            seen.add(found.getClass());
            return found;
          }
        };
    var module = new SimpleModule().setDeserializerModifier(modifier);

    assertThat(using(new ObjectMapper().registerModule(module)).value("{'ID':'1'}", Order.class).id)
        .isEqualTo("1");
    assertThat(seen).contains(BeanDeserializer.class);
  }
}
