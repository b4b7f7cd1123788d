package io.floatvalve.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.floatvalve.Codec;
import io.floatvalve.Message;
import java.net.URI;
import java.time.DayOfWeek;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.core.ParameterizedTypeReference;
import tools.jackson.databind.json.JsonMapper;

/** The rules that are the same for Jackson 2 and Jackson 3. */
final class JsonCodecsTest {
  sealed interface Event {}

  sealed interface Failure extends Event {}

  record Paid(String id) implements Event {}

  record Lost(String id) implements Event, Failure {}

  enum Signal implements Event {
    STOP {}
  }

  sealed interface Result<T> {}

  record Found<T>(T value) implements Result<T> {}

  static sealed class Letter {
    public String id = "1";
  }

  static final class Express extends Letter {}

  abstract static sealed class Parcel {
    public final String id;
    public final int grams;

    Parcel(@JsonProperty("id") String id, @JsonProperty("grams") int grams) {
      this.id = id;
      this.grams = grams;
    }
  }

  static final class Box extends Parcel {
    Box(@JsonProperty("id") String id, @JsonProperty("grams") int grams) {
      super(id, grams);
    }
  }

  sealed interface Shape {
    @JsonCreator
    static Shape of(@JsonProperty("side") int side) {
      return new Square(side);
    }
  }

  record Square(int side) implements Shape {}

  abstract static sealed class Code {
    public static Code valueOf(String text) {
      return new ShortCode();
    }
  }

  static final class ShortCode extends Code {}

  static sealed class Account {
    public String id = "1";

    @JsonCreator
    static Account of(@JsonProperty("id") String id) {
      return new Account();
    }
  }

  static final class Savings extends Account {}

  record Holder(@JsonIgnoreProperties(ignoreUnknown = true) Paid paid) {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.MINIMAL_CLASS)
  interface Typed {}

  static sealed class Note implements Typed {
    public String id = "1";
  }

  static final class Memo extends Note {}

  @JsonIgnoreProperties(ignoreUnknown = true)
  record Tolerant(String id) {}

  record Trade(@JsonProperty("t") String number, @JsonProperty("T") String time) {}

  record Trades(String symbol, Trade last) {}

  sealed interface Twins {
    record Paid(String id) implements Twins {}

    interface Later {
      record Paid(String id) implements Twins {}
    }
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
  @JsonSubTypes(@JsonSubTypes.Type(value = Card.class, name = "card"))
  sealed interface Payment {}

  record Card(String id) implements Payment {}

  record Stock(String sku, int quantity) {
    Stock {
      if (quantity < 0) {
        throw new IllegalStateException("a stock is never negative");
      }
    }
  }

  static final class Everything {
    public int count;
    public UUID id;
    public URI link;
    public Date date;
    public DayOfWeek day;
    public Stock stock;
    public Runnable task;
    public Payment payment;
    public Map<Integer, Integer> byNumber;
    public Map<String, Integer> byName;

    @JsonAnySetter
    void other(String name, int value) {
      count += value;
    }
  }

  private static final JsonCodecs JACKSON_3 = JsonCodecs.using(new JsonMapper());
  private static final JsonCodecs JACKSON_2 =
      JsonCodecs.using(
          new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES));

  private static JsonCodecs json(int jackson) {
    return jackson == 2 ? JACKSON_2 : JACKSON_3;
  }

  private static Message.Builder message(String json) {
    return Message.builder(json.replace('\'', '"').getBytes(UTF_8));
  }

