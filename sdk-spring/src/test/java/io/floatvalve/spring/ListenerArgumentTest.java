package io.floatvalve.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.test.InMemoryMessaging;
import jakarta.validation.Valid;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.rabbit.annotation.RabbitHandler;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.validation.Errors;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;
import tools.jackson.databind.json.JsonMapper;

/** {@code testing/spring/migration} compares with spring-rabbit, and has a validator. */
@ExtendWith(OutputCaptureExtension.class)
final class ListenerArgumentTest {
  private static final AtomicBoolean LOADED = new AtomicBoolean();

  private final InMemoryMessaging messaging = InMemoryMessaging.create();
  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
          .withPropertyValues("floatvalve.defaults.consumer.concurrency=16")
          .withBean(Messaging.class, () -> messaging);

  sealed interface Event {}

  record Parcel(int weight) implements Event {}

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  record Point(int x, int y) {}

  static final class Stranger {
    static {
      LOADED.set(true);
    }
  }

  static final class Shop {
    final List<Object> calls = new CopyOnWriteArrayList<>();

    @FloatvalveListener("text")
    void text(@Nullable String text) {
      calls.add(text);
    }

    @FloatvalveListener(value = "events", deadLetter = "dead")
    void event(Event event) {
      calls.add(event);
    }

    @FloatvalveListener(value = "parcels", deadLetter = "dead", batchSize = "5", batchWait = "1h")
    void parcels(List<Parcel> parcels) {
      if (parcels.contains(new Parcel(0))) {
        throw new IllegalStateException("weightless");
      }
      calls.add(parcels.stream().map(Parcel::weight).toList());
    }

    @FloatvalveListener(value = "points", batchSize = "1")
    void points(List<Point> points) {
      calls.add(points);
    }

    @FloatvalveListener(value = "deliveries", deadLetter = "dead", batchSize = "1")
    void deliveries(List<Delivery<Parcel>> parcels) {
      calls.add(parcels);
    }
  }

  /** Returns the arguments of the calls. */
  private List<Object> send(
      int jackson, String queue, @Nullable String typeId, String... payloads) {
    List<Object> calls = new CopyOnWriteArrayList<>();
    application
        .withBean(Shop.class)
        .withBean(
            JsonCodecs.class,
            () -> JsonCodecs.using(jackson == 2 ? new ObjectMapper() : new JsonMapper()))
        .withPropertyValues(
            "floatvalve.consumers.parcels.max-attempts=1",
            "floatvalve.consumers.parcels.concurrency=1")
        .run(
            context -> {
              var publisher = messaging.publisher(queue, Codec.bytes()).open();
              for (String payload : payloads) {
                Message.Builder message =
                    Message.builder(payload.getBytes(UTF_8)).contentType("application/json");
                publisher.publish(
                    (typeId == null ? message : message.header("__TypeId__", typeId)).build());
              }
              messaging.awaitIdle();
              calls.addAll(context.getBean(Shop.class).calls);
            });
    return calls;
  }

  private List<String> reasons() {
    return messaging.messages("dead").stream()
        .map(each -> (String) each.headers().get("x-floatvalve-reason"))
        .toList();
  }

  @Test
  void jsonStringWithTypeId_losesItsQuotes(CapturedOutput log) {
    assertThat(send(3, "text", "java.lang.String", " \"\\u00e9\\/\\t\\\\\"\n"))
        .containsExactly("é/\t\\");
    assertThat(log).doesNotContain("@FloatvalveListener");
  }

  @Test
  void otherJsonWithTypeId_staysAsItIs() {
    String[] payloads = {
      "{\"a\":\"b\"}",
      "[\"a\"]",
      "\"a\nb\"",
      "\"",
      "\"a\" \"b\"",
      "\"a\\\"",
      "\"\\u12\"",
      "\"\\u12zz\"",
      "\"\\x\""
    };

    assertThat(send(3, "text", "java.lang.String", payloads))
        .containsExactlyInAnyOrder((Object[]) payloads);
  }

