package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import io.opentelemetry.api.OpenTelemetry;
import jakarta.validation.Valid;
import jakarta.validation.constraints.Positive;
import jakarta.validation.constraints.Size;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.Schema;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.ImmediateRequeueAmqpException;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.annotation.RabbitListenerConfigurer;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.context.ApplicationListener;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.handler.annotation.Payload;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ErrorHandler;
import org.springframework.validation.beanvalidation.LocalValidatorFactoryBean;

/**
 * Plants a card number in payloads, keys, headers, passwords and tokens, causes the ordinary
 * failures, and searches everything that leaves the process for it.
 */
final class LeaksTest {
  private static final String CARD = "4111111111111111";
  private static final String TRACE = "0af7651916cd43dd8448eb211c80319c";
  private static final String OWN_TEXT = "the application's own text has 5500005555555559";

  /** No {@link Payment} can be read from these. {@code #} stands for the card number. */
  private static final List<String> UNREADABLE =
      List.of(
          "x#",
          "\"x#\"",
          "#",
          "{\"card\":\"#\"",
          "{\"cents\":1,x#}",
          "{\"cents\":\"x#\"}",
          "{\"cents\":##}",
          "{\"cents\":1,\"day\":\"x#\"}",
          "{\"cents\":1,\"limits\":{\"x#\":\"x#\"}}",
          "{\"cents\":1,\"limits\":\"x#\"}",
          "{\"cents\":1,\"customer\":\"x#\"}",
          "{\"cents\":1,\"at\":\"x#\"}",
          "{\"cents\":1,\"at\":##}",
          "{\"cents\":1,\"date\":\"#\"}");

  private static final String INVALID = "{\"cents\":1,\"card\":\"#\",\"limits\":{\"#\":0}}";

  record Payment(
      long cents,
      @Size(max = 4, message = "${validatedValue}") String card,
      DayOfWeek day,
      Map<String, @Positive Integer> limits,
      UUID customer,
      Instant at,
      LocalDate date) {
    Payment {
      if (cents < 0) {
        throw new IllegalArgumentException("negative, and " + OWN_TEXT);
      }
    }
  }

  sealed interface PaymentEvent {}

  record Paid(long cents) implements PaymentEvent {}

  record Listeners(CountDownLatch end) {
    @FloatvalveListener("${prefix}single")
    void single(@Valid Payment payment) {}

    @FloatvalveListener("${prefix}batch")
    void batch(List<Delivery<Payment>> payments) {}

    @FloatvalveListener("${prefix}sealed")
    void sealed(PaymentEvent event) {}

    @FloatvalveListener("${prefix}text")
    @SuppressWarnings("DoNotCallSuggester") // only the container calls it
    void text(Delivery<String> delivery) {
      throw new IllegalStateException(OWN_TEXT + " for " + delivery + " " + delivery.message());
    }

    @FloatvalveListener(value = "${prefix}hanging", name = "hanging")
    void hang(String text) throws InterruptedException {
      if (text.equals(CARD)) {
        end.await();
      }
    }
  }

  static final class SwitchedListeners {
    @RabbitListener(queues = "${prefix}switched")
    @SuppressWarnings("DoNotCallSuggester") // only the container calls it
    void handle(@Valid @Payload Payment payment, @Header("count") int count) {
      throw new IllegalStateException(OWN_TEXT);
    }
  }

  private final String prefix = "leaks-" + UUID.randomUUID() + "-";
  private final CountDownLatch end = new CountDownLatch(1);
  private final ListenerService service = new ListenerService(true);
  private final Output output = new Output();
  private Messaging messaging;
  private int failing;

  @AfterEach
  void close() {
    end.countDown();
    service.close();
    output.close();
  }

