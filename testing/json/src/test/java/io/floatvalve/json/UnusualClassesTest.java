package io.floatvalve.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.MathContext;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Classes and values that resemble those for which a rule was made, but need no repair. */
final class UnusualClassesTest {
  public static final class Invoice {
    public String id;
    public long cents;

    Invoice() {}

    public Invoice(String id, BigDecimal amount) {
      this.id = id;
      cents = amount.movePointRight(2).longValueExact();
    }
  }

  public static final class Job {
    private Duration timeout;
    public String id;

    Job() {}

    public Job(String id, long timeout) {
      this.id = id;
      this.timeout = Duration.ofMillis(timeout);
    }

    public long getTimeout() {
      return timeout.toMillis();
    }
  }

  static class Entity {
    String id;
  }

  public static final class Stock extends Entity {
    public int count;

    Stock() {}

    public Stock(String id, int count) {
      this.id = id;
      this.count = count;
    }
  }

  public static final class Country {
    public String name = "Peru";

    public String isoCode() {
      return "PE";
    }
  }

  @JsonIgnoreProperties("admin")
  public static final class User {
    public String id;
    private boolean isAdmin;

    public boolean isAdmin() {
      return isAdmin;
    }
  }

  public static final class Member {
    public String id;
    private boolean isAdmin;

    public boolean isAdmin() {
      return isAdmin;
    }
  }

  record Team(Member owner, @JsonIgnoreProperties({"admin", "_id"}) List<Member> guests) {}

  record Reading(Number value) {}

  record Aliased(@JsonAlias("customerNo") String customerId) {}

  public static final class Repository {
    public String id;

    @JsonProperty("html_url")
    public String url;

    Repository() {}

    public Repository(String id, String url) {
      this.id = id;
      this.url = url;
    }
  }

  public static final class Envelope {
    public String id;
    public List<?> parts;

    Envelope() {}

    public Envelope(String id, List<Part> parts) {
      this.id = id;
      this.parts = parts;
    }
  }

  record Part(String name) {}

  record Card(boolean saved) {}

  record Payment(@JsonDeserialize(using = ThroughTheMapper.class) Card card) {}

  static final class ThroughTheMapper extends JsonDeserializer<Card> {
    @Override
    public Card deserialize(JsonParser json, DeserializationContext unused) throws IOException {
      return json.getCodec().treeToValue(json.readValueAsTree(), Card.class);
    }
  }

  record Whole(@JsonDeserialize(using = ThroughATree.class) Part part) {}

  static final class ThroughATree extends JsonDeserializer<Part> {
    @Override
    public Part deserialize(JsonParser json, DeserializationContext unused) throws IOException {
      JsonNode tree = json.readValueAsTree();
      return ((ObjectMapper) json.getCodec()).convertValue(tree, Part.class);
    }
  }

  @Test
  void valueThatOnlyASkippedConstructorTakes_isAnError() throws Exception {
    Side side = Ours.JSON_CODEC.side;

    assertThat(side.value("{'id':'a','cents':1990}", Invoice.class).cents).isEqualTo(1990);
    assertThatThrownBy(() -> side.value("{'id':'a','amount':19.90}", Invoice.class))
        .hasMessageContainingAll("'amount', which only a constructor takes", "@JsonCreator");
    assertThat(side.value("{'html_url':'a','url':'b'}", Repository.class).url).isEqualTo("a");
  }

  @Test
  void constructorThatConvertsAField_orSetsAnInheritedOne_isCalled() throws Exception {
    Side side = Ours.JSON_CODEC.side;

    assertThat(side.value(side.text(new Job("a", 5000)), Job.class).getTimeout()).isEqualTo(5000);
    assertThat(side.value("{'id':'a','count':1}", Stock.class).id).isEqualTo("a");
    assertThat(side.value("{'parts':[{'name':'a'}]}", Envelope.class).parts)
        .isEqualTo(List.of(new Part("a")));
  }

