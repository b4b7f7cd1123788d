package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.testkit.NeedsRabbit;
import jakarta.validation.Valid;
import jakarta.validation.constraints.NotBlank;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.validation.Errors;
import org.springframework.validation.Validator;

/** Beans that do not change what a {@code @FloatvalveListener} receives must not stop the start. */
@NeedsRabbit
final class HarmlessBeansTest extends SwitchFixture {
  /** It is not final, so a converter could choose a subclass. */
  public static class Signup {
    @NotBlank public String customerName = "";
  }

  record Listener(List<String> calls) {
    @FloatvalveListener("${queue}")
    void handle(@Valid Signup signup) {
      calls.add(signup.customerName);
    }
  }

  /** It supports the class of the payload, but spring-rabbit was never given it. */
  static final class FormValidator implements Validator {
    @Override
    public boolean supports(Class<?> type) {
      return type == Signup.class;
    }

    @Override
    public void validate(Object form, Errors errors) {
      errors.reject("terms.not.accepted");
    }
  }

  private ApplicationContextRunner application(MessageConverter converter) {
    return new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                Applications.autoConfigurations(Applications.RABBIT + "|Jackson|Validation")))
        .withPropertyValues("spring.rabbitmq.port=" + broker.port(), "queue=" + queue)
        .withBean(MessageConverter.class, () -> converter)
        .withBean(Listener.class, () -> new Listener(calls));
  }

  private static Signup signup() {
    var signup = new Signup();
    signup.customerName = "Zoë";
    return signup;
  }

  private void assertReadsWhatTheConverterWrites(AssertableApplicationContext context) {
    assertThat(context).hasNotFailed();
    context.getBean(RabbitTemplate.class).convertAndSend(queue, signup());
    eventually().untilAsserted(() -> assertThat(calls).containsExactly("Zoë"));
  }

  @Test
  void converterThatOnlyTrustsPackages_changesNeitherListenersNorPublishers() throws Exception {
    String target = client.newQueue("classic");

    application(JsonConverter.thatTrusts("shop"))
        .run(
            context -> {
              assertReadsWhatTheConverterWrites(context);
              var codec = context.getBean(JsonCodecs.class).of(Signup.class);
              context.getBean(Messaging.class).publisher(target, codec).open().publish(signup());
            });

    assertThat(client.take(target, 1)).containsExactly("{\"customerName\":\"Zoë\"}");
  }

  @Test
  void converterWithSnakeCase_isRead_andDoesNotChangeTheNamesThatACodecWrites() {
    application(JsonConverter.withSnakeCase())
        .run(
            context -> {
              assertReadsWhatTheConverterWrites(context);
              var written = context.getBean(JsonCodecs.class).of(Signup.class).encode(signup());
              assertThat(new String(written.payload(), UTF_8))
                  .isEqualTo("{\"customerName\":\"Zoë\"}");
            });
  }

  @Test
  void validatorForWebForms_isNotCalled() {
    application(JsonConverter.withOwnMapper())
        .withBean(FormValidator.class)
        .run(this::assertReadsWhatTheConverterWrites);
  }
}