  @Test
  @NeedsRabbit
  void onRabbitMq(RabbitNode broker) {
    try (Messaging operator = RabbitMessaging.create(broker.uri())) {
      Stream.of("single", "batch", "sealed", "text", "hanging", "switched", "requests")
          .forEach(name -> operator.declare(prefix + name));
    }
    service.with("spring.rabbitmq.host=" + broker.host(), "spring.rabbitmq.port=" + broker.port());
    service.with("floatvalve.consumers.%sswitched.dead-letter=%1$sdead".formatted(prefix));
    service.with(
        "floatvalve.consumers." + prefix + "switched.no-retry-on=java.lang.NumberFormatException");
    service.with("floatvalve.consumers.hanging.assume-single-consumer=true");
    service.customize(LeaksTest::wrapLikeARecoverer);
    service.withBean(SwitchedListeners.class, SwitchedListeners::new);
    service.withBean(MessageConverter.class, JsonConverter::withOwnMapper);
    service.withBean(RabbitListenerConfigurer.class, LeaksTest::validation);
    start(broker.uri());

    failInListeners();
    failInSwitchedListener();
    failInRequest((RabbitMessaging) messaging);
    failToLogIn(broker);

    assertNoLeak();
    assertThat(output.with(prefix + "switched"))
        .anyMatch(line -> line.contains("Payment.day: "))
        .anyMatch(line -> line.contains("negative, and " + OWN_TEXT))
        .anyMatch(line -> line.matches(".*not retried: .*ConversionFailedException.*"))
        .anyMatch(line -> line.contains("MethodArgumentNotValidException"))
        .anyMatch(line -> line.contains("IllegalStateException: " + OWN_TEXT));
  }

  @Test
  @NeedsPulsar
  void onPulsar(PulsarNode broker) {
    service.with("floatvalve.token=" + CARD, "floatvalve.defaults.consumer.subscription=s");
    start(broker.serviceUrl());

    failInListeners();
    failInSchemas((PulsarMessaging) messaging);
    fail(() -> PulsarMessaging.create(broker.serviceUrl().replace("//", "//app:" + CARD + "@")));

    assertNoLeak();
    assertThat(output.with("Account.limits.*: ")).isNotEmpty();
  }

  private static RabbitListenerConfigurer validation() {
    var validator = new LocalValidatorFactoryBean();
    validator.afterPropertiesSet();
    return registrar -> registrar.setValidator(validator);
  }

  private static void wrapLikeARecoverer(SimpleMessageListenerContainer container) {
    var usual = (ErrorHandler) ReflectionTestUtils.getField(container, "errorHandler");
    container.setErrorHandler(
        failure -> {
          usual.handleError(failure); // throws if the message cannot be converted
          throw new ImmediateRequeueAmqpException(failure);
        });
  }

  private void start(String uri) {
    service.context.addApplicationListener(
        ApplicationListener.<Object>forPayload(event -> output.add("event", event)));
    service
        .with("floatvalve.uri=" + uri, "prefix=" + prefix)
        .with("floatvalve.defaults.consumer.dead-letter=" + prefix + "dead")
        .with("floatvalve.defaults.consumer.max-attempts=2")
        .with("floatvalve.defaults.consumer.retry-delays=1ms")
        .with("floatvalve.consumers.hanging.ordered-by-key=true")
        .with("management.endpoints.web.exposure.include=floatvalve")
        .withBean(OpenTelemetry.class, output::tracing)
        .withBean(Listeners.class, () -> new Listeners(end))
        .start();
    messaging = service.context.getBean(Messaging.class);
  }

  private static Message.Builder message(String payload) {
    return Message.builder(payload.replace("#", CARD).getBytes(ISO_8859_1))
        .contentType("application/json")
        .key(CARD)
        .header("card", CARD)
        .header("count", 1)
        .header("traceparent", "00-" + TRACE + "-b7ad6b7169203331-01");
  }

  private static Stream<Message.Builder> unreadable() {
    return UNREADABLE.stream().map(LeaksTest::message);
  }

  private void send(String queue, Stream<Message.Builder> messages) {
    try (Publisher<byte[]> publisher = messaging.publisher(prefix + queue).open()) {
      messages.forEach(each -> publisher.publish(each.build()));
    }
  }

  private void sendFailing(String queue, Stream<Message.Builder> messages) {
    List<Message.Builder> all = messages.toList();
    failing += all.size();
    send(queue, all.stream());
  }

  private void fail(Runnable call) {
    Throwable thrown = catchThrowable(call::run);
    assertThat(thrown).isNotNull();
    output.add("exception", thrown);
  }

  private <T> Codec<T> json(Class<T> type) {
    return service.context.getBean(JsonCodecs.class).of(type);
  }

  private void failInListeners() {
    // After quick calls, a hang is reported sooner.
    send("hanging", Stream.generate(() -> message("quick")).limit(100));
    send("hanging", Stream.of(message("#"), message("#")));
    sendFailing("single", Stream.concat(unreadable(), Stream.of(message(INVALID))));
    sendFailing("batch", unreadable());
    sendFailing("sealed", Stream.of(message("{}").type(CARD).header("__TypeId__", CARD)));
    sendFailing("text", Stream.of(message("#"), message("#ë").contentType("text/" + CARD)));

    Map<String, Object> unwritable = Map.of(CARD, Collections.singletonMap(null, CARD));
    fail(() -> messaging.publisher(prefix + "text", json(Map.class)).open().publish(unwritable));
    Publisher<byte[]> closed = messaging.publisher(prefix + "text").open();
    closed.close();
    output.add("outcome", closed.publishAsync(message("#").build()).join());
    fail(() -> closed.publish(message("#").build()));
  }

