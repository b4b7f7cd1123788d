package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.BothLibraries.got;

import io.floatvalve.Delivery;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import jakarta.validation.Constraint;
import jakarta.validation.ConstraintValidator;
import jakarta.validation.ConstraintValidatorContext;
import jakarta.validation.Payload;
import jakarta.validation.Valid;
import jakarta.validation.constraints.Pattern;
import jakarta.validation.constraints.Positive;
import jakarta.validation.constraints.Size;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.core.Message;
import org.springframework.context.annotation.Bean;
import org.springframework.validation.annotation.Validated;
import shop.BothLibraries.Dead;

@NeedsRabbit
final class InvalidPayloadTest {
  private static final String GOOD = "{\"weight\":3}";
  private static final String BAD = "{\"weight\":0}";
  private static final String VIOLATION = "weight violates @Positive";

  private static BothLibraries service;

  record Parcel(@Positive int weight) {}

  record Login(
      @Size(min = 20, message = "${validatedValue} is short") String password,
      @Size(min = 20, message = "needs {min} characters") @Known String token,
      Map<String, @Positive Integer> quotas) {}

  @Retention(RetentionPolicy.RUNTIME)
  @Constraint(validatedBy = KnownValidator.class)
  @interface Known {
    String message() default "is unknown";

    Class<?>[] groups() default {};

    Class<? extends Payload>[] payload() default {};
  }

  record Tokens(List<String> known) {}

  /** Only the application's validator can give it a bean. */
  record KnownValidator(Tokens tokens) implements ConstraintValidator<Known, String> {
    @Override
    public boolean isValid(String token, ConstraintValidatorContext context) {
      context.disableDefaultConstraintViolation();
      context.buildConstraintViolationWithTemplate(token + " is unknown").addConstraintViolation();
      return tokens.known().contains(token);
    }
  }

  @Validated
  static class Listeners {
    @FloatvalveListener("value")
    void value(@Valid Parcel parcel) {
      got(parcel);
    }

    @FloatvalveListener("inDelivery")
    void inDelivery(Delivery<@Valid Parcel> delivery) {
      got(delivery.value());
    }

    @FloatvalveListener("onDelivery")
    void onDelivery(@Valid Delivery<Parcel> delivery) {
      got(delivery.value());
    }

    @FloatvalveListener("elements")
    void elements(List<@Valid Parcel> parcels) {
      got(parcels);
    }

    @FloatvalveListener("id")
    void id(@Pattern(regexp = "A-\\d+") String id) {
      got(id);
    }

    @FloatvalveListener("idInDelivery")
    void idInDelivery(Delivery<@Size(max = 4) String> id) {
      got(id.value());
    }

    @FloatvalveListener("few")
    void few(@Size(max = 1) List<Parcel> parcels) {
      got(parcels);
    }

    @FloatvalveListener("login")
    void login(@Valid Login login) {
      got(login);
    }

    @FloatvalveListener(value = "batch", batchSize = "3", batchWait = "1h")
    void batch(@Size(min = 2) List<Delivery<@Valid Parcel>> all) {
      got(all.stream().map(Delivery::value).toList());
    }

    @Bean
    static Tokens tokens() {
      return new Tokens(List.of());
    }
  }

  @BeforeAll
  static void start(RabbitNode broker) {
    service = new BothLibraries(broker, Listeners.class);
  }

  @AfterAll
  static void stop() {
    service.close();
  }

  private static Message message(String text) {
    return new Message(text.getBytes(UTF_8));
  }

  private static String reasonOf(Object result) {
    assertThat(result).isInstanceOf(Dead.class);
    assertThat(((Dead) result).attempts()).isOne();
    return ((Dead) result).reason();
  }

  @ParameterizedTest
  @ValueSource(strings = {"value", "inDelivery", "onDelivery"})
  void invalidValue_isADeadLetterAtOnce(String method) throws Exception {
    assertThat(reasonOf(service.toFloatvalve(method, message(BAD)))).endsWith(VIOLATION);
    assertThat(service.toFloatvalve(method, message(GOOD))).isEqualTo(new Parcel(3));
  }