  private static Message event(String type, String typeId) {
    Message.Builder message = message("{'id':'1'}").type(type);
    return (typeId == null ? message : message.header("__TypeId__", typeId)).build();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void subclassOfASealedType_isNamedByTheType(int jackson) throws Exception {
    Codec<Event> codec = json(jackson).of(Event.class);
    List<Event> events = List.of(new Paid("1"), new Lost("1"), Signal.STOP);

    assertThat(events)
        .map(each -> codec.encode(each).type())
        .containsExactly("Paid", "Lost", "Signal");
    assertThat(events).map(each -> codec.decode(codec.encode(each))).isEqualTo(events);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void subclass_keepsTheTypeArguments(int jackson) throws Exception {
    Codec<Result<Paid>> codec = json(jackson).of(new ParameterizedTypeReference<>() {});

    assertThat(codec.decode(codec.encode(new Found<>(new Paid("1")))))
        .isEqualTo(new Found<>(new Paid("1")));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void sealedClassThatIsNotAbstract_isOneOfTheTypes(int jackson) throws Exception {
    Codec<Letter> codec = json(jackson).of(Letter.class);

    assertThat(codec.decode(codec.encode(new Express()))).isExactlyInstanceOf(Express.class);
    assertThat(codec.decode(codec.encode(new Letter()))).isExactlyInstanceOf(Letter.class);

    Codec<Account> accounts = json(jackson).of(Account.class);
    assertThat(accounts.decode(accounts.encode(new Savings()))).isInstanceOf(Savings.class);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void abstractSealedClass_mayHaveAConstructorWithParameters(int jackson) throws Exception {
    Codec<Parcel> codec = json(jackson).of(Parcel.class);

    assertThat(codec.decode(codec.encode(new Box("1", 20))))
        .isInstanceOfSatisfying(Box.class, box -> assertThat(box.grams).isEqualTo(20));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void factoryOrInheritedTypeInfo_needsNoName(int jackson) throws Exception {
    Codec<Note> notes = json(jackson).of(Note.class);

    assertThat(json(jackson).of(Shape.class).decode(message("{'side':2}").build()))
        .isEqualTo(new Square(2));
    assertThat(json(jackson).of(Code.class).decode(message("'a'").build()))
        .isInstanceOf(ShortCode.class);
    assertThat(notes.decode(Message.of(notes.encode(new Memo()).payload())))
        .isExactlyInstanceOf(Memo.class);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void typeIdWithAnotherEnclosingClass_cannotBeDecoded(int jackson) throws Exception {
    Codec<Event> codec = json(jackson).of(Event.class);

    assertThat(codec.decode(event(null, "colleague.JsonCodecsTest$Paid"))).isEqualTo(new Paid("1"));
    assertThatThrownBy(() -> codec.decode(event(null, "shop.Payout$Paid")))
        .hasMessageContaining("__TypeId__ names none of them")
        .hasMessageNotContaining("Payout");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void typeIdOfSpring_mayHaveAnotherPackage(int jackson) throws Exception {
    Codec<Event> codec = json(jackson).of(Event.class);

    assertThat(codec.decode(event(null, "com.colleague.Lost"))).isEqualTo(new Lost("1"));
    assertThat(codec.decode(event("order.lost", Lost.class.getName()))).isEqualTo(new Lost("1"));
    assertThat(codec.decode(event("Lost", "lost-order"))).isEqualTo(new Lost("1"));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void missingUnknownOrContradictoryName_cannotBeDecoded(int jackson) {
    Codec<Event> codec = json(jackson).of(Event.class);

    assertThatThrownBy(() -> codec.decode(event(null, null)))
        .hasMessageContainingAll("its type is missing", "[Lost, Paid, Signal]");
    assertThatThrownBy(() -> codec.decode(event("refund.Paid", null)))
        .hasMessageContaining("its type names none of them")
        .hasMessageNotContaining("refund");
    assertThatThrownBy(() -> codec.decode(event("Paid", "shop.Lost")))
        .hasMessageContainingAll("its type names Paid", "__TypeId__ names Lost")
        .hasMessageNotContaining("shop.");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void twoSubclassesWithOneName_giveNoCodec(int jackson) {
    assertThatThrownBy(() -> json(jackson).of(Twins.class))
        .hasMessageContainingAll("Twins$Paid", "Later$Paid", "Rename");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void jsonTypeInfo_replacesTheType(int jackson) throws Exception {
    Codec<Payment> codec = json(jackson).of(Payment.class);
    Message message = codec.encode(new Card("1"));

    assertThat(message.type()).isNull();
    assertThat(codec.decode(message.toBuilder().type("Other").build())).isEqualTo(new Card("1"));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void nameInAnotherCase_isRead_butTheExactOneWins(int jackson) throws Exception {
    Codec<Paid> codec = json(jackson).of(Paid.class);

    assertThat(codec.decode(message("{'Id':'1'}").build())).isEqualTo(new Paid("1"));
    assertThat(codec.decode(message("{'Id':'2','id':'1','ID':'3'}").build()))
        .isEqualTo(new Paid("1"));
    assertThat(json(jackson).of(Tolerant.class).decode(message("{'x':0,'Id':'1'}").build()))
        .isEqualTo(new Tolerant("1"));
    assertThat(json(jackson).of(Holder.class).decode(message("{'paid':{'Id':'1'}}").build()))
        .isEqualTo(new Holder(new Paid("1")));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void fieldsThatDifferOnlyInCase_stayApart(int jackson) throws Exception {
    Codec<Trade> codec = json(jackson).of(Trade.class);

    assertThat(codec.decode(message("{'t':'1'}").build())).isEqualTo(new Trade("1", null));
    assertThat(codec.decode(message("{'T':'1'}").build())).isEqualTo(new Trade(null, "1"));
    assertThat(
            json(jackson)
                .of(Trades.class)
                .decode(message("{'Symbol':'s','last':{'t':'1'}}").build()))
        .isEqualTo(new Trades("s", new Trade("1", null)));
  }

  @Test
  void emptyPayloadOrTwoValues_isNamedByTheError() {
    Codec<Paid> codec = JACKSON_3.of(Paid.class);

    assertThatThrownBy(() -> codec.decode(message("").build())).hasMessageContaining("is empty");
    assertThatThrownBy(() -> codec.decode(message("{'id':'1'} {'id':'2'}").build()))
        .hasMessageContaining("more than one JSON value");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void fractionOrMissingNumber_cannotBeDecoded(int jackson) {
    Codec<Stock> codec = json(jackson).of(Stock.class);

    for (String json : List.of("{'quantity':19.99}", "{'sku':'a','qty':3}", "{'quantity':null}")) {
      assertThatThrownBy(() -> codec.decode(message(json).build()))
          .hasMessageStartingWith("Stock.quantity: ");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "secret",
        "{'count':secret}",
        "{'count':'secret'}",
        "{'count':77777777777}",
        "{'id':'secret'}",
        "{'link':'secret ^'}",
        "{'date':'secret'}",
        "{'day':'secret'}",
        "{'stock':'secret'}",
        "{'task':'secret'}",
        "{'payment':{'@type':'secret'}}",
        "{'byNumber':{'secret':1}}",
        "{'byName':{'secret':[]}}",
        "{'secret':[]}"
      })
  void error_hasNoPartOfThePayload(String json) {
    for (JsonCodecs codecs : List.of(JACKSON_2, JACKSON_3)) {
      Throwable thrown =
          catchThrowable(() -> codecs.of(Everything.class).decode(message(json).build()));

      assertThat(thrown)
          .hasMessageStartingWith("Everything")
          .hasMessageNotContainingAny("secret", "777")
          .hasNoCause();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void exceptionOfAConstructor_staysWhole(int jackson) {
    Codec<Everything> codec = json(jackson).of(Everything.class);

    assertThatThrownBy(() -> codec.decode(message("{'stock':{'quantity':-1}}").build()))
        .hasMessageContainingAll("Everything.stock: ", "a stock is never negative")
        .hasCauseExactlyInstanceOf(IllegalStateException.class);
  }

  @Test
  void mapperOfJackson2_mayBeASubclass_andIsNotChanged() throws Exception {
    ObjectMapper mapper =
        new ObjectMapper() {}.disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    assertThat(JsonCodecs.using(mapper).of(Paid.class).decode(message("{'ID':'1'}").build()).id())
        .isEqualTo("1");
    assertThat(mapper.readValue("{\"SKU\":\"a\",\"quantity\":2.9}", Stock.class))
        .isEqualTo(new Stock(null, 2));
  }
}
