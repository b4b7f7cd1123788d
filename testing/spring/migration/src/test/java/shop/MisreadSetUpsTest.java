package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.Publisher;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.testkit.NeedsRabbit;
import jakarta.validation.Valid;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.annotation.RabbitListenerConfigurer;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.support.converter.DefaultClassMapper;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.beans.BeanWrapperImpl;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.validation.Errors;
import org.springframework.validation.Validator;

/**
 * A set-up that Floatvalve would read or write differently from spring-rabbit does not start. The
 * same beans start if the payload does not show the difference.
 */
@NeedsRabbit
final class MisreadSetUpsTest extends SwitchFixture {
  private static final String QUEUE = "${queue}";
  private static final List<Object> GOT = new CopyOnWriteArrayList<>();
  private static final Shipment SHIPMENT = new Shipment(List.of(new Parcel("A-17")));

  record Parcel(String trackingId) {}

  /** Only the class within it has a name of two words. */
  record Shipment(List<Parcel> parcels) {}

  record Label(String text, @JsonProperty("tracking") String trackingId) {}

  record Receipt(@JsonAlias("tracking.id") String trackingId) {}

  sealed interface Event {}

  record Lost(String reason) implements Event {}

  static class Letter {
    public String to = "Ada";

    @Override
    public String toString() {
      return getClass().getSimpleName() + " to " + to;
    }
  }

  static final class InsuredLetter extends Letter {
    public int euros = 500;
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
  @JsonSubTypes(@JsonSubTypes.Type(Express.class))
  interface Tariff {}

  record Express(int hours) implements Tariff {}

  abstract static class Ours<T> {
    @FloatvalveListener(QUEUE)
    void on(T value) {
      GOT.add(value);
    }
  }

  static class SpringsShipments {
    @RabbitListener(queues = QUEUE)
    void on(Shipment value) {
      GOT.add(value);
    }
  }

  static class SpringsEvents {
    @RabbitListener(queues = QUEUE)
    void on(Event value) {
      GOT.add(value);
    }
  }

  static class SpringsObjects {
    @RabbitListener(queues = QUEUE)
    void on(Object value) {
      GOT.add(value instanceof Message ? "a Message" : value);
    }
  }

  static class SpringsStrings {
    @RabbitListener(queues = QUEUE)
    void on(List<String> value) {
      GOT.add(value);
    }
  }

  static class Shipments extends Ours<Shipment> {}

  static class Labels extends Ours<Label> {}

  static class Receipts extends Ours<Receipt> {}

  static class Events extends Ours<Event> {}

  static class Letters extends Ours<Letter> {}

  static class Tariffs extends Ours<Tariff> {}

  static class LostParcels extends Ours<Lost> {}

  static class AnyObjects extends Ours<Object> {}

  static class Maps {
    @FloatvalveListener(QUEUE)
    void on(Delivery<Object> value) {
      GOT.add(value.value());
    }
  }

  static class Strings {
    @FloatvalveListener(QUEUE)
    void on(List<String> value) {
      GOT.add(value);
    }
  }

  static class Arrays {
    @FloatvalveListener(QUEUE)
    void on(Delivery<List<String>> value) {
      GOT.add(value.value());
    }
  }

  @BeforeEach
  void forgetCalls() {
    GOT.clear();
  }