  private void failInSwitchedListener() {
    sendFailing("switched", unreadable());
    sendFailing(
        "switched",
        Stream.of(
            message(INVALID),
            message("{\"cents\":-1}"),
            message("{\"cents\":1}"),
            message("{\"cents\":1}").header("count", "x" + CARD),
            message("#").contentType("text/plain")));
  }

  private void failInRequest(RabbitMessaging rabbit) {
    rabbit.consumer(prefix + "requests", Codec.text()).startReplying(Codec.text(), Delivery::value);
    try (var requester =
        rabbit.requester(prefix + "requests", Codec.text(), json(Payment.class)).open()) {
      fail(() -> requester.request("x" + CARD));
    }
    fail(() -> rabbit.publisher(prefix + "missing").open().publish(message("#").build()));
    fail(
        () ->
            rabbit
                .publisher(prefix + "text")
                .open()
                .publish(message("").type(CARD.repeat(20)).build()));
  }

  private void failToLogIn(RabbitNode broker) {
    String node = broker.host() + ":" + broker.port();
    String uri = "amqp://guest:" + CARD + "@" + node;
    try (Messaging denied =
        RabbitMessaging.builder().uri(uri).onEvent(event -> output.add("event", event)).build()) {
      fail(() -> denied.requireConnection(Duration.ofSeconds(60)));
      output.add("health", denied.health() + denied.explain() + denied);
    }
    fail(() -> RabbitMessaging.create(uri + "/me@" + node));
    fail(
        () ->
            RabbitMessaging.builder()
                .uri(uri)
                .managementUri("http://app:" + CARD + "@" + node)
                .build());
  }

  /** A class for Pulsar's schemas, which cannot read a record. */
  static final class Account {
    public long cents;
    public DayOfWeek day;
    public Map<String, Integer> limits;
  }

  private void failInSchemas(PulsarMessaging pulsar) {
    Map<String, Schema<Account>> schemas =
        Map.of("json", Schema.JSON(Account.class), "avro", Schema.AVRO(Account.class));
    schemas.forEach((name, schema) -> pulsar.consumer(prefix + name, schema).start(each -> {}));
    sendFailing("json", unreadable().limit(10));
    sendFailing("avro", Stream.of(message("\u0002x#")));

    Account account = new Account();
    account.limits = new HashMap<>();
    account.limits.put(CARD, null);
    fail(() -> pulsar.publisher(prefix + "avro", schemas.get("avro")).open().publish(account));
  }

  private void assertNoLeak() {
    eventually()
        .until(
            () ->
                output.with("event: ").stream()
                        .filter(each -> each.contains("DEAD_LETTERED"))
                        .count()
                    >= failing);
    eventually().until(() -> messaging.explain().contains(CARD));
    output.add("health", service.health());
    Object endpoint = service.context.getBean("floatvalveEndpoint");
    output.add("endpoint", ReflectionTestUtils.invokeMethod(endpoint, "report"));
    output.add("metrics", messaging.metrics());
    eventually().until(() -> readDeadLetters() == failing);
    end.countDown();
    service.close();

    assertThat(output.with(CARD.substring(0, 12))).isEmpty();
    assertThat(output.with(OWN_TEXT))
        .extracting(line -> line.substring(0, line.indexOf(':')))
        .contains("log", "event", "span", "dead letter");
    assertThat(output.with("messages with its key wait"))
        .anyMatch(line -> line.startsWith("health: "))
        .anyMatch(line -> line.startsWith("endpoint: "));
    assertThat(output.with("cannot be decoded: "))
        .anyMatch(line -> line.contains("Payment.cents: ") && line.contains("trace_id=" + TRACE));
  }

  private long readDeadLetters() {
    return messaging
        .deadLetters(prefix + "dead")
        .subscription("s")
        .forEach(
            letter -> {
              output.add("dead letter", letter + letter.reason());
              letter
                  .message()
                  .headers()
                  .forEach(
                      (name, value) -> {
                        if (name.contains("floatvalve")) {
                          output.add("dead letter", value);
                        }
                      });
            });
  }
}
