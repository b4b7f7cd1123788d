package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import com.rabbitmq.client.Channel;
import io.floatvalve.spring.internal.connection.BootBeans;
import io.floatvalve.testkit.NeedsRabbit;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.ImmediateAcknowledgeAmqpException;
import org.springframework.amqp.ImmediateRequeueAmqpException;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.rabbit.annotation.Exchange;
import org.springframework.amqp.rabbit.annotation.Queue;
import org.springframework.amqp.rabbit.annotation.QueueBinding;
import org.springframework.amqp.rabbit.annotation.RabbitHandler;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.AbstractMessageListenerContainer;
import org.springframework.amqp.support.AmqpHeaders;
import org.springframework.amqp.support.converter.MessageConversionException;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.util.ClassUtils;

/** Runs each test without and with the switch, and expects the same calls, replies and queues. */
@NeedsRabbit
final class SwitchedCallsTest extends SwitchFixture {
  @RabbitListener(
      bindings =
          @QueueBinding(
              value = @Queue("${bound}"),
              exchange = @Exchange("amq.direct"),
              key = "${bound}.key"))
  final class Replying {
    @RabbitHandler
    String text(String body, @Header("tenant") String tenant, Message message, Channel channel) {
      var got = message.getMessageProperties();
      calls.add(body);
      return String.join(
          " ",
          body,
          tenant,
          got.getReceivedExchange(),
          got.getReceivedRoutingKey(),
          got.getConsumerQueue(),
          "" + got.isRedelivered(),
          "" + channel.isOpen());
    }