  @ParameterizedTest
  @CsvSource({"id, A-17, B-17, @Pattern", "idInDelivery, A-17, A-1717, @Size"})
  void constraintOfTheParameter_isChecked(String method, String good, String bad, String constraint)
      throws Exception {
    assertThat(reasonOf(service.toFloatvalve(method, message(bad))))
        .contains("the value violates " + constraint);
    assertThat(service.toFloatvalve(method, message(good))).isEqualTo(good);
  }

  @Test
  void jsonArray_isValidatedAsAWhole() throws Exception {
    Message array = message("[" + GOOD + "," + BAD + "]");

    assertThat(reasonOf(service.toFloatvalve("elements", array))).endsWith("[1]." + VIOLATION);
    assertThat(reasonOf(service.toFloatvalve("few", array))).contains("@Size");
  }

  @Test
  void invalidMessageOfABatch_leavesTheOthersInOneCall() throws Exception {
    List.of(GOOD, BAD, GOOD).forEach(each -> service.send("batch", message(each)));

    assertThat(List.of(service.nextResult(), service.nextResult()))
        .satisfiesExactlyInAnyOrder(
            result -> assertThat(result).isEqualTo(List.of(new Parcel(3), new Parcel(3))),
            result -> assertThat(reasonOf(result)).endsWith(VIOLATION));
  }

  static class WithoutValidatorBean {
    @FloatvalveListener(value = "spring.value", deadLetter = BothLibraries.DEAD)
    void on(@Valid Parcel parcel) {
      got(parcel);
    }
  }

  @Test
  void applicationWithoutValidatorBean_usesTheClassPath(RabbitNode broker) throws Exception {
    BothLibraries.onlyFloatvalve(broker)
        .withBean(WithoutValidatorBean.class)
        .run(
            context ->
                assertThat(reasonOf(service.toFloatvalve("spring.value", message(BAD))))
                    .endsWith(VIOLATION));
  }

  @Retention(RetentionPolicy.RUNTIME)
  @Constraint(validatedBy = StoredValidator.class)
  @interface Stored {
    String message() default "is not stored";

    Class<?>[] groups() default {};

    Class<? extends Payload>[] payload() default {};
  }

  record StoredValidator(AtomicBoolean databaseIsDown)
      implements ConstraintValidator<Stored, Integer> {
    @Override
    public boolean isValid(Integer weight, ConstraintValidatorContext context) {
      if (databaseIsDown.getAndSet(false)) {
        throw new IllegalStateException("planned failure of the validator");
      }
      return true;
    }
  }

  record StoredParcel(@Stored Integer weight) {}

  static class WithDatabase {
    @FloatvalveListener(value = "spring.value", deadLetter = BothLibraries.DEAD)
    void on(@Valid StoredParcel parcel) {
      got(parcel);
    }
  }

  @Test
  void validatorThatThrows_causesARetry(RabbitNode broker) throws Exception {
    AtomicBoolean databaseIsDown = new AtomicBoolean(true);
    BothLibraries.onlyFloatvalve(broker)
        .withBean(WithDatabase.class)
        .withBean(AtomicBoolean.class, () -> databaseIsDown)
        .withPropertyValues("floatvalve.defaults.consumer.retry-delays=10ms")
        .run(
            context ->
                assertThat(service.toFloatvalve("spring.value", message(GOOD)))
                    .isEqualTo(new StoredParcel(3)));

    assertThat(databaseIsDown).isFalse();
  }

  @Test
  void reason_containsNoValueOfThePayload() throws Exception {
    String login = "{\"password\":\"secret1\",\"token\":\"secret2\",\"quotas\":{\"secret3\":0}}";

    assertThat(reasonOf(service.toFloatvalve("login", message(login))))
        .contains(
            "password violates @Size(message=${validatedValue} is short, min=20);",
            "quotas[] violates @Positive",
            "token violates @Known;",
            "token violates @Size(message=needs {min} characters, min=20)")
        .doesNotContain("secret");
  }
}