  @Test
  void jsonStringWithoutTypeId_keepsItsQuotesAndWarnsOnce(CapturedOutput log) {
    assertThat(send(3, "text", null, "\"a\"", "\"a\"")).containsExactly("\"a\"", "\"a\"");
    assertThat(log).containsOnlyOnce("keeps its quotes");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void typeId_choosesAPermittedSubclass(int jackson) {
    assertThat(send(jackson, "events", Parcel.class.getName(), "{\"weight\":3}"))
        .containsExactly(new Parcel(3));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void otherTypeId_isADeadLetterAndCreatesNothing(int jackson) {
    String stranger = getClass().getName() + "$Stranger";

    assertThat(send(jackson, "events", stranger, "{}")).isEmpty();
    assertThat(reasons())
        .singleElement()
        .asString()
        .contains("__TypeId__ names none of them", "permitted", "[Parcel]")
        .doesNotContain("Stranger");
    assertThat(LOADED).isFalse();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void jsonArrays_getOneCallEachAlsoIfAnotherFails(int jackson) {
    List<Object> calls =
        send(
            jackson,
            "parcels",
            null,
            "{\"weight\":1}",
            "{\"weight\":2}",
            "[{\"weight\":3},{\"weight\":4}]",
            "[{\"weight\":0}]",
            "[{\"weight\":5}]");

    assertThat(calls).containsExactly(List.of(1, 2), List.of(3, 4), List.of(5));
    assertThat(reasons()).singleElement().asString().contains("weightless");
  }

  @Test
  void elementThatIsWrittenAsAnArray_staysOneElement() {
    assertThat(send(3, "points", null, "[1,2]")).containsExactly(List.of(new Point(1, 2)));
  }

  @Test
  void jsonArrayForDeliveries_namesTheRightSignature() {
    assertThat(send(3, "deliveries", null, "[{\"weight\":3}]")).isEmpty();
    assertThat(reasons()).singleElement().asString().contains("Delivery<List<Parcel>>");
  }

  @Retention(RetentionPolicy.RUNTIME)
  @interface Tenant {}

  static final class Unknown {
    @FloatvalveListener("q")
    void on(@Tenant String text) {}
  }

  static final class NoValidator {
    @FloatvalveListener("q")
    void on(Delivery<@Valid String> text) {}
  }

  @Validated
  static final class ValidatedClass {
    @FloatvalveListener("q")
    void on(String text) {}
  }

  interface Contract {
    @FloatvalveListener("q")
    void on(Delivery<@Valid String> text);
  }

  static final class Inherited implements Contract {
    @Override
    public void on(Delivery<String> text) {}
  }

  static final class OwnValidator implements Validator {
    @FloatvalveListener("q")
    void on(@Valid String text) {}

    @Override
    public boolean supports(Class<?> type) {
      return type == String.class;
    }

    @Override
    public void validate(Object value, Errors errors) {}
  }

  static final class BothOnTheMethod {
    @RabbitListener(queues = "q")
    @RabbitListener(queues = "r")
    @FloatvalveListener("q")
    void on(String text) {}
  }

  @RabbitListener(queues = "q")
  static final class OnTheClass {
    @FloatvalveListener("q")
    void on(String text) {}
  }

  static final class Handler {
    @RabbitHandler
    @FloatvalveListener("q")
    void on(String text) {}
  }

  @ParameterizedTest
  @CsvSource({
    "Unknown, ignores @Tenant",
    "ValidatedClass, spring-boot-starter-validation",
    "BothOnTheMethod, still has @RabbitListener",
    "OnTheClass, still has @RabbitListener",
    "Handler, still has @RabbitHandler"
  })
  void ignoredAnnotation_startsWithAWarning(String bean, String warning, CapturedOutput log)
      throws Exception {
    application
        .withBean(Class.forName(getClass().getName() + "$" + bean))
        .run(context -> assertThat(context).hasNotFailed());

    assertThat(log.getAll().lines())
        .anyMatch(line -> line.contains(bean + ".on: ") && line.contains(warning));
  }

  @ParameterizedTest
  @ValueSource(classes = {NoValidator.class, Inherited.class, OwnValidator.class})
  void validWithoutBeanValidation_failsTheStart(Class<?> bean, CapturedOutput log) {
    application
        .withBean(bean)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContainingAll(
                        bean.getSimpleName() + ".on", "spring-boot-starter-validation"));

    assertThat(log.getAll().contains("is not called")).isEqualTo(bean == OwnValidator.class);
  }
}