    @RabbitHandler
    String bytes(byte[] body) {
      return body.length + " bytes";
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void bindingsHandlersAndReplies(boolean switched) throws Exception {
    String bound = queue + ".bound";
    var service =
        service(switched).with("bound=" + bound).withBean(Replying.class, Replying::new).start();
    var request = PlainClient.text().replyTo(queue).headers(Map.of("tenant", "acme"));
    client.send("amq.direct", bound + ".key", request, List.of("a"));
    client.send("", bound, request.contentType("image/png"), List.of("abc"));

    assertThat(client.take(queue, 2))
        .containsExactly(
            "a acme amq.direct %s.key %s false true".formatted(bound, bound), "3 bytes");
    assertThat(
            service.context.getBean(RabbitTemplate.class).convertSendAndReceive(bound, new byte[2]))
        .isEqualTo("2 bytes");
    assertThat(service.floatvalveConsumes(bound)).isEqualTo(switched);
    service.close();
    assertThat(client.channel.queueDelete(bound).getMessageCount()).isZero();
  }

  @Test
  void replyThatIsNotConfirmed_keepsTheRequest() throws Exception {
    String bound = client.declare(queue + ".bound", Map.of());
    var service =
        service(true)
            .with("bound=" + bound, SIMPLE + "default-requeue-rejected=false")
            .withBean(Replying.class, Replying::new)
            .start();
    String full = client.newQueue(Map.of("x-max-length", 1, "x-overflow", "reject-publish"));
    client.send(full, List.of("earlier"));
    client.send(
        "",
        bound,
        PlainClient.text().replyTo(full).headers(Map.of("tenant", "acme")),
        List.of("a"));
    eventually().untilAsserted(() -> assertThat(service.health()).contains("replies-waiting"));
    service.context.stop();
    service.context.start();
    awaitCalls(2);
    client.channel.basicGet(full, true);

    assertThat(client.take(full, 1)).singleElement().asString().startsWith("a acme");
  }

  @ParameterizedTest
  @CsvSource({"false,true", "true,true", "false,false", "true,false"})
  void exceptions_requeueRejectOrDrop(boolean switched, boolean requeues) throws Exception {
    Map<String, RuntimeException> once =
        new ConcurrentHashMap<>(
            Map.of(
                "plain",
                new IllegalStateException(),
                "reject",
                new AmqpRejectAndDontRequeueException(""),
                "fatal",
                new MessageConversionException(""),
                "requeue",
                new ImmediateRequeueAmqpException(""),
                "drop",
                new ImmediateAcknowledgeAmqpException("")));
    client.send(
        client.declare(queue + ".retry", Map.of("x-queue-type", "classic")),
        List.of("of the application"));
    client.send(queue, List.of("plain", "reject", "fatal", "requeue", "drop", "good"));
    var service =
        service(switched)
            .with(SIMPLE + "default-requeue-rejected=" + requeues, SIMPLE + "prefetch=1")
            .start(
                queue,
                body -> {
                  calls.add(body);
                  if (once.containsKey(body)) {
                    throw once.remove(body);
                  }
                });
    eventually().until(() -> calls.contains("good"));
    service.close();

    assertThat(String.join(" ", calls))
        .isEqualTo((requeues ? "plain " : "") + "plain reject fatal requeue requeue drop good");
    assertThat(String.join(" ", client.take(queue + ".rejected", requeues ? 2 : 3)))
        .isEqualTo((requeues ? "" : "plain ") + "reject fatal");
    assertThat(client.count(queue)).isZero();
    assertThat(client.count(queue + ".retry")).isOne();
  }

  @ParameterizedTest
  @CsvSource({"false,true", "true,true", "false,false", "true,false"})
  void retryInterceptor_repeatsAndThenRejects(boolean switched, boolean stateless)
      throws Exception {
    client.send(queue, List.of("bad"));
    service(switched)
        .with(
            SIMPLE + "retry.enabled=true",
            SIMPLE + "retry.stateless=" + stateless,
            SIMPLE + "retry.initial-interval=1ms",
            SIMPLE + "retry.max-attempts=3",
            SIMPLE + "retry.max-retries=2")
        .start(
            queue,
            body -> {
              calls.add(body);
              throw new IllegalStateException();
            });

    assertThat(client.take(queue + ".rejected", 1)).containsExactly("bad");
    assertThat(calls).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({"false,classic", "true,classic", "false,quorum", "true,quorum"})
  void messagesThatAlwaysFail_doNotBlockTheOthers(boolean switched, String type) throws Exception {
    queue =
        client.newQueue(
            type.equals("quorum")
                ? Map.of("x-queue-type", type, "x-delivery-limit", 100_000)
                : Map.of());
    client.send(queue, numbers(41));
    service(switched)
        .customize(container -> container.setErrorHandler(unlogged -> {}))
        .start(
            queue,
            body -> {
              if (!body.equals("40")) {
                Thread.sleep(switched ? 30 : 0); // keeps the adaptive prefetch low
                throw new IllegalStateException();
              }
              calls.add(body);
            });

    eventually().untilAsserted(() -> assertThat(calls).containsExactly("40"));
  }

  /**
   * On RabbitMQ 4.3, the result depends on the command with which this version of Spring requeues.
   */
  @Test
  void deliveryLimit_endsTheSameRequeues() throws Exception {
    assertThat(callsUpToDeliveryLimit(true)).isEqualTo(callsUpToDeliveryLimit(false));
  }

  private int callsUpToDeliveryLimit(boolean switched) throws Exception {
    String limited = client.newQueue(Map.of("x-queue-type", "quorum", "x-delivery-limit", 2));
    var count = new AtomicInteger();
    client.send(limited, List.of("bad"));
    service(switched)
        .start(
            limited,
            body -> {
              throw count.incrementAndGet() < 6
                  ? new IllegalStateException()
                  : new AmqpRejectAndDontRequeueException("");
            });
    client.take(limited + ".rejected", 1);
    return count.get();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void rejectedMessage_returnsWithItsDeaths_andSpringTimesEachCall(boolean switched)
      throws Exception {
    client.channel.queueDelete(queue + ".rejected");
    client.declare(
        queue + ".rejected",
        Map.of(
            "x-message-ttl", 1, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", queue));
    client.send(queue, List.of("a"));
    var meters = new SimpleMeterRegistry();
    service(switched)
        .withBean(SimpleMeterRegistry.class, () -> meters)
        .customize(
            container ->
                container.setAfterReceivePostProcessors(
                    message -> {
                      var deaths = message.getMessageProperties().getXDeathHeader();
                      calls.add(deaths == null ? "0" : deaths.get(0).get("count").toString());
                      return message;
                    }))
        .start(
            queue,
            body -> {
              if (calls.size() < 3) {
                throw new AmqpRejectAndDontRequeueException("");
              }
            });

    eventually()
        .until(
            () ->
                meters.find("spring.rabbitmq.listener").timers().stream()
                        .mapToLong(each -> each.count())
                        .sum()
                    == 3);
    assertThat(calls).isEqualTo(numbers(3));
  }

  @RabbitListener(id = "listener", queues = "${queue}")
  static final class OnlyNumbers {
    @RabbitHandler
    void handle(Integer number) {}
  }

  /** Whether Spring stops depends on its version. */
  @Test
  void missingHandler_withAnErrorHandlerThatRethrows_stopsTheSameListeners() throws Exception {
    assertThat(stopsWithoutAHandler(true)).isEqualTo(stopsWithoutAHandler(false));
  }

  private ListenerService startWithoutAHandler(ListenerService service) throws Exception {
    service
        .with("queue=" + queue)
        .withBean(OnlyNumbers.class, OnlyNumbers::new)
        .customize(
            container ->
                container.setErrorHandler(
                    failure -> {
                      calls.add("failed");
                      throw (RuntimeException) failure;
                    }))
        .start();
    client.send(queue, List.of("a"));
    return service;
  }

  private boolean stopsWithoutAHandler(boolean switched) throws Exception {
    calls.clear();
    var service = startWithoutAHandler(service(switched));
    eventually().until(() -> calls.size() > 5 || !service.container().isRunning());
    boolean stopped = !service.container().isRunning();
    service.close();
    assertThat(client.take(queue, 1)).containsExactly("a");
    return stopped;
  }

  @Test
  void missingHandler_doesNotStopAListenerWithDeadLetters() throws Exception {
    String dead = client.declare(queue + ".dead", Map.of());
    var service =
        startWithoutAHandler(
            service(true).with(property("dead-letter=" + dead), property("retry-delays=1ms")));

    assertThat(client.take(dead, 1)).containsExactly("a");
    assertThat(service.container().isRunning()).isTrue();
  }

  static final class Rejecting {
    @RabbitListener(queues = "${queue}")
    void handle(Channel channel, @Header(AmqpHeaders.DELIVERY_TAG) long tag, String body)
        throws IOException {
      channel.basicReject(tag, false);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void channelOfTheListener_rejects(boolean switched) throws Exception {
    client.send(queue, List.of("a"));
    service(switched).with("queue=" + queue).withBean(Rejecting.class, Rejecting::new).start();

    assertThat(client.take(queue + ".rejected", 1)).containsExactly("a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void error_stopsTheListener_andKeepsTheMessage(boolean switched) throws Exception {
    var service =
        service(switched)
            .with(SIMPLE + "default-requeue-rejected=false")
            .customize(
                container -> {
                  String setter =
                      ClassUtils.hasAtLeastOneMethodWithName(
                              container.getClass(), "setJavaLangErrorHandler")
                          ? "setJavaLangErrorHandler"
                          : "setjavaLangErrorHandler";
                  AbstractMessageListenerContainer.JavaLangErrorHandler handler =
                      error -> calls.add(error.getMessage());
                  BootBeans.call(container, setter, handler);
                })
            .start(
                queue,
                body -> {
                  throw new LinkageError(body);
                });
    client.send(queue, List.of("a"));
    eventually().until(() -> !calls.isEmpty() && !service.container().isRunning());

    assertThat(client.take(queue, 1)).containsExactly("a");
    assertThat(calls).containsExactly("a");
  }
}