  private ApplicationContextRunner application(MessageConverter converter) {
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                Applications.autoConfigurations(Applications.RABBIT + "|Jackson|Validation")))
        .withPropertyValues(
            "spring.rabbitmq.port=" + broker.port(),
            "queue=" + queue,
            ListenerService.SIMPLE + "default-requeue-rejected=false")
        .withBean("converter", MessageConverter.class, () -> converter);
  }

  private static MessageConverter mapping(String id) {
    return mapping(Map.of(id, Lost.class));
  }

  private static MessageConverter mapping(Map<String, Class<?>> byId) {
    var types = new DefaultClassMapper();
    types.setTrustedPackages("shop");
    types.setIdClassMapping(new HashMap<>(byId));
    types.afterPropertiesSet();
    MessageConverter converter = JsonConverter.withOwnMapper();
    new BeanWrapperImpl(converter).setPropertyValue("classMapper", types);
    return converter;
  }

  private static JsonCodecs codecsOf(MessageConverter converter) {
    return JsonCodecs.using(new DirectFieldAccessor(converter).getPropertyValue("objectMapper"));
  }

  private void assertReceives(ApplicationContextRunner application, Object sent, Object received) {
    application.run(
        context -> {
          assertThat(context).hasNotFailed();
          context.getBean(RabbitTemplate.class).convertAndSend(queue, sent);
          eventually().untilAsserted(() -> assertThat(GOT).containsExactly(received));
        });
  }

  private static void assertFails(ApplicationContextRunner application, String... texts) {
    application.run(
        context ->
            assertThat(NestedExceptionUtils.getMostSpecificCause(context.getStartupFailure()))
                .hasMessageContainingAll(texts));
  }

  record Row(
      MessageConverter converter,
      Class<?> ours,
      String remedy,
      Class<?> springs,
      Object sent,
      Object received) {}

  static Stream<Row> differences() {
    Lost lost = new Lost("rain");
    return Stream.of(
        new Row(
            JsonConverter.withDottedNames(),
            Shipments.class,
            "'tracking.id' instead of 'trackingId' in Parcel, so they would be null. Add the bean `JsonCodecs.using(mapper)`",
            SpringsShipments.class,
            SHIPMENT,
            SHIPMENT),
        new Row(
            mapping("parcel.lost"),
            Events.class,
            "'parcel.lost' to Lost, add a bean Codec<Event>",
            SpringsEvents.class,
            lost,
            lost),
        new Row(
            JsonConverter.thatTrusts("shop"),
            AnyObjects.class,
            "Delivery<Object>",
            SpringsObjects.class,
            lost,
            "a Message"),
        new Row(
            JsonConverter.withOwnMapper(),
            Strings.class,
            "Delivery<List<String>>",
            SpringsStrings.class,
            List.of("a"),
            List.of("a")));
  }

  @ParameterizedTest
  @MethodSource("differences")
  void whatOnlySpringWouldRead_failsTheStart(Row row) {
    assertFails(application(row.converter).withBean(row.ours), row.remedy);

    assertReceives(application(row.converter).withBean(row.springs), row.sent, row.received);
  }

  record Harmless(MessageConverter converter, Class<?> listener, Object sent, Object received) {
    Harmless(MessageConverter converter, Class<?> listener, Object value) {
      this(converter, listener, value, value);
    }
  }

  static Stream<Harmless> noDifferences() {
    Lost lost = new Lost("rain");
    return Stream.of(
        new Harmless(JsonConverter.withDottedNames(), Labels.class, new Label("a", "A-17")),
        new Harmless(JsonConverter.withDottedNames(), Receipts.class, new Receipt("A-17")),
        new Harmless(mapping("Lost"), Events.class, lost),
        new Harmless(mapping(Map.of()), Events.class, lost),
        new Harmless(mapping(Map.of()), Tariffs.class, new Express(12)),
        new Harmless(mapping(Map.of()), Maps.class, lost, Map.of("reason", "rain")),
        new Harmless(mapping("parcel.lost"), LostParcels.class, lost),
        new Harmless(JsonConverter.withOwnMapper(), Maps.class, lost, Map.of("reason", "rain")),
        new Harmless(JsonConverter.withOwnMapper(), Arrays.class, List.of("a")));
  }

  @ParameterizedTest
  @MethodSource("noDifferences")
  void whatBothRead_starts(Harmless row) {
    assertReceives(application(row.converter).withBean(row.listener), row.sent, row.received);
  }

  private static MessageConverter preferringTypeIds() {
    MessageConverter converter = JsonConverter.thatTrusts("shop");
    new BeanWrapperImpl(converter).setPropertyValue("typePrecedence", "TYPE_ID");
    return converter;
  }

  static Stream<MessageConverter> convertersThatChooseClasses() {
    return Stream.of(mapping(Map.of()), preferringTypeIds());
  }

  @ParameterizedTest
  @MethodSource("convertersThatChooseClasses")
  void messageThatSpringWouldReadAsASubclass_cannotBeDecoded_butTheOthersCan(
      MessageConverter converter) throws IOException {
    String dead = client.declare(queue + ".dead", Map.of());
    application(converter)
        .withPropertyValues(property("dead-letter=" + dead))
        .withBean(Letters.class)
        .run(
            context -> {
              context.getBean(RabbitTemplate.class).convertAndSend(queue, new InsuredLetter());
              context.getBean(RabbitTemplate.class).convertAndSend(queue, new Letter());
              sendLetter(Map.of());
              sendLetter(Map.of("__TypeId__", "other.service.Letter"));
              sendLetter(Map.of("__TypeId__", Parcel.class.getName()));

              eventually().until(() -> GOT.size() + client.count(dead) == 5);
              assertThat(GOT).map(Object::toString).hasSize(4).containsOnly("Letter to Ada");
              GetResponse letter = client.channel.basicGet(dead, true);
              assertThat(letter.getBody()).asString(UTF_8).contains("500");
              assertThat(letter.getProps().getHeaders().toString())
                  .contains("InsuredLetter", "Codec<Letter>");
            });
  }

  private void sendLetter(Map<String, Object> headers) throws Exception {
    var json = PlainClient.text().contentType("application/json").headers(headers);
    client.send("", queue, json, List.of("{\"to\":\"Ada\"}"));
  }

  enum LetterReader {
    CONVERTER_THAT_TAKES_THE_PARAMETER,
    CONVERTER_THAT_IS_NOT_PRIMARY,
    CODEC_BEAN
  }

  static class LetterCodec {
    @Bean
    Codec<Letter> letters(JsonCodecs json) {
      return json.of(Letter.class);
    }
  }

  @ParameterizedTest
  @EnumSource
  void subclass_isReadAsTheParameter_ifTheApplicationHasChosenThat(LetterReader reader) {
    var application =
        switch (reader) {
          case CONVERTER_THAT_TAKES_THE_PARAMETER -> application(JsonConverter.thatTrusts("shop"));
          case CONVERTER_THAT_IS_NOT_PRIMARY -> besidePrimaryConverter(mapping(Map.of()));
          case CODEC_BEAN ->
              application(mapping(Map.of())).withUserConfiguration(LetterCodec.class);
        };

    application
        .withBean(Letters.class)
        .run(
            context -> {
              context.getBean(RabbitTemplate.class).convertAndSend(queue, new InsuredLetter());
              eventually().untilAsserted(() -> assertThat(GOT).hasToString("[Letter to Ada]"));
            });
  }

  @Test
  void mapperOfTheConverter_readsItsNames() {
    MessageConverter converter = JsonConverter.withDottedNames();

    assertReceives(
        application(converter)
            .withBean(Shipments.class)
            .withBean(JsonCodecs.class, () -> codecsOf(converter)),
        SHIPMENT,
        SHIPMENT);
  }

  private ApplicationContextRunner besidePrimaryConverter(MessageConverter converter) {
    return application(converter)
        .withBean(
            "primary",
            MessageConverter.class,
            JsonConverter::withOwnMapper,
            bean -> bean.setPrimary(true));
  }

  @Test
  void converterThatSpringBootDoesNotUse_failsNothing() {
    besidePrimaryConverter(JsonConverter.withDottedNames())
        .withBean(Shipments.class)
        .run(
            context -> {
              assertThat(context).hasNotFailed();
              publishLater(context, context.getBean(JsonCodecs.class).of(Shipment.class), SHIPMENT);
              eventually().untilAsserted(() -> assertThat(GOT).containsExactly(SHIPMENT));
            });
  }

  private <T> void publishLater(ApplicationContext context, Codec<T> codec, T value) {
    try (var publisher = context.getBean(Messaging.class).publisher(queue, codec).open()) {
      publisher.publish(value);
    }
  }

  @Test
  void publisherWithOtherNamesThanTheTemplate_cannotBeOpenedAfterTheStart_butTheOthersCan() {
    MessageConverter converter = JsonConverter.withSnakeCase();
    application(converter)
        .run(
            context -> {
              JsonCodecs json = context.getBean(JsonCodecs.class);
              for (int i = 0; i < 2; i++) {
                assertThatThrownBy(() -> publishLater(context, json.of(Shipment.class), SHIPMENT))
                    .isInstanceOf(MessagingException.class)
                    .hasMessageContainingAll(
                        "'tracking_id' instead of 'trackingId'", "JsonCodecs.using(mapper)");
              }

              publishLater(context, json.of(Lost.class), new Lost("rain"));
              publishLater(context, codecsOf(converter).of(Parcel.class), new Parcel("B-2"));
              assertThat(client.take(queue, 2))
                  .containsExactly("{\"reason\":\"rain\"}", "{\"tracking_id\":\"B-2\"}");
            });
  }

  static class Publishing {
    @Bean
    Publisher<Shipment> shipments(
        Messaging messaging, JsonCodecs json, @Value(QUEUE) String queue) {
      return messaging.publisher(queue, json.of(Shipment.class).withTypeId()).open();
    }
  }

  @Test
  void publisherWithOtherNamesThanTheTemplate_failsTheStart_untilItHasTheSameMapper() {
    MessageConverter converter = JsonConverter.withSnakeCase();
    var application = application(converter).withUserConfiguration(Publishing.class);

    assertFails(application, "'tracking_id' instead of 'trackingId'", "JsonCodecs.using(mapper)");

    application.withBean(JsonCodecs.class, () -> codecsOf(converter)).run(this::assertSameJson);
  }

  @SuppressWarnings("unchecked") // the type of the bean above
  private void assertSameJson(ApplicationContext context) throws IOException {
    context.getBean(RabbitTemplate.class).convertAndSend(queue, SHIPMENT);
    context.getBean(Publisher.class).publish(SHIPMENT);

    assertThat(client.take(queue, 2)).containsOnly("{\"parcels\":[{\"tracking_id\":\"A-17\"}]}");
  }

  static final class Embargo implements Validator {
    @Override
    public boolean supports(Class<?> type) {
      return type == Shipment.class;
    }

    @Override
    public void validate(Object value, Errors errors) {
      errors.reject("embargo");
    }
  }

  static class SpringsValidated {
    @RabbitListener(queues = QUEUE)
    void on(@Valid Shipment value) {
      GOT.add(value);
    }
  }

  static class ValidatedShipments {
    @FloatvalveListener(QUEUE)
    void on(@Valid Shipment value) {
      GOT.add(value);
    }
  }

  static class ValidatedLabels {
    @FloatvalveListener(QUEUE)
    void on(@Valid Label value) {
      GOT.add(value);
    }
  }

  @Test
  void validatorOfSpringRabbit_failsTheStartOfTheListenersThatItWouldCheck() {
    var application =
        application(JsonConverter.withOwnMapper())
            .withBean(
                RabbitListenerConfigurer.class,
                () -> registrar -> registrar.setValidator(new Embargo()));
    application
        .withBean(SpringsValidated.class)
        .run(
            context -> {
              context.getBean(RabbitTemplate.class).convertAndSend(queue, SHIPMENT);
              client.take(queue + ".rejected", 1);
            });

    assertFails(application.withBean(ValidatedShipments.class), "$Embargo", "validateObject");

    Label label = new Label("a", "A-17");
    assertReceives(application.withBean(ValidatedLabels.class), label, label);
  }
}