  @ParameterizedTest
  @EnumSource
  void methodThatBeginsWithIs_isNoField(Ours way) throws Exception {
    assertThat(way.side.text(new Country())).isEqualTo("{'name':'Peru'}");
  }

  @ParameterizedTest
  @EnumSource
  void fieldThatIsIgnoredUnderTheNameOfItsGetter_staysUnset(Ours way) throws Exception {
    assertThat(way.side.value("{'id':'a','isAdmin':true,'admin':true}", User.class).isAdmin())
        .isFalse();
  }

  @ParameterizedTest
  @EnumSource
  void nameThatAFieldIgnoresInItsValue_isNoOtherSpelling(Ours way) throws Exception {
    String member = "{'_id':'a','admin':true}";

    Team team = way.side.value("{'owner':%s,'guests':[%s]}".formatted(member, member), Team.class);

    assertThat(team.owner().id).isEqualTo("a");
    assertThat(team.owner().isAdmin()).isTrue();
    assertThat(team.guests().get(0).id).isNull();
    assertThat(team.guests().get(0).isAdmin()).isFalse();
  }

  @ParameterizedTest
  @EnumSource
  void fieldOfTheTypeNumber_keepsItsDigits(Ours way) throws Exception {
    for (Number each : List.<Number>of(7, 1L << 40, 0.1, new BigDecimal("0.123456789012345678"))) {
      assertThat(way.side.value(way.side.text(new Reading(each)), Reading.class).value())
          .isEqualTo(each);
    }
  }

  @ParameterizedTest
  @EnumSource
  void alias_mayDifferOnlyInCase(Ours way) throws Exception {
    assertThat(way.side.value("{'CustomerNo':'7'}", Aliased.class)).isEqualTo(new Aliased("7"));
    assertThat(way.side.value("{'customer_id':'7','customer_no':'8'}", Aliased.class))
        .isEqualTo(new Aliased("7"));
  }

  @Test
  void jackson2_readsATypeIdInAnotherCase_andANestedTreeWithOnlyUnknownNames() throws Exception {
    Side side = Ours.BOOT_3.side;

    assertThat(side.value("{'Type':'closed','Reason':'a'}", Models.Kind.class))
        .isEqualTo(new Models.Closed("a"));
    assertThat(side.value("{'part':{'other':1}}", Whole.class))
        .isEqualTo(new Whole(new Part(null)));
  }

  @Test
  void deserializerThatCallsJackson2_getsTheApplicationsSettingForPrimitives() throws Exception {
    assertThat(Ours.BOOT_3.side.value("{'card':{}}", Payment.class).card().saved()).isFalse();
  }

  @ParameterizedTest
  @EnumSource
  void untypedNumber_isADoubleIfOneWasWritten_andOtherwiseKeepsItsDigits(Ours way)
      throws Exception {
    Random random = new Random(1);
    for (int i = 0; i < 2000; i++) {
      double value = random.nextGaussian() * Math.pow(10, random.nextInt(23) - 8);
      BigDecimal asInC = new BigDecimal(value, new MathContext(17));
      asInC = asInC.setScale(Math.max(1, asInC.scale())); // an integer would be read as a long
      BigDecimal next = asInC.add(asInC.ulp());

      List<?> read =
          way.side.value(
              "[%s,%s,%s]".formatted(value, asInC.toPlainString(), next.toPlainString()),
              List.class);

      assertThat(read.get(0)).isEqualTo(value);
      assertThat(read.get(1)).isEqualTo(value);
      if (read.get(2) instanceof Double other) {
        var digits = new MathContext(next.stripTrailingZeros().precision());
        assertThat(List.of(new BigDecimal(other, digits), BigDecimal.valueOf(other)))
            .anyMatch(each -> each.compareTo(next) == 0, "is " + next);
      } else {
        assertThat((BigDecimal) read.get(2)).isEqualByComparingTo(next);
      }
    }
  }
}
